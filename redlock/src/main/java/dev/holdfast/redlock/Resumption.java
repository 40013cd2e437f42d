package dev.holdfast.redlock;

import dev.holdfast.redlock.Contender.Listener;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.SavedLeases.Leftover;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Resumes a lease that an earlier process saved, without waiting for any Redis node. To the nodes, that process has
 * only paused: the attempt id is the same, and its acknowledgements keep their timestamps, because the clocks belong to
 * the kernel. Thread-safe.
 *
 * <p>This is safe only if the saved state never lags behind what others have seen, which {@link LeaseState} ensures.
 */
final class Resumption {

    private final Contenders contenders;
    private final Engine engine;
    private final Lock lock;
    private final int slot;
    private final Listener listener;
    private final Serial notices;
    private final Executor callbacks;
    private final Runnable end = this::end;

    // Only engine tasks use the fields below.
    private boolean hasResult;
    private @Nullable Lease lease;

    Resumption(Contenders contenders, Lock lock, int slot, Listener listener, Executor callbacks) {
        this.contenders = contenders;
        this.engine = contenders.engine;
        this.lock = lock;
        this.slot = slot;
        this.listener = listener;
        this.notices = new Serial(engine.environment, Long.MAX_VALUE);
        this.callbacks = callbacks;
    }

    void start() {
        engine.run(() -> {
            if (!hasResult) {
                lease = contenders
                        .claims
                        .engineLeases()
                        .filter(_ -> contenders.claims.mayAcquire())
                        .flatMap(leases -> leases.take(lock.name(), slot))
                        .flatMap(this::resume)
                        .orElse(null);
                finish();
            }
        });
    }

    /** Cancels the resumption, or releases the lease if it has already been resumed. */
    void withdraw() {
        engine.run(() -> {
            if (lease != null) {
                lease.release();
            } else if (!hasResult) {
                finish();
            }
        });
    }

    // The methods below run in engine tasks.

    /**
     * Restores a saved lease. Returns empty if it has expired, or if this process has closed its lease file because it
     * is about to exit.
     */
    private Optional<Lease> resume(Leftover leftover) {
        SavedLease saved = leftover.lease();
        Claim claim = new Claim(engine, contenders.claims, lock, saved);
        LeaseState state = new LeaseState(engine, claim, saved.token());
        Tick now = engine.now();
        if (!saved.isBefore(now) || LeaseRenewal.hasLapsed(engine, state, now)) {
            leftover.place().erase();
            return Optional.empty();
        }
        state.restore(leftover, now);
        Lease resumed = new Lease(engine, contenders.observer, state, new RecordWatch(engine.rules, engine.nodes()));
        resumed.save(saved.note()); // Saves the new sequence number, in case this process dies too.
        if (state.isLeftBehind()) {
            return Optional.empty();
        }
        contenders.claims.adopt(claim.id);
        return Optional.of(resumed);
    }

    private void finish() {
        hasResult = true;
        Lease resumed = lease;
        Acquisition result = resumed == null ? new Acquisition.Cancelled() : new Acquisition.Acquired(resumed);
        callListener(() -> listener.onResult(result));
        if (resumed != null) {
            contenders.register(end);
            resumed.keepAgain(this::onLease);
        }
    }

    private void onLease(LeaseEvent event) {
        callListener(() -> listener.onLease(event));
        if (event instanceof LeaseEvent.Ended) {
            contenders.unregister(end);
        }
    }

    private void end() {
        if (lease != null) {
            lease.lose();
        }
    }

    private void callListener(Runnable notice) {
        notices.add(notice);
        engine.outside(() -> callbacks.execute(notices::drain));
    }

    /**
     * Repeats a {@link Lease#releaseAndKeep} that an earlier process may not have finished. It has no effect on a node
     * that has already executed it, or that has another holder.
     */
    static void finishRelease(Engine engine, Claims claims, Leftover leftover) {
        SavedLease saved = leftover.lease();
        Lock lock = new Lock(
                saved.lock(), Duration.ofNanos(saved.lease()), Duration.ZERO, Optional.empty(), saved.permanent());
        Claim claim = new Claim(engine, claims, lock, saved);
        claims.adopt(claim.id);
        long left = engine.rules.keptAfterRestart(saved.keptUntil().orElseThrow(), engine.now());
        claim.keepAfterwards(Math.max(0, Math.ceilDiv(left, 1_000_000)));
        claim.release(
                engine.allNodes(),
                saved.token(),
                Departure.IN_ORDER,
                "",
                isConfirmed -> claim.afterRelease(isConfirmed, leftover.place()::erase));
    }
}
