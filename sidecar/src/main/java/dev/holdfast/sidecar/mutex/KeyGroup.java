package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BinaryOperator;
import java.util.function.Function;

/**
 * One or several keys that an application holds under one lease id. Each is an ordinary lease with its own fencing token. When
 * one ends, the group ends, and the others are released once their granted validity has ended. Thread-safe, and never
 * blocks.
 */
public final class KeyGroup implements Grant {

    /** The maximum number of keys in one request. */
    public static final int MAX_KEYS = 16;

    private final String id;
    private final List<KeyLease> members;
    private final CompletableFuture<EndReason> endReason = new CompletableFuture<>();

    KeyGroup(String id, List<KeyLease> members) {
        this.id = id;
        this.members = List.copyOf(members);
        members.forEach(member -> member.whenEnded()
                .thenRun(() -> onMemberEnded(member.endReason().orElseThrow())));
    }

    /**
     * Returns the distinct keys in the order in which they are acquired. The order must never change, or sidecars of
     * different versions could deadlock.
     *
     * @throws BadRequestException if there are no keys, or too many
     */
    public static List<Key> inAcquisitionOrder(List<Key> keys) {
        List<Key> sorted = keys.stream()
                .distinct()
                .sorted(Comparator.comparing(Key::encoded))
                .toList();
        if (sorted.isEmpty() || sorted.size() > MAX_KEYS) {
            throw new BadRequestException("the request names " + sorted.size() + " keys; allowed: 1 to " + MAX_KEYS);
        }
        return sorted;
    }

    private void onMemberEnded(EndReason reason) {
        if (endReason.complete(reason) && reason != EndReason.RELEASED) {
            members.forEach(member -> member.handOver(reason));
        }
    }

    public List<KeyLease> members() {
        return members;
    }

    @Override
    public Optional<KeyLease> onlyKey() {
        return members.size() == 1 ? Optional.of(members.getFirst()) : Optional.empty();
    }

    @Override
    public String id() {
        return id;
    }

    @Override
    public String lock() {
        return members.getFirst().lock();
    }

    @Override
    public AcquireOptions options() {
        return members.getFirst().options();
    }

    @Override
    public Caller caller() {
        return members.getFirst().caller();
    }

    @Override
    public Instant acquiredAt() {
        return members.getFirst().acquiredAt();
    }

    @Override
    public Duration grantValidity() {
        Duration minValidity = endReason().isPresent() ? Duration.ZERO : Contender.FOREVER;
        for (KeyLease member : members) {
            minValidity = member.grantValidity(minValidity);
        }
        return minValidity;
    }

    @Override
    public Optional<EndReason> endReason() {
        return endReason.isDone()
                ? Optional.of(endReason.join())
                : members.stream()
                        .flatMap(member -> member.endReason().stream())
                        .findFirst();
    }

    @Override
    public Optional<EndReason> endingReason() {
        return members.stream()
                .flatMap(member -> member.endingReason().stream())
                .findFirst();
    }

    @Override
    public CompletableFuture<Void> whenEnded() {
        return endReason.thenRun(() -> {});
    }

    @Override
    public CompletableFuture<Renewal> renew(Optional<Duration> newLeaseDuration) {
        return applyToAllAndTakeWorst(
                member -> member.renew(newLeaseDuration), (one, other) -> one instanceof Renewal.Renewed ? other : one);
    }

    @Override
    public CompletableFuture<ReleaseResult> release(Optional<Duration> keepFor) {
        if (keepFor.isPresent() && members.size() > 1) {
            throw new BadRequestException("keepFor is only for a single key; release this lease without it");
        }
        return applyToAllAndTakeWorst(
                member -> member.release(keepFor), BinaryOperator.<ReleaseResult>maxBy(Comparator.naturalOrder()));
    }

    private <T> CompletableFuture<T> applyToAllAndTakeWorst(
            Function<KeyLease, CompletableFuture<T>> action, BinaryOperator<T> worse) {
        return members.stream()
                .map(action)
                .reduce((one, other) -> one.thenCombine(other, worse))
                .orElseThrow();
    }

    @Override
    public Runnable trackResponseDelivery() {
        List<Runnable> ifUnread =
                members.stream().map(KeyLease::trackResponseDelivery).toList();
        return () -> ifUnread.forEach(Runnable::run);
    }

    @Override
    public void markAcknowledgedByCaller() {
        members.forEach(KeyLease::markAcknowledgedByCaller);
    }

    @Override
    public void releaseUnacknowledged() {
        members.forEach(KeyLease::releaseUnacknowledged);
    }

    @Override
    public CompletableFuture<Void> whenReleasedUnacknowledged() {
        return members.getFirst().whenReleasedUnacknowledged();
    }
}
