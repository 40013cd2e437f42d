package dev.holdfast.operator.nodeset;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.nodeset.managed.ConfiguredRedis;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.internal.redis.NodeLogin;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.opentest4j.TestAbortedException;

/** Runs the Redis servers of a node set. Like a kubelet, it gives them the files of their Secrets. */
public final class ClusterRedis implements AutoCloseable {

    private static final Map<String, List<String>> MOUNTED_FILES = Map.of(
            "-nodes", List.of("redis.conf", "users.acl", "functions.rdb"),
            "-tls", List.of("ca.crt", "tls.crt", "tls.key"));

    private final KubernetesClient client;
    private final Path executable;
    private final String namespace;
    private final Map<String, ConfiguredRedis> servers = new ConcurrentHashMap<>();
    /** The port of servers that do not run. It refuses connections, and no other program can take it. */
    private final Socket refusingSocket = new Socket();

    /** Starts no server yet. */
    public ClusterRedis(KubernetesClient client, String namespace) throws IOException {
        this.client = client;
        // The one from the test library has no Redis functions.
        this.executable = RedisProcess.executables()
                .skip(1)
                .findFirst()
                .orElseThrow(() -> new TestAbortedException("install Redis 7 or Valkey to run this test"));
        this.namespace = namespace;
        refusingSocket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }

    /** Finds the servers by the names of their Services. */
    public RedisNodeClient nodes() {
        return new RedisNodeClient(this::endpoint);
    }

    /** The same for another process, from the files of {@link #writePorts}. */
    public static RedisNodeClient nodes(Path folder) {
        return new RedisNodeClient(address -> {
            Path port = folder.resolve(address.substring(0, address.indexOf('.')));
            try {
                return new Endpoint("localhost", Files.exists(port) ? Integer.parseInt(Files.readString(port)) : 1);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** Writes the port of each server into a file. */
    public void writePorts(Path folder) throws IOException {
        for (var server : servers.entrySet()) {
            Files.writeString(
                    folder.resolve(server.getKey()),
                    Integer.toString(server.getValue().port()));
        }
    }

    /** Finds the server behind the Service of a node. A server that the test runs on 127.0.0.1 keeps its address. */
    public Endpoint endpoint(String address) {
        if (address.startsWith("127.0.0.1:")) {
            return Endpoint.parse(address);
        }
        ConfiguredRedis server = servers.get(address.substring(0, address.indexOf('.')));
        return new Endpoint("localhost", server == null ? refusingSocket.getLocalPort() : server.port());
    }

    /**
     * Starts a server.
     *
     * @param node such as {@code holdfast-cluster-0}
     */
    public void start(String node) throws IOException {
        start(namespace, node);
    }

    /** Starts a server of a set in another namespace. No other set may have its name. */
    public void start(String ofNamespace, String node) throws IOException {
        servers.put(node, new ConfiguredRedis(executable, files(ofNamespace, node)));
    }

    /** Like a lost machine. {@link #replace} brings the server back under its address. */
    public void kill(String node) {
        Objects.requireNonNull(servers.get(node)).stopProcess();
    }

    /** Like a replaced pod, which has lost all data. */
    public void replace(String node) throws IOException {
        Objects.requireNonNull(servers.get(node)).replace(files(namespace, node));
    }

    /** Like a restarted container, which has the users of its old files again. */
    public void restoreOldUsers(String node) {
        NodeClient.Credentials operator = NodeFiles.credentials(client.secrets()
                .inNamespace(namespace)
                .withName(node.substring(0, node.lastIndexOf('-')) + "-nodes")
                .require());
        Security security = new Security(
                () -> Optional.of(new Credentials(operator.user(), operator.password())),
                Optional.of(() -> operator.certificateAuthority().getBytes(UTF_8)));
        NodeSet set =
                NodeSet.managed("any", "any", List.of(endpoint(node + '.')), Duration.ofSeconds(1), false, security);
        try (NodeLogin login = new NodeLogin(set, 0)) {
            assertThat(login.call("ACL", "LOAD")).isNotInstanceOf(Exception.class);
        }
    }

    public void stop(String node) {
        Objects.requireNonNull(servers.remove(node)).close();
    }

    private Map<String, byte[]> files(String ofNamespace, String node) {
        Map<String, byte[]> files = new HashMap<>();
        MOUNTED_FILES.forEach((name, keys) -> {
            Secret secret = client.secrets()
                    .inNamespace(ofNamespace)
                    .withName(node.substring(0, node.lastIndexOf('-')) + name)
                    .get();
            if (secret != null) {
                keys.stream()
                        .filter(secret.getData()::containsKey)
                        .forEach(file -> files.put(
                                file,
                                Base64.getDecoder().decode(secret.getData().get(file))));
            }
        });
        return files;
    }

    @Override
    public void close() {
        servers.values().forEach(ConfiguredRedis::close);
        try {
            refusingSocket.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
