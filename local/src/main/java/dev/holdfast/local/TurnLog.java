package dev.holdfast.local;

import static java.util.Objects.requireNonNull;

import dev.holdfast.local.LiveTable.TableRow;
import dev.holdfast.local.SidecarApi.LockAnswer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The history of one lock's terms, derived from polling its sidecars, like the one that the operator keeps in a
 * cluster. A term that begins and ends between two polls is missed.
 */
final class TurnLog {
    private static final int KEPT = 20;

    private final List<Entry> entries = new ArrayList<>();
    private final Duration lease;
    private long transitions;

    /**
     * Creates an empty history.
     *
     * @param lease the lease duration, for which a pod that stops responding still counts as the holder
     */
    TurnLog(Duration lease) {
        this.lease = lease;
    }

    /**
     * The reasons why a term ends, named as in {@code status.history}. Only those that can occur without Kubernetes are
     * listed.
     */
    enum Ending {
        Released,
        HandedOver,
        LostQuorum,
        Vanished
    }

    /**
     * One term of a pod, in the JSON format of an entry of {@code status.history}.
     *
     * @param slot the slot or shard number, or null if the lock has a single holder
     * @param until when the term ended, or null while it lasts
     * @param ended why the term ended, or null while it lasts
     */
    record SeenTurn(
            String pod,
            @Nullable Integer slot,
            long fencingToken,
            Instant since,
            @Nullable Instant until,
            @Nullable Ending ended) {}

    private final class Entry {
        private final String pod;
        private final @Nullable Integer slot;
        private final long token;
        private final Instant since;
        private Instant lastSeen;
        private Instant promisedUntil;
        private Ending endsAs = Ending.Released;
        private @Nullable Instant until;

        private Entry(String pod, LockAnswer answer, Instant now) {
            this.pod = pod;
            this.slot = answer.slot();
            this.token = requireNonNull(answer.fencingToken());
            this.since = now;
            this.lastSeen = now;
            this.promisedUntil = now;
        }

        private void follow(@Nullable LockAnswer answer, boolean superseded, Instant now) {
            if (answer != null && !superseded && Objects.equals(answer.fencingToken(), token)) {
                // This also reopens a term that was closed only because its pod responded too slowly.
                lastSeen = now;
                promisedUntil = now.plus(lease);
                endsAs = answer.handingOver() ? Ending.HandedOver : Ending.Released;
                until = null;
            } else if (until == null && answer == null) {
                endsAs = Ending.Vanished;
                until = superseded || now.isAfter(promisedUntil) ? lastSeen : null;
            } else if (until == null && answer != null) {
                boolean vanished = endsAs == Ending.Vanished;
                until = vanished ? lastSeen : now;
                endsAs = !vanished && answer.lacksQuorum() ? Ending.LostQuorum : endsAs;
            }
        }
    }

    /**
     * Updates the history from one poll.
     *
     * @param rows each pod's response for this lock
     */
    void saw(List<TableRow> rows, Instant now) {
        for (var row : rows) {
            var answer = row.state();
            if (answer != null && answer.fencingToken() != null && isNewest(answer.slot(), answer.fencingToken())) {
                entries.add(new Entry(row.pod(), answer, now));
                transitions++;
            }
        }
        for (var row : rows) {
            for (var entry : entries) {
                if (entry.pod.equals(row.pod())) {
                    entry.follow(row.state(), !isNewest(entry.slot, entry.token + 1), now);
                }
            }
        }
        for (var oldest = entries.iterator(); entries.size() > KEPT && oldest.hasNext(); ) {
            if (oldest.next().until != null) {
                oldest.remove();
            }
        }
    }

    private boolean isNewest(@Nullable Integer slot, long token) {
        return entries.stream().noneMatch(entry -> Objects.equals(entry.slot, slot) && entry.token >= token);
    }

    /** Returns the most recent terms, newest last. */
    List<SeenTurn> turns() {
        return entries.stream()
                .map(entry -> new SeenTurn(
                        entry.pod,
                        entry.slot,
                        entry.token,
                        entry.since,
                        entry.until,
                        entry.until == null ? null : entry.endsAs))
                .toList();
    }

    List<SeenTurn> holders() {
        return turns().stream().filter(turn -> turn.until() == null).toList();
    }

    long transitions() {
        return transitions;
    }
}
