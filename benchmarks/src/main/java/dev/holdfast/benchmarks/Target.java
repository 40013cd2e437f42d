package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.Row.Verdict;
import java.math.BigDecimal;
import java.util.Locale;

/** All figures that Holdfast aims at, in the order of the report. */
enum Target {
    OPERATOR_START("the operator with 10,000 locks, start", Bound.AT_MOST, 10, "× a tenth"),
    OPERATOR_HEAP("the operator with 10,000 locks, heap", Bound.AT_MOST, 10, "× a tenth"),
    OPERATOR_DELAY("the operator with 10,000 locks, delay of one change", Bound.AT_MOST, 1, "× a tenth"),
    ONE_CALLER("one caller, p50", Bound.AT_MOST, 1.2, "× node-redlock"),
    MANY_CALLERS("64 callers, pairs/s", Bound.AT_LEAST, 3.5, "× node-redlock"),
    MANY_CALLERS_IN_GO("64 callers, pairs/s", Bound.AT_LEAST, 1, "× redsync"),
    MANY_CALLERS_BY_HTTP("64 callers by HTTP, pairs/s", Bound.AT_LEAST, 1, "× node-redlock"),
    ONE_CALLER_WHEN_BUSY("busy machine, one caller, p50", Bound.AT_MOST, 1.2, "× node-redlock"),
    MANY_CALLERS_WHEN_BUSY("busy machine, 64 callers, pairs/s", Bound.AT_LEAST, 3, "× node-redlock"),
    MANY_CALLERS_BY_HTTP_WHEN_BUSY("busy machine, 64 callers by HTTP, pairs/s", Bound.AT_LEAST, 1, "× node-redlock"),
    CLIENT_OVERHEAD("time of a pair with a client, the highest ratio", Bound.AT_MOST, 1.15, "× bare HTTP calls"),
    WAITING_PODS("100 pods that wait for one key, time", Bound.AT_MOST, 12, "× 10 pods"),
    STANDBYS("5,000 locks with a standby each, CPU of a node", Bound.AT_MOST, 1.5, "× without standbys"),
    RENEWALS("5,000 locks without standbys, CPU of a node", Bound.AT_MOST, 2, "× Redisson"),
    IDLE_LOAD("an idle sidecar, CPU", Bound.AT_MOST, 0.37, "× its request"),
    OVERLOAD_OF_ONE_KEY("10,000 callers of one key, completed calls", Bound.AT_LEAST, 0.8, "× the best rate"),
    OVERLOAD_OF_MANY_KEYS("10,000 callers with a key each, completed calls", Bound.AT_LEAST, 0.8, "× the best rate"),
    KEYS_LOST_IN_OVERLOAD("held keys that an overload costs", Bound.AT_MOST, 0, "keys"),
    MEMORY_IN_OVERLOAD("the sidecar in an overload, anonymous memory", Bound.AT_MOST, 160, "MiB"),
    AFTER_OVERLOAD("a call two seconds after an overload, median time", Bound.AT_MOST, 1.1, "× before"),
    ELECTIONS_LED("1,000 elections, those with a leader", Bound.AT_LEAST, 1, "× client-go"),
    ELECTIONS_KEPT("1,000 elections, those that keep their first term", Bound.AT_LEAST, 1, "× all");

    private enum Bound {
        AT_MOST,
        AT_LEAST
    }

    private final String figure;
    private final Bound bound;
    private final double limit;
    private final String unit;

    Target(String figure, Bound bound, double limit, String unit) {
        this.figure = figure;
        this.bound = bound;
        this.limit = limit;
        this.unit = unit;
    }

    /** Compares a figure in the unit of this target with it. */
    Verdict judge(double measured) {
        return new Verdict(
                figure,
                (bound == Bound.AT_MOST ? "≤ " : "≥ ")
                        + BigDecimal.valueOf(limit).stripTrailingZeros().toPlainString() + " " + unit,
                String.format(Locale.ROOT, "%.2f %s", measured, unit),
                bound == Bound.AT_MOST ? measured <= limit : measured >= limit);
    }
}
