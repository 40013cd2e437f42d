package dev.holdfast.redlock.internal.acquire;

import static java.util.concurrent.TimeUnit.MICROSECONDS;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of {@link Contender}, with the controls that only elections and the sidecar use. Thread-safe.
 */
public final class InternalContender implements Contender {

    private final ContenderContext contenderContext;
    private final Lock lock;
    private final Listener listener;
    private final Tick startedAt;

    /** Null if {@code InternalRedlock.resume} created this contender. */
    private final @Nullable Acquirer acquirer;

    /** Resumes a lease that an earlier process saved; null unless {@code InternalRedlock.resume} created this contender. */
    private final @Nullable LeaseResumption savedLeaseResumption;

    /**
     * Creates a contender for any slot of the lock.
     *
     * @param waitedBefore see {@code InternalRedlock.contend}
     * @param callbacks runs the listener
     */
    public InternalContender(
            ContenderContext contenderContext,
            Lock lock,
            WaitMode waitMode,
            Duration waitedBefore,
            Listener listener,
            Executor callbacks) {
        Environment environment = contenderContext.engine.environment;
        this.contenderContext = contenderContext;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = contenderContext.engine.now();
        this.savedLeaseResumption = null;
        long arrivalWallMicros = Math.max(0, environment.wallMicros() - MICROSECONDS.convert(waitedBefore));
        Acquirer.LockCall call = new Acquirer.LockCall(lock, waitMode, startedAt, arrivalWallMicros);
        this.acquirer = lock.holders() > 1
                ? new SlotSearch(contenderContext, call, new AcquirerListener(), callbacks)
                : new SlotContender(
                        contenderContext,
                        call,
                        0,
                        new AcquirerListener(),
                        new SerialExecutor(environment, Long.MAX_VALUE),
                        callbacks);
    }

    /** Creates a contender that only resumes the saved lease of this slot. */
    public InternalContender(ContenderContext contenderContext, Lock lock, int slot, Listener listener) {
        this.contenderContext = contenderContext;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = contenderContext.engine.now();
        this.acquirer = null;
        this.savedLeaseResumption = new LeaseResumption(
                contenderContext, lock, slot, listener, contenderContext.engine.environment.callbacks());
    }

    @Override
    public void start() {
        start(Duration.ZERO);
    }

    /**
     * Sets the contender's priority among the waiters of other processes, before or after {@link #start}. The default
     * is {@link CandidatePriority#WORKS}. Has no effect on a contender that does not wait, or on a try-lock.
     */
    public void setPriority(CandidatePriority priority) {
        setPriority(priority, 0);
    }

    /**
     * Sets the priority like {@link #setPriority(CandidatePriority)}, and a preference rank within it. A lower rank goes first.
     */
    public void setPriority(CandidatePriority priority, int preference) {
        setPriority(priority, preference, false);
    }

    /**
     * Sets the priority and the preference rank like {@link #setPriority(CandidatePriority, int)}, and can also tell the lock's holder
     * that this contender's application is actively requesting the lock.
     *
     * @param isRequestingLock if true, {@code InternalRedlock.findRequestingWaiter} finds this contender. It is ignored unless
     *     the priority is higher than {@link CandidatePriority#IDLE}
     */
    public void setPriority(CandidatePriority priority, int preference, boolean isRequestingLock) {
        if (acquirer != null) {
            acquirer.setPriority(
                    priority, preference, isRequestingLock && priority.compareTo(CandidatePriority.IDLE) < 0);
        }
    }

    /**
     * Starts contending after an initial backoff. During the backoff, the contender leaves the lock to others, but
     * already watches the holder's record, in case the holder has crashed.
     *
     * @param standDown the initial backoff
     */
    public void start(Duration standDown) {
        if (acquirer != null) {
            acquirer.start(standDown);
        } else if (savedLeaseResumption != null) {
            savedLeaseResumption.start();
        }
    }

    @Override
    public void withdraw() {
        if (acquirer != null) {
            acquirer.withdraw();
        } else if (savedLeaseResumption != null) {
            savedLeaseResumption.withdraw();
        }
    }

    /**
     * Stops contending like {@link #withdraw}, but keeps a lease that the listener has got or is about to get.
     */
    public void stopWaiting() {
        if (acquirer != null) {
            acquirer.stopWaiting();
        }
    }

    @Override
    public Optional<Holder> holder() {
        return holders()
                .filter(holder -> !holder.pod().equals(contenderContext.claimRegistry.holderName))
                .findFirst();
    }

    /**
     * Returns the holders of the slots that this contender waits for, including those with this process's own name.
     */
    public Stream<Holder> holders() {
        return acquirer == null ? Stream.empty() : acquirer.holders();
    }

    /**
     * Whether this contender is waiting and could acquire the lock now, ignoring any backoff. This can be true while
     * {@link #holder} is present: either another slot of the lock is free, or the holder has not renewed for a whole
     * lease.
     */
    public boolean isTakeable() {
        return acquirer != null && acquirer.isAcquirable();
    }

    /** Reports the result to the observer, and passes on only those changes of the holder that the caller can see. */
    private final class AcquirerListener implements Listener {
        private Optional<Holder> lastReportedHolder = Optional.empty();

        @Override
        public void onResult(Acquisition result) {
            Tick at = result instanceof Acquisition.Acquired(InternalLease lease)
                    ? lease.heldSince()
                    : contenderContext.engine.now();
            contenderContext.observer.contended(lock.name(), result, at.mostSince(startedAt));
            listener.onResult(result);
        }

        @Override
        public void onLease(LeaseEvent event) {
            listener.onLease(event);
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            listener.onRefusal(refusal);
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            Optional<Holder> current = holder();
            if (!current.equals(lastReportedHolder)) {
                lastReportedHolder = current;
                listener.onHolder(current);
            }
        }
    }
}
