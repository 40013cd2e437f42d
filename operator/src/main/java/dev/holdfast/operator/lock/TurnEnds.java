package dev.holdfast.operator.lock;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.Turn;
import dev.holdfast.operator.lock.handover.HandoverCause;
import dev.holdfast.operator.lock.handover.Succession;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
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
record TurnEnds(DistributedLockSpec spec, LockHolders pods, Instant now) {

    /**
     * How long after the end of a term the pod's state is still trusted to explain it. Later, that state may belong to
     * a later term, and the pod's deletion may have another cause.
     */
    private static final Duration LATE = Duration.ofMinutes(1);

    /** The tolerance for comparing times, because the timestamps of conditions have whole seconds. */
    private static final Duration ROUNDING = Duration.ofSeconds(1);

    /**
     * How soon after the end of a term the operator must see the pod's report for the shard to count as released. A pod
     * that keeps other shards reports no release time.
     */
    private static final Duration SHARD_REPORT = Duration.ofSeconds(5);

    private static final Ending SILENT = new Ending("Vanished", "it reported no release");
    private static final Ending CRASHED = new Ending("Vanished", "its sidecar ended without a release");

    private static final Ending UNSEEN =
            new Ending("Unknown", "the operator saw the end late; later terms may be missing");
    private static final Ending MOVED = new Ending("Released", "the pod kept other shards");

    /**
     * The end of a term that only Redis revealed. Later leaders of the operator match this message, so that they do not
     * accept the pod's stale claim again.
     */
    private static final Ending CONTRADICTED =
            new Ending("Unknown", "Redis showed the end, which the pod did not report");

    private record Ending(String word, @Nullable String message) {

        Turn of(Turn turn, Instant until) {
            return new Turn(
                    turn.pod(), turn.slot(), turn.fencingToken(), turn.since(), until.toString(), word, message);
        }
    }

    boolean isSharded() {
        return spec.mode() == DistributedLockSpec.Mode.Shards;
    }

    /** Whether the lock's history says that Redis has shown the end of this lease. */
    static boolean wasContradicted(DistributedLock lock, Hold hold) {
        return Stream.ofNullable(lock.getStatus())
                .flatMap(status -> Stream.ofNullable(status.history()))
                .flatMap(List::stream)
                .anyMatch(turn -> Objects.equals(CONTRADICTED.message, turn.message()) && isOf(hold, turn));
    }

    /** Whether Redis has shown the end of a term that its pod still reports. */
    boolean isContradicted(Turn turn) {
        return pods.contradicted().stream().anyMatch(hold -> isOf(hold, turn));
    }

    private static boolean isOf(Hold hold, Turn turn) {
        return hold.token() == turn.fencingToken()
                && hold.slot() == LockHistory.slot(turn.slot())
                && hold.pod().getMetadata().getName().equals(turn.pod());
    }

    /**
     * Returns the term with its end time and reason filled in.
     *
     * @param holder the term's holder in the previous status
     * @param next when the next term of the slot began
     */
    Turn end(Turn turn, Optional<Holder> holder, Optional<Instant> next) {
        Optional<Pod> pod = pods.pod(turn.pod())
                .filter(it -> holder.isEmpty()
                        || Objects.equals(holder.get().uid(), it.getMetadata().getUid()));
        Instant since = time(turn.since());
        Instant noticed = pod.flatMap(this::report)
                .map(report -> time(report.getLastTransitionTime()))
                .orElseGet(() -> time(null));
        Instant end = next.filter(noticed::isAfter).orElse(noticed);
        Instant until = end.isBefore(since) ? since : end;
        if (holder.filter(it -> it.uid() == null).isPresent()) {
            return new Ending("Unknown", "the lock's history in that cluster says why").of(turn, until);
        }
        if (isContradicted(turn) || pod.filter(pods::isWithdrawn).isPresent()) {
            return CONTRADICTED.of(turn, until);
        }
        Optional<Ending> requested = pod.flatMap(it -> requested(it, turn));
        if (until.plus(LATE).isBefore(now)) {
            return requested.orElse(UNSEEN).of(turn, until);
        }
        if (pod.isEmpty() || (requested.isEmpty() && pod.get().getMetadata().getDeletionTimestamp() != null)) {
            return new Ending("PodDeleted", null).of(turn, until);
        }
        // Prefer the reported time, because a sidecar that has resumed the lease started later than the term.
        String reported = holder.map(Holder::since).orElse(turn.since());
        return ending(pod.get(), turn, reported, until).of(turn, until);
    }

    /**
     * Revises the reason of a term that was recorded as vanished, if the pod's report of the release has arrived since.
     * A successor may report sooner than the pod that released the lock. A pod that really vanished reports a later
     * time, or nothing.
     */
    Turn correct(Turn turn) {
        if (!Objects.equals(SILENT.message, turn.message())) {
            return turn;
        }
        Instant until = time(turn.until());
        if (!now.isAfter(until.plus(SHARD_REPORT))
                && pods.pod(turn.pod())
                        .filter(pod -> keepsOnlyOtherShards(pod, turn))
                        .isPresent()) {
            return MOVED.of(turn, until);
        }
        return pods.pod(turn.pod())
                .filter(pod -> report(pod)
                        .map(report -> time(report.getLastTransitionTime()))
                        .filter(at -> !at.isBefore(time(turn.since())) && !at.isAfter(until.plus(ROUNDING)))
                        .isPresent())
                .map(pod -> ending(pod, turn, turn.since(), until).of(turn, until))
                .orElse(turn);
    }

    private Ending ending(Pod pod, Turn turn, String reportedSince, Instant until) {
        if (keepsOnlyOtherShards(pod, turn)) {
            // Owning other shards does not prove a graceful release, because the pod may have acquired them after a
            // crash.
            String lastRenewal =
                    until.minus(spec.leaseDuration()).minus(ROUNDING).toString();
            return !now.isAfter(until.plus(SHARD_REPORT))
                    ? MOVED
                    : LockHolders.hasSidecarEndedSince(lastRenewal, pod) ? CRASHED : UNSEEN;
        }
        Optional<PodCondition> report = report(pod);
        Cause cause = report.flatMap(
                        it -> ConditionMessage.parse(it.getMessage()).cause(it.getReason()))
                .orElse(null);
        // A pod that releases the lock reports that at once. A pod that was frozen or down reports only when it
        // recovers, after its successor's term has begun.
        boolean isReported = report.filter(
                        it -> !time(it.getLastTransitionTime()).isAfter(until.plus(ROUNDING)))
                .isPresent();
        if (cause == Cause.STOPPING && isReported) {
            return requested(pod, turn).orElse(new Ending("Released", "its pod or its sidecar ended"));
        }
        if (LockHolders.isOver(pod)
                || LockHolders.hasSidecarEndedSince(reportedSince, pod)
                || cause == Cause.STARTING) {
            return CRASHED;
        }
        if (cause == Cause.NO_QUORUM) {
            return new Ending("LostQuorum", "too few Redis nodes renewed the lock");
        }
        return requested(pod, turn).orElseGet(() -> isReported ? unrequested(pod, turn, cause, until) : SILENT);
    }

    /**
     * Determines why a term ended when the sidecar reported its end without a hand-over request. An unknown cause
     * yields a plain "Released".
     */
    private Ending unrequested(Pod pod, Turn turn, @Nullable Cause cause, Instant until) {
        Duration maxHold = spec.maxHold();
        if (cause == Cause.UNHEALTHY) {
            return new Ending("Unhealthy", "its application was not healthy or did not run");
        }
        if (cause == Cause.LACKS_EARLIER_LOCK) {
            return new Ending("Released", "the pod no longer held an earlier lock of its list in holdfast.dev/locks");
        }
        if (!isSharded() && LockHistory.slot(turn.slot()) >= spec.holders()) {
            return new Ending("Released", "the lock has fewer holders now");
        }
        if (maxHold != null && !time(turn.since()).plus(maxHold).isAfter(until.plus(ROUNDING))) {
            return new Ending("Released", "maxHold was over");
        }
        if (Succession.wouldYield(spec, pods).test(pod)) {
            return new Ending("HandedOver", "its application had never asked for the lock");
        }
        return new Ending("Released", null);
    }

    private Optional<Ending> requested(Pod pod, Turn turn) {
        String cause = HandoverCause.noted(pods.lock(), pod, turn.fencingToken())
                .map(HandoverCause::inHistory)
                .orElse("on request");
        return HandoverCause.lastRequest(pods.lock(), pod)
                .filter(request -> request.token() == turn.fencingToken())
                .map(request -> request.successor().equals(PodContract.SUSPENDING_SUCCESSOR)
                        ? new Ending("Suspended", null)
                        : new Ending("HandedOver", cause));
    }

    private boolean keepsOnlyOtherShards(Pod pod, Turn turn) {
        return ShardClaims.report(pods.lock(), pod)
                .filter(report -> report.shards().stream()
                        .noneMatch(owned ->
                                owned.shard() == LockHistory.slot(turn.slot()) && owned.token() == turn.fencingToken()))
                .isPresent();
    }

    /** The pod's condition, if its own sidecar, and not the operator, has set it to false. */
    private Optional<PodCondition> report(Pod pod) {
        return LockHolders.condition(pods.lock(), pod)
                .filter(condition -> condition.getStatus().equals("False")
                        && !ConditionReasons.SUPERSEDED.equals(condition.getReason()));
    }

    /** Parses a timestamp and truncates it to seconds. Uses the current time if it is absent or malformed. */
    Instant time(@Nullable String text) {
        try {
            return (text == null ? now : Instant.parse(text)).truncatedTo(ChronoUnit.SECONDS);
        } catch (DateTimeException _) {
            return time(null);
        }
    }
}
