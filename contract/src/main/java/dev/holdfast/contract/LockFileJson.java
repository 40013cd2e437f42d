package dev.holdfast.contract;

import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.LockFile.LeaseLimit;
import dev.holdfast.contract.LockFile.Nodes;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Converts a whole {@link LockFile} to and from a JSON tree. */
final class LockFileJson {

    /**
     * Written as {@code nodes} when the addresses are in {@code limitedNodes}. A sidecar that would ignore the lease
     * limit rejects this invalid address, and quotes it in its error message. Its leases would otherwise outlast the
     * quarantine, and a Redis data loss could give two holders.
     */
    private static final String NEEDS_NEWER_SIDECAR_PLACEHOLDER =
            "none, because this lock's maxLeaseDuration needs a newer sidecar";

    private LockFileJson() {}

    static Map<String, Object> write(LockFile file) {
        Map<String, Object> json = new LinkedHashMap<>();
        json.put("lock", file.lock());
        json.put("namespace", file.namespace());
        json.put("mode", file.mode().name());
        json.put("holders", file.holders());
        json.put("leaseDuration", DurationText.format(file.leaseDuration()));
        json.put("lockDelay", DurationText.format(file.lockDelay()));
        file.maxHold().ifPresent(longest -> json.put("maxHold", DurationText.format(longest)));
        file.appHealth().ifPresent(health -> json.put("appHealth", write(health)));
        file.leaseLimit().ifPresent(limit -> json.put("maxLeaseDuration", DurationText.format(limit.longest())));
        json.put("nodeSet", write(file.nodeSet(), file.isLeaseLimitRequired()));
        if (file.suspend()) {
            json.put("suspend", true);
        }
        if (file.shards() > 0) {
            json.put("shards", file.shards());
        }
        if (file.nextShards() > 0) {
            json.put("nextShards", file.nextShards());
        }
        if (!file.prefer().isEmpty()) {
            json.put("prefer", file.prefer().stream().map(TreeMap::new).toList());
        }
        file.idleUntil().ifPresent(until -> json.put("idleUntil", until.name()));
        file.handOverTimeout().ifPresent(timeout -> json.put("handOverTimeout", DurationText.format(timeout)));
        return json;
    }

    private static Map<String, Object> write(AppHealth health) {
        Map<String, Object> json = new LinkedHashMap<>();
        json.put("path", health.path());
        json.put("port", health.port());
        json.put("period", health.period().toSeconds() + "s");
        json.put("failureThreshold", health.failureThreshold());
        if (!health.startupTimeout().equals(AppHealth.DEFAULT_STARTUP_TIMEOUT)) {
            json.put("startupTimeout", DurationText.format(health.startupTimeout()));
        }
        return json;
    }

    private static Map<String, Object> write(Nodes nodes, boolean isLeaseLimitRequired) {
        Map<String, Object> json = new LinkedHashMap<>();
        json.put("name", nodes.name());
        json.put("uid", nodes.uid());
        json.put("maxLeaseDuration", DurationText.format(nodes.maxLeaseDuration()));
        json.put("durable", nodes.durable());
        json.put("tls", nodes.tls());
        json.put("functions", nodes.functions());
        if (nodes.external()) {
            json.put("external", true);
        }
        // A set that several clusters share uses a different JSON key, which tells the sidecar to add its cluster
        // to its pod's name. Otherwise it would mistake a pod of the same name in another cluster for itself.
        json.put(nodes.sharing().isPresent() ? "sharedNodes" : "nodes", nodes.addresses());
        if (isLeaseLimitRequired) {
            json.put("nodes", List.of(NEEDS_NEWER_SIDECAR_PLACEHOLDER));
            json.put("limitedNodes", nodes.addresses());
        }
        nodes.sharing().ifPresent(shared -> {
            json.put("cluster", shared.cluster());
            json.put("clusters", shared.clusters());
        });
        if (!nodes.clusterIps().isEmpty()) {
            json.put("clusterIPs", new TreeMap<>(nodes.clusterIps()));
        }
        return json;
    }

    static LockFile read(Map<?, ?> fields) {
        JsonMap json = new JsonMap(fields);
        LockFile file = new LockFile(
                json.requiredString("lock"),
                json.optionalString("namespace").orElse(""),
                mode(json.requiredString("mode")),
                json.intOrDefault("holders", 1),
                json.requiredDuration("leaseDuration"),
                json.optionalDuration("lockDelay").orElse(Duration.ZERO),
                json.optionalDuration("maxHold"),
                json.optionalObject("appHealth").map(LockFileJson::readAppHealth),
                json.optionalObject("nodeSet")
                        .map(LockFileJson::readNodes)
                        .orElseThrow(() -> new IllegalArgumentException("nodeSet is missing")),
                json.booleanOrFalse("suspend"),
                json.intOrDefault("shards", 0),
                json.labelSets("prefer"),
                json.intOrDefault("nextShards", 0),
                json.optionalDuration("maxLeaseDuration")
                        .map(longest -> new LeaseLimit(longest, requiresLeaseLimit(fields))),
                json.optionalString("idleUntil").flatMap(LockFileJson::idleUntil),
                json.optionalDuration("handOverTimeout"));
        if (file.mode() == LockMode.Shards && (file.shards() < 2 || file.shards() > LockFile.MAX_SHARDS)) {
            throw new IllegalArgumentException("shards is " + file.shards() + "; set 2 to " + LockFile.MAX_SHARDS);
        }
        return file;
    }

    private static LockMode mode(String text) {
        try {
            return LockMode.valueOf(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("mode is \"" + text + "\"; use Leader, Mutex or Shards", e);
        }
    }

    private static boolean requiresLeaseLimit(Map<?, ?> fields) {
        return fields.get("nodeSet") instanceof Map<?, ?> set && set.containsKey("limitedNodes");
    }

    /** Parses a constant's name. Returns empty for an unknown value, such as one from a later version. */
    private static Optional<IdleUntil> idleUntil(String name) {
        return Stream.of(IdleUntil.values())
                .filter(each -> each.name().equals(name))
                .findAny();
    }

    /**
     * Parses a health check, and validates the ranges of its values. Its constructor does not validate them,
     * because the operator calls it for existing DistributedLocks, and must not fail on one with an invalid value.
     */
    private static AppHealth readAppHealth(JsonMap json) {
        AppHealth read = new AppHealth(
                json.requiredString("path"),
                json.intOrDefault("port", 0),
                json.requiredDuration("period"),
                json.intOrDefault("failureThreshold", 0),
                json.optionalDuration("startupTimeout").orElse(AppHealth.DEFAULT_STARTUP_TIMEOUT));
        if (!read.path().startsWith("/")) {
            throw new IllegalArgumentException("appHealth.path is \"" + read.path() + "\"; begin it with /");
        }
        if (read.port() < 1 || read.port() > 65_535) {
            throw new IllegalArgumentException("appHealth.port is " + read.port() + "; set 1 to 65535");
        }
        if (!read.period().isPositive() || read.failureThreshold() < 1) {
            throw new IllegalArgumentException("appHealth.period and failureThreshold must be above 0");
        }
        return read;
    }

    private static Nodes readNodes(JsonMap json) {
        boolean isShared = json.has("sharedNodes");
        return new Nodes(
                json.requiredString("name"),
                json.requiredString("uid"),
                json.requiredDuration("maxLeaseDuration"),
                json.booleanOrFalse("durable"),
                json.booleanOrFalse("tls"),
                json.booleanOrFalse("functions"),
                json.stringList(isShared ? "sharedNodes" : json.has("limitedNodes") ? "limitedNodes" : "nodes"),
                json.booleanOrFalse("external"),
                isShared
                        ? Optional.of(new Sharing(json.requiredString("cluster"), json.stringList("clusters")))
                        : Optional.empty(),
                json.stringMap("clusterIPs"));
    }
}
