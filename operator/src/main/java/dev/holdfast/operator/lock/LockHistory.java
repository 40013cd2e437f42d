package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.Turn;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Merges the current holders of a lock into its history of terms. The status is the only state, so any replica of the
 * operator can continue where another stopped. The merge is idempotent, so an unchanged lock causes no write.
 */
final class LockHistory {

    private final List<Turn> turns;
    private final List<Holder> known;
    private final TurnEnds ends;

    private LockHistory(List<Turn> before, List<Holder> known, TurnEnds ends) {
        this.turns = new ArrayList<>(before);
        this.known = known;
        this.ends = ends;
    }

    /**
     * Computes the history for the next status.
     *
     * @param before the history in the previous status
     * @param known the holders in the previous status
     * @param holders the current holders
     */
    static List<Turn> next(List<Turn> before, List<Holder> known, List<Holder> holders, TurnEnds ends) {
        LockHistory history = new LockHistory(before, known, ends);
        if (before.isEmpty()) {
            history.begin(known); // An older operator writes holders, but no history.
        }
        history.begin(holders);
        history.end(holders);
        history.shorten();
        return List.copyOf(history.turns);
    }

    /**
     * The holders whose lease no earlier status has shown. Leases are compared by token, because a sidecar that resumes
     * a lease reports a new time but the same token. See {@link #next} for the parameters.
     */
    static List<Holder> acquisitions(List<Turn> before, List<Holder> known, List<Holder> holders) {
        return holders.stream()
                .filter(now -> known.stream().noneMatch(old -> isOf(now, running(old, ""))))
                .filter(now -> !isRecorded(now, before))
                .toList();
    }

    /** Whether the history has a term for this holder's lease. The token 0 means unknown, and never matches. */
    private static boolean isRecorded(Holder holder, List<Turn> turns) {
        return holder.fencingToken() != 0 && turns.stream().anyMatch(turn -> isOf(holder, turn));
    }

    private void begin(List<Holder> holders) {
        int slots = ends.isSharded() ? LockFile.MOST_SHARDS : DistributedLockSpec.MOST_HOLDERS;
        holders.stream()
                // Skip out-of-range slots, because a pod can report any slot number.
                .filter(holder -> slot(holder.slot()) < slots)
                .sorted(Comparator.comparing(holder -> ends.time(holder.since())))
                .forEach(this::begin);
    }

    private void begin(Holder holder) {
        int last = lastIn(slot(holder.slot()));
        if (last >= 0 && isOf(holder, turns.get(last))) {
            // The term continues. It may have appeared to end before a restarted sidecar resumed the lease.
            turns.set(last, running(holder, turns.get(last).since()));
            return;
        }
        if (isRecorded(holder, turns)) {
            return; // The stale condition of a former holder, visible now that its successor is gone.
        }
        Instant since = ends.time(holder.since());
        if (last >= 0) {
            Turn previous = turns.get(last);
            if (previous.ended() == null) {
                previous = ends.end(previous, holderOf(previous), Optional.of(since));
                turns.set(last, previous);
            }
            // The terms of a slot must not overlap, even if the clocks of two Kubernetes nodes differ.
            Instant free = ends.time(previous.until());
            since = since.isBefore(free) ? free : since;
        }
        turns.add(running(holder, since.toString()));
    }

    private void end(List<Holder> holders) {
        turns.replaceAll(turn -> {
            if (turn.ended() != null) {
                return ends.correct(turn);
            }
            return holders.stream().anyMatch(holder -> isOf(holder, turn))
                    ? turn
                    : ends.end(turn, holderOf(turn), Optional.empty());
        });
    }

    /**
     * Trims the history by removing the terms that ended earliest. They are ordered by end time, because a term that
     * began long ago may have only just ended. A term that Redis contradicted is kept while its pod still claims it,
     * because it is the record that refutes the claim; its slot has no running term then.
     */
    private void shorten() {
        List<Turn> ended = turns.stream()
                .filter(turn -> turn.ended() != null && !ends.isContradicted(turn))
                .sorted(Comparator.comparing(turn -> ends.time(turn.until())))
                .toList();
        int kept = ends.isSharded() ? DistributedLockStatus.ENDED_SHARD_TURNS : DistributedLockStatus.ENDED_TURNS;
        int surplus = Math.min(turns.size() - DistributedLockStatus.TURNS, ended.size() - kept);
        ended.stream().limit(Math.max(0, surplus)).forEach(turns::remove);
    }

    private int lastIn(int slot) {
        int index = turns.size() - 1;
        while (index >= 0 && slot(turns.get(index).slot()) != slot) {
            index--;
        }
        return index;
    }

    private Optional<Holder> holderOf(Turn turn) {
        return known.stream().filter(holder -> isOf(holder, turn)).findAny();
    }

    private static Turn running(Holder holder, String since) {
        return new Turn(holder.pod(), holder.slot(), holder.fencingToken(), since, null, null, null);
    }

    private static boolean isOf(Holder holder, Turn turn) {
        return turn.pod().equals(holder.pod())
                && turn.fencingToken() == holder.fencingToken()
                && slot(turn.slot()) == slot(holder.slot());
    }

    static int slot(@Nullable Integer slot) {
        return Objects.requireNonNullElse(slot, 0);
    }
}
