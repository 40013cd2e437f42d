package dev.holdfast.operator.lock.status;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.handover.HandoverCause;
import dev.holdfast.operator.lock.handover.Succession;
import dev.holdfast.operator.lock.migration.ShardResize;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.lock.pods.ShardClaims;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Determines when and why a term ended, for the lock's history. It reports only what the former holder's pod shows. */
public record TermEndReasons(DistributedLockSpec spec, LockHolders pods, Instant now) {

    /**
     * How long after the end of a term the pod's state is still trusted to explain it. Later, that state may belong to
     * a later term, and the pod's deletion may have another cause.
     */
    private static final Duration MAX_AGE_TO_INFER_END_REASON = Duration.ofMinutes(1);

    /** The tolerance for comparing times, because the timestamps of conditions have whole seconds. */
    private static final Duration TIMESTAMP_TOLERANCE = Duration.ofSeconds(1);

    /**
     * How soon after a shard's term has ended the operator must see the pod's report without that shard, for the end to
     * count as a graceful release. The operator has to time this itself, because a pod that keeps other shards reports
     * no release time.
     */
    private static final Duration MAX_REPORT_DELAY_FOR_GRACEFUL_SHARD_RELEASE = Duration.ofSeconds(5);

    private static final EndReason NO_RELEASE_REPORTED = new EndReason("Vanished", "it reported no release");
    private static final EndReason SIDECAR_CRASHED = new EndReason("Vanished", "its sidecar ended without a release");

    private static final EndReason OBSERVED_TOO_LATE =
            new EndReason("Unknown", "the operator saw the end late; later terms may be missing");
    private static final EndReason SHARD_RELEASED = new EndReason("Released", "the pod kept other shards");

    /**
     * The reason for a term whose end Redis showed but the pod never reported. Later leaders of the operator look for
     * this exact message in the history, so that they do not accept the pod's stale report again.
     */
    private static final EndReason CONTRADICTED_BY_REDIS =
            new EndReason("Unknown", "Redis showed the end, which the pod did not report");

    private record EndReason(String reason, @Nullable String message) {

        TermRecord applyTo(TermRecord term, Instant until) {
            return new TermRecord(
                    term.pod(), term.slot(), term.fencingToken(), term.since(), until.toString(), reason, message);
        }
    }

    boolean isSharded() {
        return spec.mode() == DistributedLockSpec.Mode.Shards;
    }

    /** Whether the lock's history says that Redis has shown the end of this lease. */
    public static boolean historyShowsLeaseEndedOnRedis(DistributedLock lock, HeldLease heldLease) {
        return Stream.ofNullable(lock.getStatus())
                .flatMap(status -> Stream.ofNullable(status.history()))
                .flatMap(List::stream)
                .anyMatch(term -> Objects.equals(CONTRADICTED_BY_REDIS.message, term.message())
                        && isLeaseOfTerm(heldLease, term));
    }

    /** Whether Redis has shown the end of a term that its pod still reports. */
    boolean isContradictedByRedis(TermRecord term) {
        return pods.contradictedLeases().stream().anyMatch(heldLease -> isLeaseOfTerm(heldLease, term));
    }

    private static boolean isLeaseOfTerm(HeldLease heldLease, TermRecord term) {
        return heldLease.token() == term.fencingToken()
                && heldLease.slot() == LockHistory.slotOrZero(term.slot())
                && heldLease.pod().getMetadata().getName().equals(term.pod());
    }

    /**
     * Returns the term with its end time and reason filled in.
     *
     * @param holder the term's holder in the previous status
     * @param nextTermStart when the next term of the slot began
     */
    TermRecord endTerm(TermRecord term, Optional<Holder> holder, Optional<Instant> nextTermStart) {
        Optional<Pod> pod = pods.pod(term.pod())
                .filter(it -> holder.isEmpty()
                        || Objects.equals(holder.get().uid(), it.getMetadata().getUid()));
        Instant since = parseTimeOrNow(term.since());
        Instant noticed = pod.flatMap(this::notHeldConditionSetBySidecar)
                .map(report -> parseTimeOrNow(report.getLastTransitionTime()))
                .orElseGet(() -> parseTimeOrNow(null));
        Instant end = nextTermStart.filter(noticed::isAfter).orElse(noticed);
        Instant until = end.isBefore(since) ? since : end;
        if (holder.filter(it -> it.uid() == null).isPresent()) {
            return new EndReason("Unknown", "the lock's history in that cluster says why").applyTo(term, until);
        }
        if (isContradictedByRedis(term)
                || pod.filter(pods::isMarkedAsNotHoldingAfterRedisCheck).isPresent()) {
            return CONTRADICTED_BY_REDIS.applyTo(term, until);
        }
        Optional<EndReason> requested = pod.flatMap(it -> reasonFromHandoverRequest(it, term));
        if (until.plus(MAX_AGE_TO_INFER_END_REASON).isBefore(now)) {
            return requested.orElse(OBSERVED_TOO_LATE).applyTo(term, until);
        }
        if (isSharded() && isPausingShards(pod)) {
            return new EndReason("Suspended", null).applyTo(term, until);
        }
        if (pod.isEmpty() || (requested.isEmpty() && pod.get().getMetadata().getDeletionTimestamp() != null)) {
            return new EndReason("PodDeleted", null).applyTo(term, until);
        }
        // Look for a sidecar crash only since the acquisition time that the pod last reported, which may be later than
        // the term's start. A restarted sidecar may have resumed the lease, and that restart did not end the term.
        String reported = holder.map(Holder::since).orElse(term.since());
        return inferEndReasonFromPodStatus(pod.get(), term, reported, until).applyTo(term, until);
    }

    /**
     * Whether the lock is paused, by its spec or for a new number of shards. Sidecars then release their shards without a
     * hand-over request. The pod's report covers a pause that is already over.
     */
    private boolean isPausingShards(Optional<Pod> owner) {
        return spec.suspends()
                || ShardResize.of(Objects.requireNonNullElse(spec.shards(), 0), pods)
                        .requiresPause()
                || owner.filter(pods::isSuspended).isPresent();
    }

    /**
     * Replaces a term's end reason {@code Vanished} if the former holder has meanwhile reported that it released the
     * lock. A term is wrongly recorded as {@code Vanished} when the successor's report arrives before the former
     * holder's. A pod that really vanished either reports nothing, or reports a release time after the end of the term.
     */
    TermRecord correctEndReasonIfPodReportedRelease(TermRecord term) {
        if (!Objects.equals(NO_RELEASE_REPORTED.message, term.message())) {
            return term;
        }
        Instant until = parseTimeOrNow(term.until());
        if (!now.isAfter(until.plus(MAX_REPORT_DELAY_FOR_GRACEFUL_SHARD_RELEASE))
                && pods.pod(term.pod())
                        .filter(pod -> ownsOtherShardsButNotThisOne(pod, term))
                        .isPresent()) {
            return SHARD_RELEASED.applyTo(term, until);
        }
        return pods.pod(term.pod())
                .filter(pod -> notHeldConditionSetBySidecar(pod)
                        .map(report -> parseTimeOrNow(report.getLastTransitionTime()))
                        .filter(at -> !at.isBefore(parseTimeOrNow(term.since()))
                                && !at.isAfter(until.plus(TIMESTAMP_TOLERANCE)))
                        .isPresent())
                .map(pod -> inferEndReasonFromPodStatus(pod, term, term.since(), until)
                        .applyTo(term, until))
                .orElse(term);
    }

    private EndReason inferEndReasonFromPodStatus(Pod pod, TermRecord term, String reportedSince, Instant until) {
        if (ownsOtherShardsButNotThisOne(pod, term)) {
            // The pod has lost this shard but owns others. That counts as a graceful release only if the operator sees
            // it within a few seconds of the term's end. If it sees it later, the pod may have crashed and acquired the
            // other shards afterwards. The reason is then a crash if the sidecar has exited since the lease's last
            // renewal, and otherwise unknown.
            String lastRenewal =
                    until.minus(spec.leaseDuration()).minus(TIMESTAMP_TOLERANCE).toString();
            return !now.isAfter(until.plus(MAX_REPORT_DELAY_FOR_GRACEFUL_SHARD_RELEASE))
                    ? SHARD_RELEASED
                    : PodStates.hasSidecarExitedSince(lastRenewal, pod) ? SIDECAR_CRASHED : OBSERVED_TOO_LATE;
        }
        Optional<PodCondition> report = notHeldConditionSetBySidecar(pod);
        Cause cause = report.flatMap(
                        it -> ConditionMessage.parse(it.getMessage()).cause(it.getReason()))
                .orElse(null);
        // A pod that releases the lock reports that at once. A pod that was frozen or down reports only when it
        // recovers, after its successor's term has begun.
        boolean isReported = report.filter(
                        it -> !parseTimeOrNow(it.getLastTransitionTime()).isAfter(until.plus(TIMESTAMP_TOLERANCE)))
                .isPresent();
        if (cause == Cause.STOPPING && isReported) {
            return reasonFromHandoverRequest(pod, term)
                    .orElse(new EndReason("Released", "its pod or its sidecar ended"));
        }
        if (PodStates.isTerminated(pod)
                || PodStates.hasSidecarExitedSince(reportedSince, pod)
                || cause == Cause.STARTING) {
            return SIDECAR_CRASHED;
        }
        if (cause == Cause.NO_QUORUM) {
            return new EndReason("LostQuorum", "too few Redis nodes renewed the lock");
        }
        return reasonFromHandoverRequest(pod, term)
                .orElseGet(
                        () -> isReported ? reasonWithoutHandoverRequest(pod, term, cause, until) : NO_RELEASE_REPORTED);
    }

    /**
     * Determines why a term ended when the sidecar reported its end without a hand-over request. An unknown cause
     * yields a plain "Released".
     */
    private EndReason reasonWithoutHandoverRequest(Pod pod, TermRecord term, @Nullable Cause cause, Instant until) {
        Duration maxHold = spec.maxHold();
        if (cause == Cause.UNHEALTHY) {
            return new EndReason("Unhealthy", "its application was not healthy or did not run");
        }
        if (cause == Cause.LACKS_EARLIER_LOCK) {
            return new EndReason(
                    "Released", "the pod no longer held an earlier lock of its list in holdfast.dev/locks");
        }
        if (!isSharded() && LockHistory.slotOrZero(term.slot()) >= spec.holders()) {
            return new EndReason("Released", "the lock has fewer holders now");
        }
        if (maxHold != null && !parseTimeOrNow(term.since()).plus(maxHold).isAfter(until.plus(TIMESTAMP_TOLERANCE))) {
            return new EndReason("Released", "maxHold was over");
        }
        if (Succession.wouldYieldBecauseAppNeverRequestedLock(spec, pods).test(pod)) {
            return new EndReason("HandedOver", "its application had never asked for the lock");
        }
        return new EndReason("Released", null);
    }

    private Optional<EndReason> reasonFromHandoverRequest(Pod pod, TermRecord term) {
        String cause = HandoverCause.recordedCause(pods.lockName(), pod, term.fencingToken())
                .map(HandoverCause::historyMessage)
                .orElse("on request");
        return HandoverCause.lastResignRequest(pods.lockName(), pod)
                .filter(request -> request.token() == term.fencingToken())
                .map(request -> request.successor().equals(PodContract.SUSPENDING_SUCCESSOR)
                        ? new EndReason("Suspended", null)
                        : new EndReason("HandedOver", cause));
    }

    private boolean ownsOtherShardsButNotThisOne(Pod pod, TermRecord term) {
        return ShardClaims.shardReport(pods.lockName(), pod)
                .filter(report -> report.shards().stream()
                        .noneMatch(owned -> owned.shard() == LockHistory.slotOrZero(term.slot())
                                && owned.token() == term.fencingToken()))
                .isPresent();
    }

    /** The pod's condition for this lock, if its own sidecar, and not the operator, has set it to false. */
    private Optional<PodCondition> notHeldConditionSetBySidecar(Pod pod) {
        return PodReports.lockConditionOf(pods.lockName(), pod)
                .filter(condition -> condition.getStatus().equals("False")
                        && !ConditionReasons.SUPERSEDED.equals(condition.getReason()));
    }

    /** Parses a timestamp and truncates it to seconds. Uses the current time if it is absent or malformed. */
    Instant parseTimeOrNow(@Nullable String text) {
        try {
            return (text == null ? now : Instant.parse(text)).truncatedTo(ChronoUnit.SECONDS);
        } catch (DateTimeException _) {
            return parseTimeOrNow(null);
        }
    }
}
