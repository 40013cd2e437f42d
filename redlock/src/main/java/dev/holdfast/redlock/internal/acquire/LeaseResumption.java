package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender.Listener;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.Claim;
import dev.holdfast.redlock.internal.lease.ClaimRegistry;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.lease.LeaseRenewer;
import dev.holdfast.redlock.internal.lease.LeaseState;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.store.SavedLease;
import dev.holdfast.redlock.internal.store.SavedLeases.LoadedLease;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Resumes a lease that an earlier process saved before a restart, without waiting for any Redis node. To the nodes, it
 * looks as if the holder had only paused, because the attempt id stays the same. The saved timestamps of the nodes'
 * acknowledgements remain usable, because the kernel's monotonic clocks keep running across a process restart.
 * Thread-safe.
 *
 * <p>This is safe only if each change of the lease is saved before any other thread can see it, which
 * {@link LeaseState} ensures.
 */
public final class LeaseResumption {

    private final ContenderContext contenderContext;
    private final Engine engine;
    private final Lock lock;
    private final int slot;
    private final Listener listener;
    private final SerialExecutor listenerEvents;
    private final Executor callbacks;
    private final Runnable onEngineClosed = this::onEngineClosed;

    // Only engine tasks use the fields below.
    private boolean hasResult;
    private @Nullable InternalLease lease;

    LeaseResumption(ContenderContext contenderContext, Lock lock, int slot, Listener listener, Executor callbacks) {
        this.contenderContext = contenderContext;
        this.engine = contenderContext.engine;
        this.lock = lock;
        this.slot = slot;
        this.listener = listener;
        this.listenerEvents = new SerialExecutor(engine.environment, Long.MAX_VALUE);
        this.callbacks = callbacks;
    }

    void start() {
        engine.run(() -> {
            if (!hasResult) {
                lease = contenderContext
                        .claimRegistry
                        .leaseStore()
                        .filter(_ -> contenderContext.claimRegistry.mayAcquire())
                        .flatMap(leases -> leases.takeResumableLease(lock.name(), slot))
                        .flatMap(this::resume)
                        .orElse(null);
                deliverResultAndStartRenewing();
            }
        });
    }

    /** Cancels the resumption, or releases the lease if it has already been resumed. */
    void withdraw() {
        engine.run(() -> {
            if (lease != null) {
                lease.release();
            } else if (!hasResult) {
                deliverResultAndStartRenewing();
            }
        });
    }

    // The methods below run in engine tasks.

    /**
     * Restores a saved lease. Returns empty if it has expired, or if this process has closed its lease file because it
     * is about to exit.
     */
    private Optional<InternalLease> resume(LoadedLease loadedLease) {
        SavedLease saved = loadedLease.lease();
        Claim claim = new Claim(engine, contenderContext.claimRegistry, lock, saved);
        LeaseState state = new LeaseState(engine, claim, saved.token());
        Tick now = engine.now();
        if (!saved.hasNoFutureAcknowledgements(now) || LeaseRenewer.hasExpired(engine, state, now)) {
            loadedLease.fileEntry().erase();
            return Optional.empty();
        }
        state.restore(loadedLease, now);
        InternalLease resumed = new InternalLease(
                engine, contenderContext.observer, state, new RecordWatch(engine.rules, engine.nodeCount()));
        resumed.save(saved.callerState()); // Saves the new sequence number, in case this process dies too.
        if (state.isLeftToNextProcess()) {
            return Optional.empty();
        }
        contenderContext.claimRegistry.registerResumedAttempt(claim.attemptId);
        return Optional.of(resumed);
    }

    private void deliverResultAndStartRenewing() {
        hasResult = true;
        InternalLease resumed = lease;
        Acquisition result = resumed == null ? new Acquisition.Cancelled() : new Acquisition.Acquired(resumed);
        callListener(() -> listener.onResult(result));
        if (resumed != null) {
            contenderContext.addCloseHandler(onEngineClosed);
            resumed.startRenewingResumedLease(this::onLease);
        }
    }

    private void onLease(LeaseEvent event) {
        callListener(() -> listener.onLease(event));
        if (event instanceof LeaseEvent.Ended) {
            contenderContext.removeCloseHandler(onEngineClosed);
        }
    }

    private void onEngineClosed() {
        if (lease != null) {
            lease.endAsLost();
        }
    }

    private void callListener(Runnable notice) {
        listenerEvents.add(notice);
        engine.runAfterTask(() -> callbacks.execute(listenerEvents::drain));
    }

    /**
     * Repeats a {@link Lease#releaseAndKeep} that an earlier process may not have finished. It has no effect on a node
     * that has already executed it, or that has another holder.
     */
    public static void finishInterruptedRelease(Engine engine, ClaimRegistry claimRegistry, LoadedLease loadedLease) {
        SavedLease saved = loadedLease.lease();
        Lock lock = new Lock(
                saved.lockName(),
                Duration.ofNanos(saved.requestedLeaseNanos()),
                Duration.ZERO,
                Optional.empty(),
                saved.isLockPermanent());
        Claim claim = new Claim(engine, claimRegistry, lock, saved);
        claimRegistry.registerResumedAttempt(claim.attemptId);
        long left = engine.rules.remainingKeepForNanos(saved.keepForEndsAt().orElseThrow(), engine.now());
        claim.setKeepFor(Math.max(0, Math.ceilDiv(left, 1_000_000)));
        claim.release(
                engine.allNodes(),
                saved.token(),
                Departure.IN_ORDER,
                "",
                isConfirmed ->
                        claim.runWhenReleaseConfirmedOrLeaseExpired(isConfirmed, loadedLease.fileEntry()::erase));
    }
}
