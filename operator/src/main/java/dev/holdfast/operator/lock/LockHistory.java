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
 * Folds the present holders of a lock into its history. The status is the only memory, so each replica of the operator
 * goes on where another stopped. The same holders and pods give the same history again, so a steady lock causes no write.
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
     * The history for the next status.
     *
     * @param known the holders in the status that has the history {@code before}
     * @param holders the present holders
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
     * The holders whose lease no earlier status has shown. A sidecar that resumes a lease reports a new time, but the same
     * token. See {@link #next} for the parameters.
     */
    static List<Holder> acquisitions(List<Turn> before, List<Holder> known, List<Holder> holders) {
        return holders.stream()
                .filter(now -> known.stream().noneMatch(old -> isOf(now, running(old, ""))))
                .filter(now -> !isRecorded(now, before))
                .toList();
    }

    /** The token 0 stands for an unknown one. */
    private static boolean isRecorded(Holder holder, List<Turn> turns) {
        return holder.fencingToken() != 0 && turns.stream().anyMatch(turn -> isOf(holder, turn));
    }

    private void begin(List<Holder> holders) {
        int slots = ends.isSharded() ? LockFile.MOST_SHARDS : DistributedLockSpec.MOST_HOLDERS;
        holders.stream()
                // A pod can report any slot.
                .filter(holder -> slot(holder.slot()) < slots)
                .sorted(Comparator.comparing(holder -> ends.time(holder.since())))
                .forEach(this::begin);
    }

    private void begin(Holder holder) {
        int last = lastIn(slot(holder.slot()));
        if (last >= 0 && isOf(holder, turns.get(last))) {
            // The turn goes on. It may have seemed to end, until a restarted sidecar resumed the lease.
            turns.set(last, running(holder, turns.get(last).since()));
            return;
        }
        if (isRecorded(holder, turns)) {
            return; // An earlier holder's condition is outdated, and shows since its successor is gone.
        }
        Instant since = ends.time(holder.since());
        if (last >= 0) {
            Turn previous = turns.get(last);
            if (previous.ended() == null) {
                previous = ends.end(previous, holderOf(previous), Optional.of(since));
                turns.set(last, previous);
            }
            // The clocks of two machines differ, but the turns of a slot never overlap.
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
     * Removes the turns that ended first. One that began long ago may be the one that has just ended. A turn stays while it is the
     * record against its pod's claim; no turn runs in its slot then.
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
