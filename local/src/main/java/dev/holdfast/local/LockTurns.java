package dev.holdfast.local;

import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.local.LiveTable.TableRow;
import dev.holdfast.local.ShownLock.ShownTurn;
import dev.holdfast.local.SidecarApi.LockAnswer;
import dev.holdfast.local.TurnLog.SeenTurn;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** The term history of a lock of any mode. Each shard is a separate lock, so it has its own {@link TurnLog}. */
final class LockTurns {
    private final DistributedLockSpec spec;
    private final List<TurnLog> logs;

    LockTurns(DistributedLockSpec spec) {
        this.spec = spec;
        this.logs = Stream.generate(() -> new TurnLog(spec.leaseDuration()))
                .limit(Objects.requireNonNullElse(spec.shards(), 1))
                .toList();
    }

    /**
     * Updates the history from one poll.
     *
     * @param rows each pod's response for this lock
     */
    void saw(List<TableRow> rows, Instant now) {
        if (spec.shards() == null) {
            logs.getFirst().saw(rows, now);
            return;
        }
        for (int i = 0; i < logs.size(); i++) {
            int shard = i;
            logs.get(shard).saw(rows.stream().map(row -> about(shard, row)).toList(), now);
        }
    }

    private static TableRow about(int shard, TableRow row) {
        var answer = row.state();
        if (answer == null) {
            return row;
        }
        var own = answer.shards().stream().filter(each -> each.shard() == shard).findAny();
        return new TableRow(
                row.pod(),
                row.lock(),
                new LockAnswer(
                        row.lock(),
                        answer.state(),
                        own.isPresent(),
                        own.map(SidecarApi.ListedShard::fencingToken).orElse(null),
                        answer.validFor(),
                        null,
                        answer.nodesReachable(),
                        shard,
                        own.filter(SidecarApi.ListedShard::leaving).isPresent()));
    }

    /** Returns the most recent terms of all shards, newest last. */
    List<SeenTurn> turns() {
        return logs.stream()
                .flatMap(log -> log.turns().stream())
                .sorted(Comparator.comparing(SeenTurn::since))
                .toList();
    }

    /** Returns the terms, each with the time for which its slot had no holder before it began. */
    List<ShownTurn> withGaps() {
        var ends = new HashMap<Integer, Instant>();
        var shown = new ArrayList<ShownTurn>();
        for (var turn : turns()) {
            int slot = Objects.requireNonNullElse(turn.slot(), 0);
            var end = ends.remove(slot);
            shown.add(new ShownTurn(
                    turn,
                    end == null
                            ? null
                            : Long.valueOf(Math.max(
                                    0, Duration.between(end, turn.since()).toSeconds()))));
            if (turn.until() != null) {
                ends.put(slot, turn.until());
            }
        }
        return shown;
    }

    Optional<Instant> lastRelease() {
        return turns().stream().map(SeenTurn::until).filter(Objects::nonNull).max(Comparator.naturalOrder());
    }

    /** Returns the current terms. For a sharded lock, they are sorted by shard number. */
    List<SeenTurn> holders() {
        return logs.stream().flatMap(log -> log.holders().stream()).toList();
    }

    long transitions() {
        return logs.stream().mapToLong(TurnLog::transitions).sum();
    }
}
