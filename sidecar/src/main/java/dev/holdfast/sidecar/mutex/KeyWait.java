package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One request's acquisition of one key. If the lock's settings change while it waits, it replaces its contender with
 * one that has the new settings and the same place in the queue. Thread-safe, and never blocks.
 */
final class KeyWait implements Contender.Listener {

    private final InternalRedlock redlock;
    private final WaitingCalls waitingCalls;
    private final Key key;
    private final Supplier<Lock> currentLock;
    private final Timing timing;
    private final Contender.Listener listener;

    private volatile @Nullable Started started;
    private volatile boolean isWithdrawn;

    /** The contender that was stopped because its settings were outdated. */
    private volatile @Nullable Started outdated;

    private boolean isWaiting; // Only the listener's methods, which run one at a time, use it.

    private record Started(Lock lock, InternalContender contender) {}

    /**
     * When a request arrived, and how long it may wait. All keys of a request share that time.
     *
     * @param timeout counts from {@code startedAt}; or one of the try-lock values of {@link Contender}
     * @param waitedBefore how long the caller had been waiting in earlier requests
     */
    record Timing(Tick startedAt, Duration timeout, Duration waitedBefore) {

        boolean isTryLock() {
            return timeout.equals(Contender.WHILE_VANISHED) || timeout.equals(Contender.WHILE_OVERDUE);
        }
    }

    /**
     * Prepares the acquisition, which does nothing before {@link #start}.
     *
     * @param currentLock returns the key's engine lock with the latest settings
     */
    KeyWait(
            InternalRedlock redlock,
            WaitingCalls waitingCalls,
            Key key,
            Supplier<Lock> currentLock,
            Timing timing,
            Contender.Listener listener) {
        this.redlock = redlock;
        this.waitingCalls = waitingCalls;
        this.key = key;
        this.currentLock = currentLock;
        this.timing = timing;
        this.listener = listener;
    }

    void start() {
        Lock lock = currentLock.get();
        long elapsedNanos = redlock.now().leastSince(timing.startedAt());
        // The engine treats a negative wait as no wait.
        Duration left = timing.isTryLock() ? timing.timeout() : timing.timeout().minusNanos(elapsedNanos);
        InternalContender contender =
                redlock.contend(lock, left, timing.waitedBefore().plusNanos(elapsedNanos), this);
        started = new Started(lock, contender);
        if (isWithdrawn) {
            contender.withdraw();
        }
        contender.start();
    }

    /** Stops waiting. A lease that was acquired is released. */
    void withdraw() {
        isWithdrawn = true;
        Started current = started;
        if (current != null) {
            current.contender().withdraw();
        }
    }

    /** Replaces the contender if the lock's settings are no longer those that it has. */
    void applySettings() {
        Started current = Objects.requireNonNull(started);
        if (!current.lock().equals(currentLock.get())) {
            outdated = current;
            current.contender().stopWaiting();
        }
    }

    Key key() {
        return key;
    }

    /** Whether the caller has asked to wait for a live holder, instead of skipping its work. */
    boolean waitsForLiveHolder() {
        return !timing.isTryLock() && timing.timeout().isPositive();
    }

    /** The holders that this call is waiting for. */
    Stream<Holder> holders() {
        return Objects.requireNonNull(started).contender().holders();
    }

    @Override
    public void onRefusal(Acquisition refusal) {
        // A call registers only now, so that a call for a free key pays nothing for it.
        isWaiting = true;
        waitingCalls.onRefusal(this, refusal);
        applySettings();
        listener.onRefusal(refusal);
    }

    @Override
    public void onResult(Acquisition acquisition) {
        if (acquisition instanceof Acquisition.Cancelled && Objects.equals(outdated, started) && !isWithdrawn) {
            start();
            return;
        }
        if (isWaiting || acquisition instanceof Acquisition.Acquired) {
            waitingCalls.onResult(this, acquisition);
        }
        listener.onResult(acquisition);
    }

    @Override
    public void onLease(LeaseEvent event) {
        listener.onLease(event);
    }
}
