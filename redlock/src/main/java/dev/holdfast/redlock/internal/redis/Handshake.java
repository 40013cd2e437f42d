package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.Failures.Failure;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Checks that a server is fit to be a Redis node of the set, and whether it may vote, before a connection to it is
 * used. Not thread-safe, except for {@link #noVoteReason} and {@link #runId}.
 */
public final class Handshake {

    static final String QUARANTINED_MESSAGE = "it may have lost its data and cannot vote until its quarantine is over";

    private final NodeSet set;
    private final int nodeIndex;
    private final Scripts scripts;
    private volatile String runId = "";
    private volatile String noVoteReason = QUARANTINED_MESSAGE;
    private boolean isOutOfMemory;

    public Handshake(NodeSet set, int nodeIndex) {
        this.set = set;
        this.nodeIndex = nodeIndex;
        this.scripts = new Scripts(set, nodeIndex);
    }

    public NodeConnection openConnection(Optional<NodeResolver> resolver) {
        return NodeConnection.open(set.nodes().get(nodeIndex), set.security(), resolver);
    }

    /** A message for users that says why the Redis node may not vote on locks. Ignore it while the node may vote. */
    public String noVoteReason() {
        return noVoteReason;
    }

    /** The {@code run_id} of the server process that the last check reached. */
    public String runId() {
        return runId;
    }

    /** Whether the Redis node was out of memory at the last check. */
    public boolean isOutOfMemory() {
        return isOutOfMemory;
    }

    /**
     * Performs the whole handshake: checks the server, loads the scripts, and reads the node's status.
     *
     * @return the node's admission marker; empty if it may not vote
     * @throws RuntimeException of any kind if the server is not fit to be a node of this set. {@link Failures} extracts
     *     the reason
     */
    public Optional<AdmissionMarker> perform(NodeConnection connection) {
        List<?> status = checkAndReadStatus(connection);
        return switch (Replies.stringAt(status, 0)) {
            case "ADMITTED" -> validateAdmissionMarker(AdmissionMarker.parse(Replies.stringAt(status, 4)));
            case "FORGOTTEN" -> {
                noVoteReason = QUARANTINED_MESSAGE;
                yield Optional.empty();
            }
            default -> throw new IllegalStateException(Failures.explainRefusal(Replies.stringAt(status, 1)));
        };
    }

    /** Checks the server, loads the scripts, and returns the raw reply to a status request. */
    public List<?> checkAndReadStatus(NodeConnection connection) {
        checkServer(connection);
        scripts.load(connection);
        return sendNodeRequest(connection, new Request.Status(UUID.randomUUID().toString()));
    }

    /**
     * Checks the server's configuration with INFO, and records its {@code run_id} and whether it is out of memory.
     *
     * @throws RuntimeException of any kind if the server is not fit to be a Redis node
     */
    public void checkServer(NodeConnection connection) {
        Map<String, String> info = parseInfo(connection.info());
        noVoteReason(info, set.durable()).ifPresent(failure -> {
            throw new Failures.UnfitServerException(failure);
        });
        runId = info.getOrDefault("run_id", "");
        long limit = Long.parseLong(info.getOrDefault("maxmemory", "0"));
        isOutOfMemory = limit > 0 && Long.parseLong(info.getOrDefault("used_memory", "0")) >= limit;
    }

    public List<?> sendNodeRequest(NodeConnection connection, Request request) {
        Object answer = connection.call(scripts.encodeStatusOrAdmissionRequest(request, false));
        return answer instanceof List<?> list ? list : List.of(answer);
    }

    /**
     * Returns the admission marker (the node's permission to vote) if it belongs to this node index and this server
     * process, and has the set's maximum lease duration. Otherwise it records why the node may not vote, and returns
     * empty.
     */
    Optional<AdmissionMarker> validateAdmissionMarker(AdmissionMarker marker) {
        long longest = set.maxLease().toMillis();
        if (!marker.nodeId().equals(NodeKeys.nodeId(set, nodeIndex))
                || !marker.runId().equals(runId)) {
            noVoteReason = QUARANTINED_MESSAGE;
            return Optional.empty();
        }
        if (marker.maxLeaseMillis() != longest) {
            noVoteReason = "the node set has maxLeaseDuration " + marker.maxLeaseMillis() + "ms, not " + longest
                    + "ms; this value cannot change, so create a new node set";
            return Optional.empty();
        }
        return Optional.of(marker);
    }

    /** Parses the reply to INFO into its fields. */
    public static Map<String, String> parseInfo(String info) {
        Map<String, String> fields = new HashMap<>();
        info.lines().forEach(line -> {
            int colon = line.indexOf(':');
            if (colon > 0) {
                fields.put(line.substring(0, colon), line.substring(colon + 1).strip());
            }
        });
        return fields;
    }

    /** Returns why a server with these INFO fields must not vote; empty if its configuration is acceptable. */
    static Optional<Failure> noVoteReason(Map<String, String> info, boolean durable) {
        // Redis calls the field redis_mode, and Valkey server_mode. Check it first, because a Sentinel reports no role.
        String mode = info.getOrDefault("redis_mode", info.getOrDefault("server_mode", ""));
        if (mode.equals("sentinel")) {
            return Optional.of(new Failure(
                    "it is a Sentinel, not a Redis server; list independent masters that no Sentinel manages"));
        }
        if (mode.isEmpty()) {
            return Optional.of(new Failure(missingInfoFieldMessage("mode")));
        }
        if (!mode.equals("standalone")) {
            return Optional.of(new Failure("it runs in " + mode + " mode; use a standalone server"));
        }
        Optional<String> missing = Stream.of("role", "connected_slaves", "maxmemory_policy", "run_id")
                .filter(field -> info.getOrDefault(field, "").isEmpty())
                .findFirst();
        if (missing.isPresent()) {
            return Optional.of(new Failure(missingInfoFieldMessage(missing.get())));
        }
        if (!"master".equals(info.get("role"))) {
            return Optional.of(new Failure("it is a replica; use an independent master", FailureCause.REPLICATION));
        }
        if (!"0".equals(info.get("connected_slaves"))) {
            return Optional.of(new Failure("it has replicas; remove them", FailureCause.REPLICATION));
        }
        String policy = info.getOrDefault("maxmemory_policy", "");
        if (!policy.equals("noeviction")) {
            return Optional.of(new Failure("its maxmemory-policy is " + policy + "; set noeviction"));
        }
        if (durable && !info.getOrDefault("aof_enabled", "").equals("1")) {
            return Optional.of(
                    new Failure("the node set is durable but the server keeps no append-only file; set appendonly yes"
                            + " and appendfsync always"));
        }
        return Optional.empty();
    }

    private static String missingInfoFieldMessage(String field) {
        return "its INFO does not report " + field + ", so Holdfast cannot use it; some managed services hide this";
    }

    /**
     * The admission marker: a value in Redis that allows one server process to vote on the locks of a node set. After a
     * restart or a data loss, it no longer matches or is missing, so the node cannot vote until it gets a new one.
     *
     * @param text the marker as it is stored. Lock requests carry it, and fail unless the node has exactly this marker
     * @param nodeId the node set's uid and the node index
     * @param runId the {@code run_id} of the server process that may vote
     * @param minFencingToken the lower limit of the fencing tokens that the node grants
     * @param generation identifies the node's data, and changes when the node may vote again after a data loss
     */
    public record AdmissionMarker(
            String text, String nodeId, String runId, String generation, String minFencingToken, long maxLeaseMillis) {

        private static final int FIELD_COUNT = 6;

        /**
         * Returns a placeholder admission marker for requests to a quarantined Redis node, which has no real marker.
         * The placeholder's text is the nonce, a random id that the node stores for the duration of one quarantine. The
         * node deletes the nonce when the quarantine ends, and then refuses requests that carry the placeholder.
         */
        static AdmissionMarker forQuarantine(String nonce) {
            return new AdmissionMarker(nonce, "", "", "", Scripts.formatToken(0), 0);
        }

        boolean isForQuarantine() {
            return runId.isEmpty();
        }

        public static AdmissionMarker parse(String text) {
            String[] fields = text.split(" ", -1);
            if (fields.length != FIELD_COUNT) {
                throw new IllegalArgumentException("not a node's marker: \"" + text + "\"");
            }
            return new AdmissionMarker(text, fields[0], fields[1], fields[2], fields[3], Long.parseLong(fields[4]));
        }
    }
}
