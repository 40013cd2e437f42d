package dev.holdfast.local;

import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.TermLog.ObservedTerm;
import dev.holdfast.local.WebUiLock.WebUiTerm;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** The term history of a lock of any mode. Each shard is a separate lock, so it has its own {@link TermLog}. */
final class LockTermHistory {
    private final DistributedLockSpec spec;
    private final List<TermLog> termLogsByShard;

    LockTermHistory(DistributedLockSpec spec) {
        this.spec = spec;
        this.termLogsByShard = Stream.generate(() -> new TermLog(spec.leaseDuration()))
                .limit(Objects.requireNonNullElse(spec.shards(), 1))
                .toList();
    }

    /**
     * Updates the history from one poll.
     *
     * @param rows each pod's response for this lock
     */
    void updateFromPoll(List<PodLockState> rows, Instant now) {
        if (spec.shards() == null) {
            termLogsByShard.getFirst().updateFromPoll(rows, now);
            return;
        }
        for (int i = 0; i < termLogsByShard.size(); i++) {
            int shard = i;
            termLogsByShard
                    .get(shard)
                    .updateFromPoll(
                            rows.stream().map(row -> stateOfShard(shard, row)).toList(), now);
        }
    }

    private static PodLockState stateOfShard(int shard, PodLockState row) {
        var response = row.response();
        if (response == null) {
            return row;
        }
        var own =
                response.shards().stream().filter(each -> each.shard() == shard).findAny();
        return new PodLockState(
                row.pod(),
                row.lock(),
                new LockStateResponse(
                        row.lock(),
                        response.state(),
                        own.isPresent(),
                        own.map(SidecarApiClient.OwnedShard::fencingToken).orElse(null),
                        response.validFor(),
                        null,
                        response.nodesReachable(),
                        shard,
                        own.filter(SidecarApiClient.OwnedShard::isHandingOver).isPresent()));
    }

    /** Returns the most recent terms of all shards, newest last. */
    List<ObservedTerm> terms() {
        return termLogsByShard.stream()
                .flatMap(log -> log.terms().stream())
                .sorted(Comparator.comparing(ObservedTerm::since))
                .toList();
    }

    /** Returns the terms, each with the gap since the end of the previous term of the same slot or shard. */
    List<WebUiTerm> termsWithPrecedingGaps() {
        var ends = new HashMap<Integer, Instant>();
        var shown = new ArrayList<WebUiTerm>();
        for (var term : terms()) {
            int slot = Objects.requireNonNullElse(term.slot(), 0);
            var end = ends.remove(slot);
            shown.add(new WebUiTerm(
                    term,
                    end == null
                            ? null
                            : Long.valueOf(Math.max(
                                    0, Duration.between(end, term.since()).toSeconds()))));
            if (term.until() != null) {
                ends.put(slot, term.until());
            }
        }
        return shown;
    }

    Optional<Instant> lastTermEnd() {
        return terms().stream()
                .map(ObservedTerm::until)
                .filter(Objects::nonNull)
                .max(Comparator.naturalOrder());
    }

    /** Returns the current terms. For a sharded lock, they are sorted by shard number. */
    List<ObservedTerm> currentTerms() {
        return termLogsByShard.stream()
                .flatMap(log -> log.currentTerms().stream())
                .toList();
    }

    long totalTermCount() {
        return termLogsByShard.stream().mapToLong(TermLog::totalTermCount).sum();
    }
}
