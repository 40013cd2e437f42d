package dev.holdfast.crds;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;

/** The configuration of a lock, which a sidecar reads from the mounted JSON file {@code locks/<lock>.json}. */
public final class LockFile {

    private LockFile() {}

    /** Creates the file of a lock and of the nodes that vote on it. */
    public static ObjectNode of(
            ObjectMapper mapper, String lock, String namespace, DistributedLockSpec spec, Nodes nodes) {
        ObjectNode json = mapper.createObjectNode()
                .put("lock", lock)
                .put("namespace", namespace)
                .put("mode", spec.mode().name())
                .put("holders", spec.holders())
                .put("leaseDuration", DurationText.format(spec.leaseDuration()))
                .put("lockDelay", DurationText.format(spec.lockDelay()));
        if (spec.maxHold() != null) {
            json.put("maxHold", DurationText.format(spec.maxHold()));
        }
        DistributedLockSpec.AppHealth health = spec.appHealth();
        if (health != null) {
            json.putObject("appHealth")
                    .put("path", health.httpGet().path())
                    .put("port", health.httpGet().port())
                    .put("period", health.periodSeconds() + "s")
                    .put("failureThreshold", health.failureThreshold());
        }
        ObjectNode nodeSet = json.putObject("nodeSet")
                .put("name", nodes.name())
                .put("uid", nodes.uid())
                .put("maxLeaseDuration", DurationText.format(nodes.maxLeaseDuration()))
                .put("durable", nodes.durable())
                .put("tls", nodes.tls())
                .put("functions", nodes.functions());
        if (nodes.external()) {
            nodeSet.put("external", true);
        }
        ArrayNode addresses = nodeSet.putArray("nodes");
        nodes.addresses().forEach(addresses::add);
        return json;
    }

    /**
     * The nodes of a lock.
     *
     * @param uid the node set's uid, which no other set ever has
     * @param durable whether the nodes keep everything through a restart
     * @param functions whether sidecars call functions on the nodes, because they may not send scripts
     * @param addresses host:port, in order
     * @param external whether people run the nodes, so that an address may lead to another server, or to several
     */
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
