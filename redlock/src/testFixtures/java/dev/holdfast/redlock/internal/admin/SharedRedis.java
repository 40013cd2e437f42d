package dev.holdfast.redlock.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.exceptions.JedisDataException;

/** Real servers that read their users and functions from files in a read-only folder. */
public final class SharedRedis implements AutoCloseable {

    static final Duration LEASE = Duration.ofSeconds(3);
    public static final NodeUser OPERATOR =
            new NodeUser("operator", Rights.EVERYTHING, "", List.of(NodeUser.hash("operator-secret")));

    final List<RedisProcess> servers = new ArrayList<>();
    final Path folder;

    /**
     * @param options additional server options. Without any, the nodes have no storage, and load their functions from a
     *     file
     */
    public SharedRedis(Path executable, int nodes, List<NodeUser> users, String... options) throws IOException {
        folder = Files.createTempDirectory("holdfast-shared");
        Path acl = Files.writeString(folder.resolve("users.acl"), NodeUser.file(users));
        List<String> all = new ArrayList<>(List.of("--aclfile", acl.toString()));
        MultiTenantNodes.SETTINGS.forEach(line -> all.addAll(List.of(("--" + line).split(" ", -1))));
        if (options.length == 0) {
            Files.write(folder.resolve("functions.rdb"), Functions.file(new byte[0]));
            Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("r-xr-xr-x"));
            all.addAll(List.of("--dir", folder.toString(), "--dbfilename", "functions.rdb"));
        }
        all.addAll(List.of(options));
        for (int i = 0; i < nodes; i++) {
            servers.add(new RedisProcess(executable, all.toArray(String[]::new)));
        }
    }

    /** The installed Redis and Valkey, if they support functions. */
    public static Stream<Path> withFunctions() {
        return Stream.concat(RedisProcess.installedExecutable().stream(), RedisProcess.installedValkey().stream())
                .filter(SharedRedis::hasFunctions);
    }

    private static boolean hasFunctions(Path executable) {
        try (RedisProcess server = new RedisProcess(executable)) {
            return !server.command("FUNCTION LIST").startsWith("-");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The user of a namespace. The name of the namespace is also the password and the uid. */
    public static NodeUser user(String namespace) {
        return new NodeUser("ns:" + namespace, Rights.FUNCTIONS, namespace, List.of(NodeUser.hash(namespace)));
    }

    public MultiTenantNodes admin() {
        return new MultiTenantNodes(set("cluster", "operator", "operator-secret"));
    }

    /** The node set as a sidecar of the namespace uses it. */
    public NodeSet set(String namespace) {
        return set(namespace, "ns:" + namespace, namespace);
    }

    NodeSet set(String uid, String user, String password) {
        return new NodeSet(
                uid,
                uid,
                servers.stream().map(RedisProcess::endpoint).toList(),
                LEASE,
                false,
                true,
                new Security(() -> Optional.of(new Credentials(user, password)), Optional.empty()));
    }

    public NodeConnection connect(String user, String password) {
        NodeSet set = set("cluster", user, password);
        return NodeConnection.open(set.nodes().getFirst(), set.security());
    }

    /** The answer to a command, or the error that Redis returned. */
    public static Object call(NodeConnection connection, String... words) {
        CommandArguments command = new CommandArguments(() -> words[0].getBytes(UTF_8));
        for (int i = 1; i < words.length; i++) {
            command.add(words[i]);
        }
        try {
            return connection.call(command);
        } catch (JedisDataException e) {
            return e;
        }
    }

    @Override
    public void close() {
        servers.forEach(RedisProcess::close);
        try {
            Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwx------"));
            Files.deleteIfExists(folder.resolve("users.acl"));
            Files.deleteIfExists(folder.resolve("functions.rdb"));
            Files.delete(folder);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
