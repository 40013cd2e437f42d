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
 * Records which pods held one lock, from the answers of its sidecars, as the operator does in a cluster. It misses a turn
 * that begins and ends between two answers.
 */
final class TurnLog {
    private static final int KEPT = 20;

    private final List<Entry> entries = new ArrayList<>();
    private final Duration lease;
    private long transitions;

    /** @param lease for how long a pod that stops answering may keep its turn */
    TurnLog(Duration lease) {
        this.lease = lease;
    }

    /** The words of {@code status.history} that can occur without Kubernetes. */
    enum Ending {
        Released,
        HandedOver,
        LostQuorum,
        Vanished
    }

    /** An entry of {@code status.history}. */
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
                // This also opens a turn again that had ended only because its pod answered too slowly.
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

    /** @param rows the answer of each pod about this lock */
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

    /** The last turns, newest last. */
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
