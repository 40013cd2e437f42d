package dev.holdfast.crds;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** A compatibility wrapper for {@link dev.holdfast.contract.LockFile}. It can write lock files, but not read them. */
public final class LockFile {

    private LockFile() {}

    /** Builds the JSON configuration that sidecars read, for a lock and the Redis nodes that vote on it. */
    public static ObjectNode of(
            ObjectMapper mapper, String lock, String namespace, DistributedLockSpec spec, Nodes nodes) {
        var voters = new dev.holdfast.contract.LockFile.Nodes(
                nodes.name,
                nodes.uid,
                nodes.maxLeaseDuration,
                nodes.durable,
                nodes.tls,
                nodes.functions,
                nodes.addresses,
                nodes.external,
                Optional.empty());
        return mapper.valueToTree(spec.file(lock, namespace, voters)
                .withIdleUntil(Optional.empty())
                .toJson());
    }

    /** The Redis nodes that vote on a lock. See {@link dev.holdfast.contract.LockFile.Nodes}. */
    public record Nodes(
            String name,
            String uid,
            Duration maxLeaseDuration,
            boolean durable,
            boolean tls,
            boolean functions,
            List<String> addresses,
            boolean external) {

        /** Describes Redis nodes that the operator runs, as opposed to external ones. */
        public Nodes(
                String name,
                String uid,
                Duration maxLeaseDuration,
                boolean durable,
                boolean tls,
                boolean functions,
                List<String> addresses) {
            this(name, uid, maxLeaseDuration, durable, tls, functions, addresses, false);
        }
    }
}
