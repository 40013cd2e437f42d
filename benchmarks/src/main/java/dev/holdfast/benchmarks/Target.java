package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.Row.Verdict;
import java.math.BigDecimal;
import java.util.Locale;

/** The performance targets (bounds and aims) against which the reports evaluate Holdfast. */
enum Target {
    /** An overload is no failure of a part, so docs/guarantees.md lets it cost no holder its key. */
    KEYS_LOST_IN_OVERLOAD(Kind.BOUND, "held keys that an overload costs", Comparison.AT_MOST, 0, "keys"),
    /** This is the chart's default limit, above which the kernel kills the sidecar. */
    MEMORY_IN_OVERLOAD(Kind.BOUND, "the sidecar in an overload, anonymous memory", Comparison.AT_MOST, 160, "MiB"),
    /**
     * The engine's callers share their calls to the Redis nodes, and those of the rivals do not. So the engine must be
     * ahead on any processor. By how much depends on the processor, and is an aim.
     */
    AHEAD_OF_NODE_REDLOCK(Kind.BOUND, "64 callers, pairs/s", Comparison.AT_LEAST, 1, "× node-redlock"),
    /** As {@link #AHEAD_OF_NODE_REDLOCK}. */
    AHEAD_OF_REDSYNC(Kind.BOUND, "64 callers, pairs/s", Comparison.AT_LEAST, 1, "× redsync"),
    /** As {@link #AHEAD_OF_NODE_REDLOCK}. Both contestants have the same busy neighbors. */
    AHEAD_WHEN_BUSY(Kind.BOUND, "busy machine, 64 callers, pairs/s", Comparison.AT_LEAST, 1, "× node-redlock"),
    /**
     * A version must not be slower than the last release, which takes turns with it. The margin is for noise, which
     * moves this ratio by up to a tenth.
     */
    TIME_AS_RELEASED(Kind.BOUND, "one caller by HTTP, p50", Comparison.AT_MOST, 1.25, "× the last release"),
    /** As {@link #TIME_AS_RELEASED}, with the same margin. */
    RATE_AS_RELEASED(Kind.BOUND, "64 callers by HTTP, pairs/s", Comparison.AT_LEAST, 0.8, "× the last release"),

    OPERATOR_START(Kind.AIM, "the operator with 10,000 locks, start", Comparison.AT_MOST, 10, "× a tenth"),
    OPERATOR_HEAP(Kind.AIM, "the operator with 10,000 locks, heap", Comparison.AT_MOST, 10, "× a tenth"),
    OPERATOR_DELAY(Kind.AIM, "the operator with 10,000 locks, delay of one change", Comparison.AT_MOST, 1, "× a tenth"),
    ONE_CALLER(Kind.AIM, "one caller, p50", Comparison.AT_MOST, 1.2, "× node-redlock"),
    MANY_CALLERS(Kind.AIM, "64 callers, pairs/s", Comparison.AT_LEAST, 3.5, "× node-redlock"),
    MANY_CALLERS_BY_HTTP(Kind.AIM, "64 callers by HTTP, pairs/s", Comparison.AT_LEAST, 1, "× node-redlock"),
    ONE_CALLER_WHEN_BUSY(Kind.AIM, "busy machine, one caller, p50", Comparison.AT_MOST, 1.2, "× node-redlock"),
    MANY_CALLERS_WHEN_BUSY(Kind.AIM, "busy machine, 64 callers, pairs/s", Comparison.AT_LEAST, 3, "× node-redlock"),
    MANY_CALLERS_BY_HTTP_WHEN_BUSY(
            Kind.AIM, "busy machine, 64 callers by HTTP, pairs/s", Comparison.AT_LEAST, 1, "× node-redlock"),
    CLIENT_OVERHEAD(
            Kind.AIM, "time of a pair with a client, the highest ratio", Comparison.AT_MOST, 1.15, "× bare HTTP calls"),
    NODE_CLIENT(Kind.AIM, "Node's client, 64 callers, pairs/s", Comparison.AT_LEAST, 0.85, "× bare calls with undici"),
    WAITING_PODS(Kind.AIM, "100 pods that wait for one key, time", Comparison.AT_MOST, 12, "× 10 pods"),
    STANDBYS(Kind.AIM, "5,000 locks with a standby each, CPU of a node", Comparison.AT_MOST, 1.5, "× without standbys"),
    RENEWALS(Kind.AIM, "5,000 locks without standbys, CPU of a node", Comparison.AT_MOST, 2, "× Redisson"),
    IDLE_LOAD(Kind.AIM, "an idle sidecar, CPU", Comparison.AT_MOST, 0.37, "× its request"),
    OVERLOAD_OF_ONE_KEY(
            Kind.AIM, "10,000 callers of one key, completed calls", Comparison.AT_LEAST, 0.8, "× the best rate"),
    OVERLOAD_OF_MANY_KEYS(
            Kind.AIM, "10,000 callers with a key each, completed calls", Comparison.AT_LEAST, 0.8, "× the best rate"),
    AFTER_OVERLOAD(Kind.AIM, "a call two seconds after an overload, median time", Comparison.AT_MOST, 1.1, "× before"),
    ELECTIONS_LED(Kind.AIM, "1,000 elections, those with a leader", Comparison.AT_LEAST, 1, "× client-go"),
    ELECTIONS_KEPT(Kind.AIM, "1,000 elections, those that keep their first term", Comparison.AT_LEAST, 1, "× all");

    enum Kind {
        /**
         * It follows from a promise, or is a ratio to a rival or to the last release in the same run. It holds on slow
         * and fast processors, so a miss is a regression, and fails the run.
         */
        BOUND,
        /** Nothing promises it, or it depends on the processor. A miss is only reported. */
        AIM;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private enum Comparison {
        AT_MOST,
        AT_LEAST
    }

    private final Kind kind;
    private final String figure;
    private final Comparison comparison;
    private final double limit;
    private final String unit;

    Target(Kind kind, String figure, Comparison comparison, double limit, String unit) {
        this.kind = kind;
        this.figure = figure;
        this.comparison = comparison;
        this.limit = limit;
        this.unit = unit;
    }

    /** Compares a figure in the unit of this target with it. */
    Verdict evaluate(double measured) {
        return new Verdict(
                kind,
                figure,
                (comparison == Comparison.AT_MOST ? "≤ " : "≥ ")
                        + BigDecimal.valueOf(limit).stripTrailingZeros().toPlainString() + " " + unit,
                String.format(Locale.ROOT, "%.2f %s", measured, unit),
                comparison == Comparison.AT_MOST ? measured <= limit : measured >= limit);
    }
}
