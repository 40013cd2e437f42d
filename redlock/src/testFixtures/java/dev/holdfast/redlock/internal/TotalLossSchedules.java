package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Hand-written schedules in which all Redis nodes and pods are lost twice, with the default durations. The operator
 * admits the nodes early after the first loss, and a sidecar admits them after the second. Only wall clocks order the
 * three fencing tokens. {@link #runRandom} has longer series of losses.
 */
public final class TotalLossSchedules {

    private static final Duration MAX_LEASE_DURATION = Duration.ofSeconds(60);
    private static final Lock LOCK = Lock.named("a", Duration.ofSeconds(10));

    /** For each rule, how far the first holder's wall clock is ahead. */
    private static final Map<String, Duration> CLOCK_SKEW_BY_RULE = Map.of(
            "the floor leads by the skipped quarantine",
            Duration.ofSeconds(59),
            "the floor leads by no more",
            Duration.ZERO);

    private TotalLossSchedules() {}

    static boolean has(String rule) {
        return CLOCK_SKEW_BY_RULE.containsKey(rule);
    }

    static @Nullable String run(String rule, SafetyRules rules) {
        return run(rules, Objects.requireNonNull(CLOCK_SKEW_BY_RULE.get(rule)), Duration.ZERO);
    }

    /** Returns the violation, or null. */
    public static @Nullable String run(SafetyRules rules, Duration holderAhead, Duration operatorAhead) {
        VirtualNodes nodes = new VirtualNodes(1);
        long last = 0;
        for (int loss = 0; loss < 3; loss++) {
            VirtualProcess pod = new VirtualProcess(nodes);
            VirtualProcess operator = new VirtualProcess(nodes);
            pod.advanceWallClock(loss == 0 ? holderAhead : Duration.ZERO);
            if (loss == 1) {
                operator.advanceWallClock(operatorAhead);
                nodes.operator(MAX_LEASE_DURATION, LOCK.leaseDuration(), operator, rules);
            }
            long token = awaitToken(nodes, pod, rules);
            if (token <= last) {
                return Invariant.I4.describeViolation("the token fell after loss " + loss);
            }
            last = token;
            pod.kill();
            operator.kill();
            IntStream.range(0, 3).forEach(node -> nodes.restart(node, Duration.ZERO));
        }
        return null;
    }

    /**
     * Runs a series of total losses at random intervals, all of whose quarantines the operator shortens. Each loss has a
     * new operator and a new holder, whose wall clocks are ahead by none, some or all of the maximum skew.
     *
     * @return the violation, or null
     */
    public static @Nullable String runRandom(long seed, Duration maxSkew) {
        VirtualNodes nodes = new VirtualNodes(seed);
        long last = 0;
        for (int loss = 0; loss < 8; loss++) {
            VirtualProcess pod = new VirtualProcess(nodes);
            VirtualProcess operator = new VirtualProcess(nodes);
            for (VirtualProcess each : List.of(pod, operator)) {
                each.advanceWallClock(
                        maxSkew.multipliedBy(nodes.random.nextInt(3)).dividedBy(2));
            }
            // The bound rises and falls with the locks of a namespace, and with it the lead of the tokens.
            Duration bound = LOCK.leaseDuration().multipliedBy(1 + nodes.random.nextInt(3));
            nodes.operator(MAX_LEASE_DURATION, bound, operator, SafetyRules.DEFAULT);
            long token = awaitToken(nodes, pod, SafetyRules.DEFAULT);
            if (token <= last) {
                return Invariant.I4.describeViolation("the token fell after loss " + loss);
            }
            last = token;
            nodes.advance(Duration.ofSeconds(nodes.random.nextBoolean() ? 0 : nodes.random.nextInt(60)));
            pod.kill();
            operator.kill();
            IntStream.range(0, 3).forEach(node -> nodes.restart(node, Duration.ofSeconds(nodes.random.nextInt(2))));
        }
        return null;
    }

    private static long awaitToken(VirtualNodes nodes, VirtualProcess pod, SafetyRules rules) {
        List<Acquisition> results = new ArrayList<>();
        nodes.engine("pod", MAX_LEASE_DURATION, pod, rules)
                .start()
                .contend(LOCK, Contender.FOREVER, results::add)
                .start();
        while (results.isEmpty()) {
            nodes.advance(Duration.ofMillis(100));
        }
        return ((Acquisition.Acquired) results.getFirst()).lease().fencingToken();
    }
}
