package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import dev.holdfast.sidecar.request.BadRequestException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BinaryOperator;
import java.util.function.Function;

/**
 * Several keys that an application holds under one lease id. Each is an ordinary lease with its own fencing token. When
 * one ends, the group ends, and the others are released once their granted validity has ended. Thread-safe, and never
 * blocks.
 */
public final class KeyGroup implements Grant {

    /** The maximum number of keys in one request. */
    public static final int MOST_KEYS = 16;

    private final String id;
    private final List<KeyLease> members;
    private final CompletableFuture<Ending> ending = new CompletableFuture<>();

    KeyGroup(String id, List<KeyLease> members) {
        this.id = id;
        this.members = List.copyOf(members);
        members.forEach(
                member -> member.ended().thenRun(() -> onEnd(member.ending().orElseThrow())));
    }

    /**
     * Returns the distinct keys in the order in which they are acquired. The order must never change, or sidecars of
     * different versions could deadlock.
     *
     * @throws BadRequestException if there are no keys, or too many
     */
    public static List<Key> sorted(List<Key> keys) {
        List<Key> sorted = keys.stream()
                .distinct()
                .sorted(Comparator.comparing(Key::stored))
                .toList();
        if (sorted.isEmpty() || sorted.size() > MOST_KEYS) {
            throw new BadRequestException("the request names " + sorted.size() + " keys; allowed: 1 to " + MOST_KEYS);
        }
        return sorted;
    }

    private void onEnd(Ending why) {
        if (ending.complete(why) && why != Ending.RELEASED) {
            members.forEach(member -> member.handOver(why));
        }
    }

    public List<KeyLease> members() {
        return members;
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
    public Terms terms() {
        return members.getFirst().terms();
    }

    @Override
    public Caller caller() {
        return members.getFirst().caller();
    }

    @Override
    public Instant since() {
        return members.getFirst().since();
    }

    @Override
    public Duration promise() {
        Duration least = ending().isPresent() ? Duration.ZERO : Contender.FOREVER;
        for (KeyLease member : members) {
            least = member.promise(least);
        }
        return least;
    }

    @Override
    public Optional<Ending> ending() {
        return ending.isDone()
                ? Optional.of(ending.join())
                : members.stream().flatMap(member -> member.ending().stream()).findFirst();
    }

    @Override
    public CompletableFuture<Void> ended() {
        return ending.thenRun(() -> {});
    }

    @Override
    public CompletableFuture<Renewal> renew(Optional<Duration> longer) {
        return worstOf(member -> member.renew(longer), (one, other) -> one instanceof Renewal.Renewed ? other : one);
    }

    @Override
    public CompletableFuture<ReleaseResult> release(Optional<Duration> keepFor) {
        if (keepFor.isPresent()) {
            throw new BadRequestException("keepFor is only for a single key; release this lease without it");
        }
        return worstOf(
                member -> member.release(keepFor), BinaryOperator.<ReleaseResult>maxBy(Comparator.naturalOrder()));
    }

    private <T> CompletableFuture<T> worstOf(Function<KeyLease, CompletableFuture<T>> action, BinaryOperator<T> worse) {
        return members.stream()
                .map(action)
                .reduce((one, other) -> one.thenCombine(other, worse))
                .orElseThrow();
    }

    @Override
    public Runnable report() {
        List<Runnable> ifUnread = members.stream().map(KeyLease::report).toList();
        return () -> ifUnread.forEach(Runnable::run);
    }

    @Override
    public void confirm() {
        members.forEach(KeyLease::confirm);
    }

    @Override
    public void giveBack() {
        members.forEach(KeyLease::giveBack);
    }

    @Override
    public CompletableFuture<Void> givenBack() {
        return members.getFirst().givenBack();
    }
}
