package dev.holdfast.local;

import static java.util.Objects.requireNonNull;

import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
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
final class TermLog {
    private static final int MAX_HISTORY_ENTRIES = 20;

    private final List<TrackedTerm> recentTerms = new ArrayList<>();
    private final Duration leaseDuration;
    private long totalTermCount;

    /**
     * Creates an empty history.
     *
     * @param leaseDuration how long a pod that stops responding still counts as the holder
     */
    TermLog(Duration leaseDuration) {
        this.leaseDuration = leaseDuration;
    }

    /**
     * The reasons why a term ends, named as in {@code status.history}. Only those that can occur without Kubernetes are
     * listed.
     */
    enum TermEndReason {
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
    record ObservedTerm(
            String pod,
            @Nullable Integer slot,
            long fencingToken,
            Instant since,
            @Nullable Instant until,
            @Nullable TermEndReason ended) {}

    private final class TrackedTerm {
        private final String pod;
        private final @Nullable Integer slot;
        private final long token;
        private final Instant startedAt;
        private Instant lastSeenAt;
        private Instant leaseExpiresAt;
        private TermEndReason endReason = TermEndReason.Released;
        private @Nullable Instant endedAt;

        private TrackedTerm(String pod, LockStateResponse response, Instant now) {
            this.pod = pod;
            this.slot = response.slot();
            this.token = requireNonNull(response.fencingToken());
            this.startedAt = now;
            this.lastSeenAt = now;
            this.leaseExpiresAt = now;
        }

        private void updateFromResponse(@Nullable LockStateResponse response, boolean hasNewerHolder, Instant now) {
            if (response != null && !hasNewerHolder && Objects.equals(response.fencingToken(), token)) {
                // The pod still holds the lock. If the term was marked as ended because the pod did not respond in
                // time, this undoes that.
                lastSeenAt = now;
                leaseExpiresAt = now.plus(leaseDuration);
                endReason = response.handingOver() ? TermEndReason.HandedOver : TermEndReason.Released;
                endedAt = null;
            } else if (endedAt == null && response == null) {
                endReason = TermEndReason.Vanished;
                endedAt = hasNewerHolder || now.isAfter(leaseExpiresAt) ? lastSeenAt : null;
            } else if (endedAt == null && response != null) {
                boolean vanished = endReason == TermEndReason.Vanished;
                endedAt = vanished ? lastSeenAt : now;
                endReason = !vanished && response.lacksQuorum() ? TermEndReason.LostQuorum : endReason;
            }
        }
    }

    /**
     * Updates the history from one poll.
     *
     * @param rows each pod's response for this lock
     */
    void updateFromPoll(List<PodLockState> rows, Instant now) {
        for (var row : rows) {
            var response = row.response();
            if (response != null
                    && response.fencingToken() != null
                    && isNewerThanKnownTokens(response.slot(), response.fencingToken())) {
                recentTerms.add(new TrackedTerm(row.pod(), response, now));
                totalTermCount++;
            }
        }
        for (var row : rows) {
            for (var trackedTerm : recentTerms) {
                if (trackedTerm.pod.equals(row.pod())) {
                    trackedTerm.updateFromResponse(
                            row.response(), !isNewerThanKnownTokens(trackedTerm.slot, trackedTerm.token + 1), now);
                }
            }
        }
        for (var oldest = recentTerms.iterator(); recentTerms.size() > MAX_HISTORY_ENTRIES && oldest.hasNext(); ) {
            if (oldest.next().endedAt != null) {
                oldest.remove();
            }
        }
    }

    private boolean isNewerThanKnownTokens(@Nullable Integer slot, long token) {
        return recentTerms.stream()
                .noneMatch(trackedTerm -> Objects.equals(trackedTerm.slot, slot) && trackedTerm.token >= token);
    }

    /** Returns the most recent terms, newest last. */
    List<ObservedTerm> terms() {
        return recentTerms.stream()
                .map(trackedTerm -> new ObservedTerm(
                        trackedTerm.pod,
                        trackedTerm.slot,
                        trackedTerm.token,
                        trackedTerm.startedAt,
                        trackedTerm.endedAt,
                        trackedTerm.endedAt == null ? null : trackedTerm.endReason))
                .toList();
    }

    List<ObservedTerm> currentTerms() {
        return terms().stream().filter(turn -> turn.until() == null).toList();
    }

    long totalTermCount() {
        return totalTermCount;
    }
}
