package dev.holdfast.sidecar.config;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The configuration of one sidecar. An invalid setting causes an {@link IllegalArgumentException} that says what to
 * change.
 *
 * @param podName the name of this pod, which other pods see as the holder
 * @param podUid distinguishes this pod from another one with the same name. Outside Kubernetes, it is the pod's name
 * @param kubernetesNode the name of the Kubernetes node that runs this pod; empty if unknown
 * @param apiPort the port of the API, on 127.0.0.1
 * @param localDevAddress for local development, the address at which containers on the developer's computer reach the
 *     API; empty in a pod
 * @param healthAddress the bind address for probes and metrics. In a pod it is the wildcard address, because the
 *     kubelet connects to the pod's IP
 * @param healthPort the port for probes and metrics
 * @param startMode when the application may start
 * @param isDebugCopy whether the pod has this sidecar but lacks the injection label, like a copy made by
 *     {@code kubectl debug}. The operator does not see such a pod, so it has no {@code locks} and no {@code cluster}
 * @param configDirectory the directory of the mounted files
 * @param lockFolder the directory of the lock files
 * @param cluster the cluster in which this process maintains the pod's conditions
 * @param stateDirectory the directory of a volume private to the sidecar, in which leases are saved across restarts; empty if
 *     there is none
 * @param sharedMemoryDirectory a directory for the same purpose that is shared with the application; empty if there is none
 */
public record SidecarConfig(
        String podName,
        String podUid,
        String kubernetesNode,
        int apiPort,
        Optional<InetAddress> localDevAddress,
        String healthAddress,
        int healthPort,
        List<LockConfig> locks,
        Start startMode,
        boolean isDebugCopy,
        Cluster cluster,
        Path configDirectory,
        Path lockFolder,
        Optional<Path> stateDirectory,
        Optional<Path> sharedMemoryDirectory) {

    /** Reads the configuration from the environment variables and the files that they point to. */
    public static SidecarConfig read(Map<String, String> environment) {
        String pod = environment.getOrDefault(SidecarVariables.POD, environment.getOrDefault("HOSTNAME", ""));
        if (pod.isEmpty()) {
            throw new IllegalArgumentException("HOLDFAST_POD is not set; set it to the pod's name");
        }
        int port = apiAddress(environment).getPort();
        int healthPort = healthPort(environment);
        Path directory = Path.of(environment.getOrDefault(SidecarVariables.CONFIG, SidecarFiles.DIRECTORY));
        Path lockFolder = Path.of(environment.getOrDefault(SidecarVariables.LOCKS, directory + "/locks"));
        // Default to "true": there is no label outside Kubernetes, and a pod of format 0 or 1 lacks the variable.
        boolean isDebugCopy =
                !environment.getOrDefault(SidecarVariables.INJECT_LABEL, "true").equals("true");
        List<LockConfig> locks = isDebugCopy ? List.of() : locks(directory, lockFolder);
        return new SidecarConfig(
                pod,
                environment.getOrDefault(SidecarVariables.POD_UID, pod),
                environment.getOrDefault(SidecarVariables.MACHINE, ""),
                port,
                localDevAddress(environment),
                environment.getOrDefault(SidecarVariables.HEALTH_ADDRESS, "0.0.0.0"),
                healthPort,
                locks,
                readStartMode(environment, locks),
                isDebugCopy,
                isDebugCopy ? new Cluster.None("this pod takes no lock") : cluster(environment, pod, directory),
                directory,
                lockFolder,
                readOptionalPath(environment, SidecarVariables.STATE),
                readOptionalPath(environment, SidecarVariables.SHARED_MEMORY));
    }

    private static Optional<Path> readOptionalPath(Map<String, String> environment, String name) {
        return Optional.ofNullable(environment.get(name))
                .filter(path -> !path.isEmpty())
                .map(Path::of);
    }

    /**
     * Reads only the API's listen address. It reads no file, so the socket can be bound before the rest of the
     * configuration is loaded.
     */
    public static InetSocketAddress apiAddress(Map<String, String> environment) {
        int port = readPort(environment, SidecarVariables.PORT, SidecarVariables.USUAL_PORT);
        return new InetSocketAddress(localDevAddress(environment).orElse(InetAddress.ofLiteral("127.0.0.1")), port);
    }

    /**
     * Reads only the port of probes and metrics.
     *
     * @throws IllegalArgumentException if a variable is invalid; the message says what to set
     */
    public static int healthPort(Map<String, String> environment) {
        return readPort(
                environment,
                SidecarVariables.HEALTH_PORT,
                apiAddress(environment).getPort() + 1);
    }

    /**
     * Reads the API's bind address for local development. It is rejected inside a pod, because the API has no
     * authentication and must not be exposed to other pods.
     */
    private static Optional<InetAddress> localDevAddress(Map<String, String> environment) {
        String name = SidecarVariables.LOCAL_ADDRESS;
        String text = environment.getOrDefault(name, "");
        if (text.isEmpty()) {
            return Optional.empty();
        }
        if (environment.containsKey("KUBERNETES_SERVICE_HOST")) {
            throw new IllegalArgumentException(name + " is only for ./holdfast local; remove it from the pod");
        }
        try {
            return Optional.of(InetAddress.ofLiteral(text));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(name + " is \"" + text + "\"; set an IP address of this machine", e);
        }
    }

    private static Cluster cluster(Map<String, String> environment, String pod, Path directory) {
        for (String name : List.of(SidecarVariables.NAMESPACE, SidecarVariables.POD_UID, "KUBERNETES_SERVICE_HOST")) {
            if (environment.getOrDefault(name, "").isEmpty()) {
                return new Cluster.None(name + " is not set");
            }
        }
        Path token = directory.resolve(SidecarFiles.API_TOKEN);
        if (!Files.exists(token)) {
            return new Cluster.None("there is no file " + token);
        }
        return new Cluster.Pod(
                environment.getOrDefault(SidecarVariables.NAMESPACE, ""),
                pod,
                environment.getOrDefault(SidecarVariables.POD_UID, ""),
                environment.getOrDefault("KUBERNETES_SERVICE_HOST", ""),
                readPort(environment, "KUBERNETES_SERVICE_PORT", 443),
                token,
                directory.resolve(SidecarFiles.API_AUTHORITY));
    }

    private static Start readStartMode(Map<String, String> environment, List<LockConfig> locks) {
        String text = environment.getOrDefault(SidecarVariables.START, Start.Always.name());
        Start start = Start.parse(text)
                .orElseThrow(() -> new IllegalArgumentException(
                        SidecarVariables.START + " is \"" + text + "\"; set Always or WhenHeld"));
        List<LockMode> modes = locks.stream().map(LockConfig::mode).toList();
        if (start == Start.WhenHeld && modes.contains(LockMode.Shards) && !modes.contains(LockMode.Leader)) {
            throw new IllegalArgumentException(
                    SidecarVariables.START + " is WhenHeld, but no pod ever holds a lock of mode"
                            + " Shards; set Always, and let the application ask for its shards");
        }
        return start;
    }

    private static int readPort(Map<String, String> environment, String name, int defaultPort) {
        String text = environment.getOrDefault(name, Integer.toString(defaultPort));
        if (text.matches("\\d{1,5}") && Integer.parseInt(text) > 0 && Integer.parseInt(text) < 65_536) {
            return Integer.parseInt(text);
        }
        throw new IllegalArgumentException(name + " is \"" + text + "\"; set a port from 1 to 65535");
    }

    private static List<LockConfig> locks(Path directory, Path folder) {
        return listLockFiles(folder).stream()
                .map(file -> LockConfig.read(directory, file))
                .toList();
    }

    /** Lists the lock files in a directory, sorted by name. */
    static List<Path> listLockFiles(Path folder) {
        List<Path> files;
        try (Stream<Path> found = Files.list(folder)) {
            files = found.filter(file -> file.toString().endsWith(LockFile.SUFFIX))
                    .sorted()
                    .toList();
        } catch (IOException | UncheckedIOException e) {
            throw new IllegalArgumentException(
                    folder + " cannot be read (" + e + "); mount the locks' Secrets there, or set HOLDFAST_LOCKS", e);
        }
        if (files.isEmpty()) {
            throw new IllegalArgumentException(folder + " holds no lock; mount the locks' Secrets there");
        }
        return files;
    }

    /** The Kubernetes cluster that this process runs in, if there is one. */
    public sealed interface Cluster {

        /**
         * This pod's identity and its access to the API server, with which it patches its own status.
         *
         * @param uid distinguishes this pod from another one with the same name
         * @param apiHost the name or address of the API server
         * @param tokenFile the file with the service account's token, which is rotated while the process runs
         * @param caFile the file with the API server's CA, as PEM
         */
        record Pod(String namespace, String name, String uid, String apiHost, int apiPort, Path tokenFile, Path caFile)
                implements Cluster {}

        /** No cluster, for example on a laptop, or no access to its API server. */
        record None(String reason) implements Cluster {}
    }
}
