package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * Empty real Redis servers that several clusters share. Their ACL user has only the permissions that the README of the
 * Lua scripts lists.
 */
public final class ClusterServers implements AutoCloseable {

    public static final Duration LEASE = Duration.ofSeconds(2);

    private static final Path README = Path.of("src/main/resources/dev/holdfast/redlock/internal/redis/lua/README.md");
    private static final Security LOGIN =
            new Security(() -> Optional.of(new Credentials("holdfast", "secret")), Optional.empty());

    private final List<RedisProcess> servers = new ArrayList<>();
    private final List<InternalRedlock> clients = new ArrayList<>();
    private final boolean durable;
    private String uid = UUID.randomUUID().toString();

    public ClusterServers(Path executable, int count, String... settings) throws IOException {
        this.durable = List.of(settings).contains("--appendonly");
        List<String> options = new ArrayList<>(List.of("--user", "holdfast", "on", ">secret"));
        options.addAll(documentedRights());
        options.addAll(List.of(settings));
        for (int server = 0; server < count; server++) {
            servers.add(new RedisProcess(executable, options.toArray(String[]::new)));
        }
    }

    private static List<String> documentedRights() throws IOException {
        String rights = Pattern.compile("`(resetchannels [^`]+)`")
                .matcher(Files.readString(README))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        return List.of(rights.split("\\s+", -1));
    }

    public RedisProcess server(int index) {
        return servers.get(index);
    }

    /** The set on the first three servers, as the first of these clusters has it. */
    public NodeSet set(String... clusters) {
        return setOn(List.of(0, 1, 2), clusters);
    }

    /** The set on these servers. */
    public NodeSet setOn(List<Integer> indexes, String... clusters) {
        List<Endpoint> nodes =
                indexes.stream().map(index -> server(index).endpoint()).toList();
        return new NodeSet("eu", uid, nodes, LEASE, durable, LOGIN).sharedBy(List.of(clusters));
    }

    /** Begins another set on the same servers. */
    public void nextSet() {
        uid = UUID.randomUUID().toString();
    }

    InternalRedlock client(NodeSet set, String pod) {
        clients.add((InternalRedlock) set.open(pod));
        return clients.getLast();
    }

    @Override
    public void close() {
        clients.forEach(InternalRedlock::close);
        servers.forEach(RedisProcess::close);
    }
}
