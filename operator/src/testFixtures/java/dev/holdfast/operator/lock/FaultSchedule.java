package dev.holdfast.operator.lock;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;

/** The lock and the faults of one {@link TrafficSimulation}. Times are in seconds. */
record FaultSchedule(long seed, Exposure exposed, int holders, int pods, int leaseSeconds, List<Fault> faults) {

    static final int NEVER = Integer.MAX_VALUE;

    /** The resources that routing reads. */
    static final List<String> ROUTING_RESOURCES = List.of("distributedlocks", "pods", "services", "endpointslices");

    static final List<String> WATCHED_RESOURCES = List.of(
            "distributedlocks",
            "pods",
            "services",
            "endpointslices",
            "secrets",
            "rolebindings",
            "redisnodesets",
            "nodes");

    enum Exposure {
        SERVICE,
        GATE,
        NONE
    }

    enum Kind {
        /** An API server has lost etcd. Its watches deliver no event, but respond to pings. */
        STALE_WATCH,
        /** The watch does not respond, and lists of its resource fail. */
        BROKEN_WATCH,
        LOST_REPLICA,
        REPLICA_WITHOUT_REDIS,
        /** The sidecar cannot report, but its kubelet can. */
        POD_WITHOUT_API_SERVER,
        UNREADY_POD,
        CRASHED_POD,
        /** The Kubernetes node loses the API server. Its pods still reach Redis. */
        CUT_OFF_NODE,
        DEAD_NODE;

        boolean hitsOperator() {
            return compareTo(REPLICA_WITHOUT_REDIS) <= 0;
        }
    }

    /** Which pods or replicas a fault hits, by their roles when it begins. */
    enum Target {
        /** One holder of the lock, or the operator's leader. */
        ACTIVE,
        STANDBY,
        ALL
    }

    /** @param resources those whose watches fail; empty for other faults */
    record Fault(Kind kind, Target target, List<String> resources, int from, int until) {

        static Fault lasting(Kind kind, Target target, int from, String... resources) {
            return new Fault(kind, target, List.of(resources), from, NEVER);
        }

        @Override
        public String toString() {
            return kind + " of " + target + (resources.isEmpty() ? "" : " " + resources);
        }
    }

    /** Two or three faults in any order, of which half heal. At least one hits a pod, because otherwise nothing has to follow. */
    static FaultSchedule of(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        List<Fault> faults = new ArrayList<>();
        faults.add(fault(
                pick(random, List.of(Kind.UNREADY_POD, Kind.CRASHED_POD, Kind.CUT_OFF_NODE, Kind.DEAD_NODE)), random));
        for (int more = random.nextInt(1, 3); more > 0; more--) {
            faults.add(fault(pick(random, List.of(Kind.values())), random));
        }
        faults.sort(Comparator.comparingInt(Fault::from));
        int holders = pick(random, List.of(1, 1, 2, 3));
        return new FaultSchedule(
                seed,
                pick(random, List.of(Exposure.SERVICE, Exposure.SERVICE, Exposure.GATE, Exposure.NONE)),
                holders,
                holders + random.nextInt(1, 4),
                pick(random, List.of(3, 10, 10)),
                List.copyOf(faults));
    }

    private static Fault fault(Kind kind, SplittableRandom random) {
        Target target = switch (kind) {
            case UNREADY_POD, CRASHED_POD, DEAD_NODE, LOST_REPLICA ->
                pick(random, List.of(Target.ACTIVE, Target.ACTIVE, Target.ACTIVE, Target.STANDBY));
            case CUT_OFF_NODE -> pick(random, List.of(Target.ACTIVE, Target.ACTIVE, Target.STANDBY, Target.ALL));
            default -> pick(random, List.of(Target.ACTIVE, Target.STANDBY, Target.ALL, Target.ALL));
        };
        List<String> resources = switch (kind) {
            case STALE_WATCH -> random.nextBoolean() ? WATCHED_RESOURCES : List.of(pick(random, ROUTING_RESOURCES));
            case BROKEN_WATCH -> List.of(pick(random, WATCHED_RESOURCES));
            default -> List.of();
        };
        int from = random.nextInt(30, 130);
        return new Fault(kind, target, resources, from, random.nextBoolean() ? NEVER : from + random.nextInt(5, 120));
    }

    private static <T> T pick(SplittableRandom random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    /** When the last fault begins or heals. */
    int lastChange() {
        return faults.stream()
                .mapToInt(fault -> fault.until == NEVER ? fault.from : fault.until)
                .max()
                .orElse(0);
    }
}
