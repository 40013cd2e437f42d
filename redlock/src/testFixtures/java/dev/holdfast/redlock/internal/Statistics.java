package dev.holdfast.redlock.internal;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** Counts the events of simulations. */
public final class Statistics {

    public enum Count {
        HOLDS("leases acquired"),
        RELEASES("released"),
        HANDOVERS("released to a successor"),
        RELEASED_AND_KEPT("released and kept for a while"),
        HANDOVERS_AWAITING_VALIDITY("hand-overs that waited for a promise"),
        VANISHED("applications that vanished"),
        WATCHES("waits for a vanished holder"),
        TAKEOVERS("records taken over"),
        LEASES_LOST("leases lost"),
        OVERDUE("leases ended by maxHold"),
        LOCK_DELAY_WAITS("waits for lockDelay"),
        REFUSALS("attempts refused"),
        COMMITS("commits (second round trip)"),
        JOINS("nodes acquired by a renewal"),
        SHARED_RENEWALS("renewals that joined another round"),
        SHARED_POLLS("polls that joined another round"),
        EXPIRED("entries expired"),
        CRASHES("client crashes"),
        RESUMED("leases resumed after a crash"),
        RESUMED_HANDOVERS("hand-overs that went on after a crash"),
        SAVED_LEASES_EXPIRED("saved leases that had lapsed"),
        PAUSES("client pauses"),
        CUTS("network cuts"),
        NODE_PAUSES("node pauses"),
        STALLS("stalls of all nodes"),
        AFTER_STALL("requests that waited in a closed socket"),
        RESTARTS("node restarts with data"),
        DATA_LOSSES("losses of memory"),
        EXTENSIONS("votes extended in a quarantine"),
        RULE_A("votes regained by rule a"),
        RULE_B("votes regained by rule b"),
        RULE_C("votes regained by rule c"),
        EARLY_ADMISSIONS("quarantines that the operator ended early"),
        MOVES("names of external nodes that moved"),
        FAILOVERS("external nodes that failed over and back"),
        EXPELLED("replaced servers that were expelled"),
        OUTAGES("clusters that were cut off or lost"),
        CLUSTER_LISTS("changes of the clusters in a running process"),
        LATE_SCENARIOS("scenes of clusters that began after the set had started"),
        LATE_REQUESTS("requests executed late or twice"),
        CLOCK_FAULTS("clock faults"),
        EVENTS("events");

        /** Only schedules of two clusters have these. */
        static final Set<Count> MULTI_CLUSTER_COUNTS = Set.of(OUTAGES, CLUSTER_LISTS, LATE_SCENARIOS);

        public final String text;

        Count(String text) {
            this.text = text;
        }
    }

    private final Map<Count, Counter> counters = new EnumMap<>(Count.class);

    Statistics() {
        for (Count count : Count.values()) {
            counters.put(count, new Counter());
        }
    }

    private static final class Counter {
        private long value;
    }

    private Counter counter(Count count) {
        return Objects.requireNonNull(counters.get(count));
    }

    void add(Count count) {
        counter(count).value++;
    }

    public long get(Count count) {
        return counter(count).value;
    }

    void add(Statistics other) {
        counters.forEach((count, counter) -> counter.value += other.get(count));
    }
}
