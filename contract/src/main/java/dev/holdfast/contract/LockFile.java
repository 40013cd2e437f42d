package dev.holdfast.contract;

import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The settings of a lock, which the operator writes as JSON and a sidecar reads from a mounted file.
 *
 * <p>To add a setting, add a component, and a line each to {@link #toJson} and {@link #ofJson}. It needs a default,
 * because older operators do not write it. Older sidecars ignore it.
 *
 * @param namespace only for people who read the file; empty if it has none
 * @param maxHold absent for no limit
 * @param appHealth the health check that must succeed while a pod leads
 * @param suspend whether sidecars do not campaign
 * @param shards how many the lock has; 0 unless its mode is {@code Shards}
 * @param prefer see {@link Preference}; empty for none
 * @param nextShards the number that the lock is about to get, which sidecars {@linkplain ConditionMessage#readyFor confirm}; else 0
 * @param leaseLimit that of a Mutex lock; absent if only the node set limits its leases
 * @param idleUntil absent if no pod counts as idle, as in the files of older operators
 * @param handOverTimeout how long a hand-over waits for a worker; absent for the sidecar's default. In mode Shards,
 *     it comes from {@code spec.shardHandOverTimeout}
 */
public record LockFile(
        String lock,
        String namespace,
        LockMode mode,
        int holders,
        Duration leaseDuration,
        Duration lockDelay,
        Optional<Duration> maxHold,
        Optional<AppHealth> appHealth,
        Nodes nodeSet,
        boolean suspend,
        int shards,
        List<Map<String, String>> prefer,
        int nextShards,
        Optional<LeaseLimit> leaseLimit,
        Optional<IdleUntil> idleUntil,
        Optional<Duration> handOverTimeout) {

    /** The most shards of a lock. */
    public static final int MOST_SHARDS = 64;

    /** The end of the name of each such file. */
    public static final String SUFFIX = ".json";

    /** An older sidecar quotes this in its error, because it is no address. */
    private static final String NEEDS_NEWER_SIDECAR =
            "none, because this lock's maxLeaseDuration needs a newer sidecar";

    /** The settings of a lock whose pods never count as idle. */
    public LockFile(
            String lock,
            String namespace,
            LockMode mode,
            int holders,
            Duration leaseDuration,
            Duration lockDelay,
            Optional<Duration> maxHold,
            Optional<AppHealth> appHealth,
            Nodes nodeSet,
            boolean suspend,
            int shards,
            List<Map<String, String>> prefer,
            int nextShards,
            Optional<LeaseLimit> leaseLimit) {
        this(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                shards,
                prefer,
                nextShards,
                leaseLimit,
                Optional.empty(),
                Optional.empty());
    }

    /** The settings of a lock without a {@link LeaseLimit}. */
    public LockFile(
            String lock,
            String namespace,
            LockMode mode,
            int holders,
            Duration leaseDuration,
            Duration lockDelay,
            Optional<Duration> maxHold,
            Optional<AppHealth> appHealth,
            Nodes nodeSet,
            boolean suspend,
            int shards,
            List<Map<String, String>> prefer,
            int nextShards) {
        this(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                shards,
                prefer,
                nextShards,
                Optional.empty());
    }

    /** The settings of a lock whose number of shards stays. */
    public LockFile(
            String lock,
            String namespace,
            LockMode mode,
            int holders,
            Duration leaseDuration,
            Duration lockDelay,
            Optional<Duration> maxHold,
            Optional<AppHealth> appHealth,
            Nodes nodeSet,
            boolean suspend,
            int shards,
            List<Map<String, String>> prefer) {
        this(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                shards,
                prefer,
                0);
    }

    /** The name of a lock's file, and its key in the lock's Secret. */
    public static String name(String lock) {
        return lock + SUFFIX;
    }

    /** The same settings, with {@code suspend}. */
    public LockFile suspended() {
        return new LockFile(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                true,
                shards,
                prefer,
                nextShards,
                leaseLimit,
                idleUntil,
                handOverTimeout);
    }

    /** The same settings, with another number of shards. */
    public LockFile withShards(int number) {
        return withShards(number, 0);
    }

    /** The same, and with {@link #nextShards}. */
    public LockFile withShards(int number, int next) {
        return new LockFile(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                number,
                prefer,
                next,
                leaseLimit,
                idleUntil,
                handOverTimeout);
    }

    /** The same settings, with another {@link #leaseLimit}. */
    public LockFile withLeaseLimit(Optional<LeaseLimit> limit) {
        return new LockFile(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                shards,
                prefer,
                nextShards,
                limit,
                idleUntil,
                handOverTimeout);
    }

    /** The same settings, with another {@link #idleUntil}. */
    public LockFile withIdleUntil(Optional<IdleUntil> until) {
        return new LockFile(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                shards,
                prefer,
                nextShards,
                leaseLimit,
                until,
                handOverTimeout);
    }

    /** The longest lease that today's sidecar gives to a caller of a Mutex lock. */
    public Duration longestKeyLease() {
        Duration most = nodeSet.maxLeaseDuration;
        return leaseLimit
                .map(limit -> Collections.max(List.of(limit.longest, leaseDuration)))
                .filter(limit -> limit.compareTo(most) < 0)
                .orElse(most);
    }

    /**
     * How long a node that has lost its memory must not vote, so that it outlasts whatever a sidecar of any version does
     * with this file. A roster entry of shards lasts for two leases.
     */
    public Duration quarantine() {
        Duration lease = switch (mode) {
            case Leader -> leaseDuration;
            case Shards -> leaseDuration.multipliedBy(2);
            case Mutex -> isLeaseLimitRequired() ? longestKeyLease() : nodeSet.maxLeaseDuration;
        };
        return Collections.min(List.of(lease.plus(lockDelay), nodeSet.maxLeaseDuration));
    }

    /** See {@link LeaseLimit#isRequired}. */
    public boolean isLeaseLimitRequired() {
        return leaseLimit.filter(LeaseLimit::isRequired).isPresent();
    }

    /** The fields in their order, as maps, lists, texts, numbers and booleans. */
    public Map<String, Object> toJson() {
        Map<String, Object> json = new LinkedHashMap<>();
        json.put("lock", lock);
        json.put("namespace", namespace);
        json.put("mode", mode.name());
        json.put("holders", holders);
        json.put("leaseDuration", DurationText.format(leaseDuration));
        json.put("lockDelay", DurationText.format(lockDelay));
        maxHold.ifPresent(longest -> json.put("maxHold", DurationText.format(longest)));
        appHealth.ifPresent(health -> json.put("appHealth", health.toJson()));
        leaseLimit.ifPresent(limit -> json.put("maxLeaseDuration", DurationText.format(limit.longest)));
        json.put("nodeSet", nodeSet.toJson(isLeaseLimitRequired()));
        if (suspend) {
            json.put("suspend", true);
        }
        if (shards > 0) {
            json.put("shards", shards);
        }
        if (nextShards > 0) {
            json.put("nextShards", nextShards);
        }
        if (!prefer.isEmpty()) {
            json.put("prefer", prefer.stream().map(TreeMap::new).toList());
        }
        idleUntil.ifPresent(until -> json.put("idleUntil", until.name()));
        handOverTimeout.ifPresent(timeout -> json.put("handOverTimeout", DurationText.format(timeout)));
        return json;
    }

    /**
     * Reads a file of any version, and ignores unknown fields.
     *
     * @throws IllegalArgumentException with the name of a field that is missing or wrong
     */
    public static LockFile ofJson(Map<?, ?> fields) {
        JsonMap json = new JsonMap(fields);
        LockFile file = new LockFile(
                json.text("lock"),
                json.textIfAny("namespace").orElse(""),
                mode(json.text("mode")),
                json.number("holders", 1),
                json.duration("leaseDuration"),
                json.has("lockDelay") ? json.duration("lockDelay") : Duration.ZERO,
                json.has("maxHold") ? Optional.of(json.duration("maxHold")) : Optional.empty(),
                json.object("appHealth").map(AppHealth::ofJson),
                json.object("nodeSet")
                        .map(Nodes::ofJson)
                        .orElseThrow(() -> new IllegalArgumentException("nodeSet is missing")),
                json.flag("suspend"),
                json.number("shards", 0),
                json.labels("prefer"),
                json.number("nextShards", 0),
                json.has("maxLeaseDuration")
                        ? Optional.of(new LeaseLimit(json.duration("maxLeaseDuration"), requiresLeaseLimit(fields)))
                        : Optional.empty(),
                json.textIfAny("idleUntil").flatMap(IdleUntil::named),
                json.has("handOverTimeout") ? Optional.of(json.duration("handOverTimeout")) : Optional.empty());
        if (file.mode == LockMode.Shards && (file.shards < 2 || file.shards > MOST_SHARDS)) {
            throw new IllegalArgumentException("shards is " + file.shards + "; set 2 to " + MOST_SHARDS);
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

    /** The uid of the node set, also in a file that this version cannot read as a whole. */
    public static Optional<String> uidIn(Map<?, ?> fields) {
        return ofNodeSet(fields, "uid");
    }

    /** The longest lease on the nodes, also in a file that this version cannot read as a whole. */
    public static Optional<Duration> maxLeaseIn(Map<?, ?> fields) {
        return ofNodeSet(fields, "maxLeaseDuration").flatMap(DurationText::ofResource);
    }

    /** The number of shards, also in a file that this version cannot read as a whole. */
    public static Optional<Integer> shardsIn(Map<?, ?> fields) {
        return fields.get("shards") instanceof Integer shards && shards >= 2 && shards <= MOST_SHARDS
                ? Optional.of(shards)
                : Optional.empty();
    }

    /** The lock's lease, also in a file that this version cannot read as a whole. */
    public static Optional<Duration> leaseIn(Map<?, ?> fields) {
        return fields.get("leaseDuration") instanceof String lease ? DurationText.ofResource(lease) : Optional.empty();
    }

    private static Optional<String> ofNodeSet(Map<?, ?> fields, String name) {
        return fields.get("nodeSet") instanceof Map<?, ?> set ? new JsonMap(set).textIfAny(name) : Optional.empty();
    }

    /** {@link #isLeaseLimitRequired} of a file that may be damaged. */
    public static boolean requiresLeaseLimit(Map<?, ?> fields) {
        return fields.get("nodeSet") instanceof Map<?, ?> set && set.containsKey("limitedNodes");
    }

    /** What a pod must have done once, before it counts as able to do the work of a Leader lock. */
    public enum IdleUntil {
        /** Its application has asked for the lock. */
        Asked,
        /** Its containers have been ready. Behind a Service or a readiness gate, an application works without asking. */
        Ready;

        /** Empty for a value of a later version. */
        private static Optional<IdleUntil> named(String name) {
            return Stream.of(values()).filter(each -> each.name().equals(name)).findAny();
        }
    }

    /**
     * The longest lease that the callers of a Mutex lock get.
     *
     * @param isRequired whether the file is one that sidecars of format 3 or older refuse. They would ignore the limit
     */
    public record LeaseLimit(Duration longest, boolean isRequired) {}

    /**
     * The health check of the application.
     *
     * @param path of the request to 127.0.0.1; a status from 200 to 399 is healthy
     * @param period from one request to the next. A written file has only its whole seconds
     * @param failureThreshold how many failures in a row make the application unhealthy; one success makes it healthy
     *     again
     * @param startupTimeout how long a program of holdfast-run may take until its first success in a term
     */
    public record AppHealth(String path, int port, Duration period, int failureThreshold, Duration startupTimeout) {

        /** Older sidecars use this time, whatever the file says. */
        public static final Duration DEFAULT_STARTUP_TIMEOUT = Duration.ofMinutes(1);

        /** A health check with the {@link #DEFAULT_STARTUP_TIMEOUT}. */
        public AppHealth(String path, int port, Duration period, int failureThreshold) {
            this(path, port, period, failureThreshold, DEFAULT_STARTUP_TIMEOUT);
        }

        private Map<String, Object> toJson() {
            Map<String, Object> json = new LinkedHashMap<>();
            json.put("path", path);
            json.put("port", port);
            json.put("period", period.toSeconds() + "s");
            json.put("failureThreshold", failureThreshold);
            if (!startupTimeout.equals(DEFAULT_STARTUP_TIMEOUT)) {
                json.put("startupTimeout", DurationText.format(startupTimeout));
            }
            return json;
        }

        /** Only the reader checks the ranges, because the operator must not fail on a stored lock. */
        private static AppHealth ofJson(JsonMap json) {
            AppHealth read = new AppHealth(
                    json.text("path"),
                    json.number("port", 0),
                    json.duration("period"),
                    json.number("failureThreshold", 0),
                    json.has("startupTimeout") ? json.duration("startupTimeout") : DEFAULT_STARTUP_TIMEOUT);
            if (!read.path.startsWith("/")) {
                throw new IllegalArgumentException("appHealth.path is \"" + read.path + "\"; begin it with /");
            }
            if (read.port < 1 || read.port > 65_535) {
                throw new IllegalArgumentException("appHealth.port is " + read.port + "; set 1 to 65535");
            }
            if (!read.period.isPositive() || read.failureThreshold < 1) {
                throw new IllegalArgumentException("appHealth.period and failureThreshold must be above 0");
            }
            return read;
        }
    }

    /**
     * The Redis nodes that vote on a lock.
     *
     * @param name of the node set, by which a sidecar finds its {@linkplain SidecarFiles#credentials credentials}
     * @param uid which no other set ever has; for a shared set, the same in all its clusters
     * @param durable whether the nodes keep everything through a restart
     * @param functions whether sidecars call functions on the nodes, because they may not send scripts
     * @param addresses host:port, in order
     * @param external whether people run the nodes, so that an address may lead to another server, or to several
     * @param sharing absent unless several clusters share the set
     * @param clusterIps by the host of a node, the IP address of its {@linkplain PodContract#clusterIpService second Service}.
     *     Unlike the other components, these may change while a sidecar runs
     */
    public record Nodes(
            String name,
            String uid,
            Duration maxLeaseDuration,
            boolean durable,
            boolean tls,
            boolean functions,
            List<String> addresses,
            boolean external,
            Optional<Sharing> sharing,
            Map<String, String> clusterIps) {

        /** Nodes without {@link #clusterIps}. */
        public Nodes(
                String name,
                String uid,
                Duration maxLeaseDuration,
                boolean durable,
                boolean tls,
                boolean functions,
                List<String> addresses,
                boolean external,
                Optional<Sharing> sharing) {
            this(name, uid, maxLeaseDuration, durable, tls, functions, addresses, external, sharing, Map.of());
        }

        /** The same nodes, with other {@link #clusterIps}. */
        public Nodes withClusterIps(Map<String, String> ips) {
            return new Nodes(name, uid, maxLeaseDuration, durable, tls, functions, addresses, external, sharing, ips);
        }

        private Map<String, Object> toJson(boolean isLimited) {
            Map<String, Object> json = new LinkedHashMap<>();
            json.put("name", name);
            json.put("uid", uid);
            json.put("maxLeaseDuration", DurationText.format(maxLeaseDuration));
            json.put("durable", durable);
            json.put("tls", tls);
            json.put("functions", functions);
            if (external) {
                json.put("external", true);
            }
            // An older sidecar must find no nodes. It would take the namesake of its pod in another cluster for itself.
            json.put(sharing.isPresent() ? "sharedNodes" : "nodes", addresses);
            if (isLimited) {
                json.put("nodes", List.of(NEEDS_NEWER_SIDECAR));
                json.put("limitedNodes", addresses);
            }
            sharing.ifPresent(shared -> {
                json.put("cluster", shared.cluster());
                json.put("clusters", shared.clusters());
            });
            if (!clusterIps.isEmpty()) {
                json.put("clusterIPs", new TreeMap<>(clusterIps));
            }
            return json;
        }

        private static Nodes ofJson(JsonMap json) {
            boolean isShared = json.has("sharedNodes");
            return new Nodes(
                    json.text("name"),
                    json.text("uid"),
                    json.duration("maxLeaseDuration"),
                    json.flag("durable"),
                    json.flag("tls"),
                    json.flag("functions"),
                    json.texts(isShared ? "sharedNodes" : json.has("limitedNodes") ? "limitedNodes" : "nodes"),
                    json.flag("external"),
                    isShared
                            ? Optional.of(new Sharing(json.text("cluster"), json.texts("clusters")))
                            : Optional.empty(),
                    json.textsByName("clusterIPs"));
        }
    }
}
