package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.Row.Verdict;
import java.math.BigDecimal;
import java.util.Locale;

/** All figures that Holdfast aims at, in the order of the report. */
enum Target {
    ONE_CALLER("one caller, p50", Bound.AT_MOST, 1.2, "× node-redlock"),
    MANY_CALLERS("64 callers, pairs/s", Bound.AT_LEAST, 3, "× node-redlock"),
    ONE_CALLER_BY_HTTP("one caller by HTTP, p50", Bound.AT_MOST, 0.5, "ms"),
    MANY_CALLERS_BY_HTTP("64 callers by HTTP, pairs/s", Bound.AT_LEAST, 1, "× node-redlock"),
    ONE_CALLER_WHEN_BUSY("busy machine, one caller, p50", Bound.AT_MOST, 1.2, "× node-redlock"),
    MANY_CALLERS_WHEN_BUSY("busy machine, 64 callers, pairs/s", Bound.AT_LEAST, 3, "× node-redlock"),
    MANY_CALLERS_BY_HTTP_WHEN_BUSY("busy machine, 64 callers by HTTP, pairs/s", Bound.AT_LEAST, 1, "× node-redlock"),
    CLIENT_OVERHEAD("time of a pair with a client, the highest ratio", Bound.AT_MOST, 1.25, "× bare HTTP calls"),
    HANDOVER_P50("hand-over, p50", Bound.AT_MOST, 1, "ms"),
    HANDOVER_P99("hand-over, p99", Bound.AT_MOST, 5, "ms"),
    TAKE_OVER("take-over after kill -9, the slowest, minus the lease", Bound.AT_MOST, 100, "ms"),
    APPLICATION_DIES("hand-over after kill -9 of the application, the slowest", Bound.AT_MOST, 50, "ms"),
    WAITING_PODS("100 pods that wait for one key, time", Bound.AT_MOST, 12, "× 10 pods"),
    STANDBYS("5,000 locks with a standby each, CPU of a node", Bound.AT_MOST, 1.5, "× without standbys"),
    RENEWALS("5,000 locks without standbys, CPU of a node", Bound.AT_MOST, 2, "× Redisson"),
    MEMORY("sidecar, RSS", Bound.AT_MOST, 70, "MB"),
    FIRST_ANSWER("sidecar, first answer", Bound.AT_MOST, 0.5, "s"),
    IDLE_LOAD("sidecar, idle", Bound.AT_MOST, 0.5, "% of a core");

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
