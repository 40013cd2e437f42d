package dev.holdfast.crds;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The older name of {@link dev.holdfast.contract.LockFile}. It can only write. */
public final class LockFile {

    private LockFile() {}

    /** Creates the file of a lock and of the nodes that vote on it. */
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

    /** See {@link dev.holdfast.contract.LockFile.Nodes}. */
    public record Nodes(
            String name,
            String uid,
            Duration maxLeaseDuration,
            boolean durable,
            boolean tls,
            boolean functions,
            List<String> addresses,
            boolean external) {

        /** Nodes that the operator runs. */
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
