package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The flags of a pod's condition that report a hand-over which waits for a worker. */
final class HandOverFlags {

    /** How long a hand-over must have lasted for each flag. An ordinary one is over sooner, and so costs no patch. */
    private static final Map<Flag, Duration> DELAYS =
            Map.of(Flag.AWAITING_WORK, Duration.ofSeconds(2), Flag.OVERDUE, Duration.ofMinutes(1));

    private HandOverFlags() {}

    /** The flags of a lock with these elections, of which a Shards lock has one for each shard. */
    static Set<Flag> of(List<InternalElection> elections) {
        Set<Flag> flags = EnumSet.noneOf(Flag.class);
        elections.stream()
                .flatMap(election -> election.term().stream())
                .filter(term -> !term.worker().isEmpty())
                .forEach(term -> DELAYS.forEach((flag, delay) -> {
                    if (term.handOverDuration().compareTo(delay) >= 0) {
                        flags.add(flag);
                    }
                }));
        return flags;
    }

    /** Calls {@code onFlagDue} whenever a hand-over of this election has lasted long enough for another flag. */
    static void observe(InternalElection election, Environment environment, Runnable onFlagDue) {
        election.observe(event -> {
            if (event instanceof ElectionEvent.HandingOver) {
                DELAYS.values()
                        .forEach(delay -> environment.after(delay.toNanos(), () -> {
                            if (!of(List.of(election)).isEmpty()) {
                                onFlagDue.run();
                            }
                        }));
            }
        });
    }
}
