package dev.holdfast.e2e;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URL;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A helper pod on each Kubernetes node, with access to the node's processes and network interfaces. Tests use it to
 * kill other pods or to disconnect their network.
 *
 * @param pods by the names of their machines
 */
record NodeShell(Kube kube, Map<String, String> pods) {

    /** The folder of each machine in which tests keep files. Scripts find it at the same path. */
    static final String FOLDER = "/var/tmp/holdfast-e2e";

    private static final String NAME = "node-shell";
    private static final String FIND_API_SERVERS_COMMAND = "grep -slx kube-apiserver /proc/[0-9]*/comm | cut -d/ -f3";

    /**
     * Does the same as {@code ip link set dev … up} or {@code down}, for images without {@code ip}. The ioctls are
     * SIOCGIFNAME, SIOCGIFFLAGS and SIOCSIFFLAGS.
     */
    private static final String SET_LINK_STATE_SCRIPT = """
            my ($index, $up) = @ARGV;
            socket my $socket, AF_INET, SOCK_DGRAM, 0 or die $!;
            my $request = pack "x16 i x20", $index;
            ioctl $socket, 0x8910, $request or die "no interface $index: $!";
            my $name = unpack "a16", $request;
            $request = pack "a16 x24", $name;
            ioctl $socket, 0x8913, $request or die $!;
            my $flags = unpack "x16 s", $request;
            $request = pack "a16 s x22", $name, $up ? $flags | 1 : $flags & ~1;
            ioctl $socket, 0x8914, $request or die $!;
            """;

    static NodeShell start(Kube kube, String image) {
        kube.apply("""
                apiVersion: apps/v1
                kind: DaemonSet
                metadata: {name: %1$s}
                spec:
                  selector: {matchLabels: {app: %1$s}}
                  template:
                    metadata: {labels: {app: %1$s}}
                    spec:
                      hostPID: true
                      hostNetwork: true
                      dnsPolicy: ClusterFirstWithHostNet
                      terminationGracePeriodSeconds: 0
                      tolerations: [{operator: Exists}]
                      containers:
                        - name: shell
                          image: %2$s
                          imagePullPolicy: IfNotPresent
                          command: [sleep, infinity]
                          # Needed for nsenter, to change network interfaces, and for the files of other containers.
                          securityContext: {runAsUser: 0, capabilities: {add: [SYS_ADMIN, NET_ADMIN, SYS_PTRACE]}}
                          volumeMounts: [{name: files, mountPath: %3$s}]
                      volumes: [{name: files, hostPath: {path: %3$s, type: DirectoryOrCreate}}]
                """.formatted(NAME, image, FOLDER));
        int machines = kube.client().nodes().list().getItems().size();
        return new NodeShell(
                kube,
                await("a shell on each machine")
                        .atMost(Duration.ofMinutes(3))
                        .until(() -> ready(kube), pods -> pods.size() == machines));
    }

    private static Map<String, String> ready(Kube kube) {
        return kube.pods("app", NAME).stream()
                .filter(pod -> Payments.condition(pod, "Ready").equals("True"))
                .collect(Collectors.toMap(
                        pod -> pod.getSpec().getNodeName(),
                        pod -> pod.getMetadata().getName()));
    }

    List<String> machines() {
        return pods.keySet().stream().sorted().toList();
    }

    /** Runs a script on the first machine. */
    String run(String script) {
        return run(machines().getFirst(), script);
    }

    /** Runs a script on the machine of a pod. */
    String run(Pod beside, String script) {
        return run(beside.getSpec().getNodeName(), script);
    }

    String run(String machine, String script) {
        return kube.exec(requireNonNull(pods.get(machine), machine), "shell", "sh", "-c", script);
    }

    /**
     * Freezes the API server for a while. Returns when it no longer responds, and fails if that does not happen. On K3s,
     * it skips the test instead.
     */
    void freezeApiServer(Duration outage) {
        assumeFalse(
                kube.client().getKubernetesVersion().getGitVersion().contains("k3s"),
                "K3s runs its API server in one process with the kubelet, which would freeze too");
        String machine = machines().stream()
                .filter(each -> !run(each, FIND_API_SERVERS_COMMAND).isBlank())
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("the API server runs on no machine of the cluster"));
        // The result of this script passes through the API server, so the freeze must come later. The first signal has
        // no effect, and shows whether signals are allowed.
        run(
                machine,
                "pids=$(%s); kill -CONT $pids || exit; (sleep 1; kill -STOP $pids; sleep %d; kill -CONT $pids) >/dev/null 2>&1 &"
                        .formatted(FIND_API_SERVERS_COMMAND, outage.toSeconds()));
        await("an API server that does not respond").atMost(outage).until(this::isApiServerSilent);
    }

    /** A server that runs refuses a request without TLS at once. */
    private boolean isApiServerSilent() throws IOException {
        URL server = kube.client().getMasterUrl();
        try (Socket socket = new Socket(server.getHost(), server.getPort())) {
            socket.setSoTimeout(2000);
            socket.getOutputStream().write("GET / HTTP/1.0\r\n\r\n".getBytes(US_ASCII));
            socket.getInputStream().read();
            return false;
        } catch (SocketTimeoutException _) {
            return true;
        }
    }

    /** Also runs a script on the machine of a pod, as soon as the API server does not answer there. */
    void freezeApiServer(Duration outage, Pod beside, String script) {
        run(
                beside,
                "(while curl -sk -m 1 https://$KUBERNETES_SERVICE_HOST/livez; do sleep 0.1; done; %s) >/dev/null 2>&1 &"
                        .formatted(script));
        freezeApiServer(outage);
    }

    /** Sends a signal, such as STOP, to CoreDNS on all machines. */
    void signalDns(String signal) {
        String script =
                "for pid in $(grep -slx coredns /proc/[0-9]*/comm | cut -d/ -f3); do kill -%s $pid && echo $pid; done; true"
                        .formatted(signal);
        if (machines().stream()
                .filter(each -> !run(each, script).isBlank())
                .toList()
                .isEmpty()) {
            throw new IllegalStateException("CoreDNS got no signal on any machine of the cluster");
        }
    }

    /** Sends a signal, such as KILL, to every process of a container. Some of them may have already ended. */
    void signal(String signal, Pod pod, String container) {
        run(
                pod,
                "sent=1; for process in " + processes(pod, container) + "; do kill -" + signal
                        + " $process 2>/dev/null && sent=0; done; exit $sent");
    }

    /** Kills a pod's sidecar so that the next one cannot resume its leases. */
    void killSidecarWithoutResume(Pod pod) {
        run(pod, commandToKillSidecarWithoutResume(pod));
    }

    /** Removes the saved leases first. */
    String commandToKillSidecarWithoutResume(Pod pod) {
        return "for process in " + processes(pod, "holdfast") + "; do"
                + " rm -f /proc/$process/root/dev/shm/.holdfast-*; kill -KILL $process; done";
    }

    /** Returns the ids of a container's processes, as the machine sees them. */
    String processes(Pod pod, String container) {
        String id = Stream.concat(
                        pod.getStatus().getInitContainerStatuses().stream(),
                        pod.getStatus().getContainerStatuses().stream())
                .filter(status -> status.getName().equals(container))
                .map(ContainerStatus::getContainerID)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no container " + container + " in " + pod))
                .replaceFirst("^[a-z]+://", "");
        return run(
                        pod,
                        "pids=$(grep -l " + id
                                + " /proc/[0-9]*/cgroup | cut -d/ -f3) && test -n \"$pids\" && echo $pids")
                .strip();
    }

    /** Disconnects or connects a pod's network. This sets the machine's end of the pod's veth pair down or up. */
    void setNetworkConnected(Pod pod, String container, boolean up) {
        String peer = kube.exec(pod.getMetadata().getName(), container, "cat", "/sys/class/net/eth0/iflink")
                .strip();
        run(pod, "perl -MSocket -e '%s' %s %d".formatted(SET_LINK_STATE_SCRIPT, peer, up ? 1 : 0));
    }
}
