package dev.holdfast.redlock;

import static java.util.concurrent.TimeUnit.MICROSECONDS;

import dev.holdfast.redlock.Acquisition.Holder;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One caller's asynchronous acquisition of a lock. It tries until it succeeds, times out or is withdrawn. Thread-safe.
 *
 * <p>The wait duration limits the wait for a live holder. If the holder's lease has expired by the wall clock when that
 * duration ends, the contender waits for up to one more lease, to be certain that the holder is gone, and takes over.
 *
 * <p>A lock with several holders has a slot for each, and the contender takes any that is or becomes free.
 */
public final class Contender {

    /** The wait duration that means no timeout. */
    public static final Duration FOREVER = WaitMode.FOREVER;

    /**
     * The wait duration that selects a try-lock, which waits only while the holder seems to have crashed. It gives up
     * when the holder renews, and waits at most slightly longer than that holder's lease.
     */
    public static final Duration WHILE_VANISHED = WaitMode.WHILE_HOLDER_SEEMS_CRASHED_SENTINEL;

    /**
     * The wait duration that selects a try-lock like {@link #WHILE_VANISHED}, but waits only if the holder's lease has
     * already expired by the wall clock. If the holder is alive, the caller is therefore refused at once. If the wall
     * clocks are skewed, a live holder's lease may look expired. The caller is then refused when that holder next
     * renews or releases the lock.
     */
    public static final Duration WHILE_OVERDUE = WaitMode.WHILE_HOLDER_OVERDUE_SENTINEL;

    private final ContenderContext contenderContext;
    private final Lock lock;
    private final Listener listener;
    private final Tick startedAt;

    /** Null if {@link Redlock#resume} created this contender. */
    private final @Nullable Acquirer acquirer;

    /** Resumes a lease that an earlier process saved; null unless {@link Redlock#resume} created this contender. */
    private final @Nullable LeaseResumption savedLeaseResumption;

    /**
     * Creates a contender for any slot of the lock.
     *
     * @param waitedBefore see {@link Redlock#contend(Lock, Duration, Duration, Listener)}
     * @param callbacks runs the listener
     */
    Contender(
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
                        new Serial(environment, Long.MAX_VALUE),
                        callbacks);
    }

    /** Creates a contender that only resumes the saved lease of this slot. */
    Contender(ContenderContext contenderContext, Lock lock, int slot, Listener listener) {
        this.contenderContext = contenderContext;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = contenderContext.engine.now();
        this.acquirer = null;
        this.savedLeaseResumption = new LeaseResumption(
                contenderContext, lock, slot, listener, contenderContext.engine.environment.callbacks());
    }

    /** Starts contending. Call it once. */
    public void start() {
        start(Duration.ZERO);
    }

    /**
     * Sets the contender's priority among the waiters of other processes, before or after {@link #start}. The default
     * is {@link Standing#WORKS}. Has no effect on a contender that does not wait, or on a try-lock.
     *
     * @hidden
     */
    public void stand(Standing standing) {
        stand(standing, 0);
    }

    /**
     * Sets the priority like {@link #stand(Standing)}, and a preference rank within it. A lower rank goes first.
     *
     * @hidden
     */
    public void stand(Standing standing, int preference) {
        stand(standing, preference, false);
    }

    /**
     * Sets the priority and the preference rank like {@link #stand(Standing, int)}, and can also tell the lock's holder
     * that this contender's application is actively requesting the lock.
     *
     * @param isRequestingLock if true, {@link Redlock#findRequestingWaiter} finds this contender. It is ignored unless
     *     the priority is higher than {@link Standing#IDLE}
     * @hidden
     */
    public void stand(Standing standing, int preference, boolean isRequestingLock) {
        if (acquirer != null) {
            acquirer.setPriority(standing, preference, isRequestingLock && standing.compareTo(Standing.IDLE) < 0);
        }
    }

    /**
     * Starts contending after an initial backoff. During the backoff, the contender leaves the lock to others, but
     * already watches the holder's record, in case the holder has crashed.
     *
     * @param standDown the initial backoff
     * @hidden
     */
    public void start(Duration standDown) {
        if (acquirer != null) {
            acquirer.start(standDown);
        } else if (savedLeaseResumption != null) {
            savedLeaseResumption.start();
        }
    }

    /** Stops contending. A lease that was acquired is released. */
    public void withdraw() {
        if (acquirer != null) {
            acquirer.withdraw();
        } else if (savedLeaseResumption != null) {
            savedLeaseResumption.withdraw();
        }
    }

    /**
     * Stops contending like {@link #withdraw}, but keeps a lease that the listener has got or is about to get.
     *
     * @hidden
     */
    public void stopWaiting() {
        if (acquirer != null) {
            acquirer.stopWaiting();
        }
    }

    /**
     * Returns the lock's holder as last reported by a quorum of nodes, or one of the holders if there are several. A
     * holder with this process's own name is never returned. Such a record in Redis may belong to an earlier process in
     * this pod, or to a lease that the caller has not received yet.
     */
    public Optional<Holder> holder() {
        return holders()
                .filter(holder -> !holder.pod().equals(contenderContext.claimRegistry.holderName))
                .findFirst();
    }

    /**
     * Returns the holders of the slots that this contender waits for, including those with this process's own name.
     *
     * @hidden
     */
    public Stream<Holder> holders() {
        return acquirer == null ? Stream.empty() : acquirer.holders();
    }

    /**
     * Whether this contender is waiting and could acquire the lock now, ignoring any backoff. This can be true while
     * {@link #holder} is present: either another slot of the lock is free, or the holder has not renewed for a whole
     * lease.
     *
     * @hidden
     */
    public boolean isTakeable() {
        return acquirer != null && acquirer.isAcquirable();
    }

    /** Reports the result to the observer, and passes on only those changes of the holder that the caller can see. */
    private final class AcquirerListener implements Listener {
        private Optional<Holder> lastReportedHolder = Optional.empty();

        @Override
        public void onResult(Acquisition result) {
            Tick at = result instanceof Acquisition.Acquired(var lease)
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

    /** Receives a contender's progress, in order, on the environment's {@linkplain Environment#callbacks callbacks}. */
    public interface Listener {

        /** Receives the result. It is called once, and only {@link #onLease} is called after it. */
        void onResult(Acquisition acquisition);

        /** Receives each event of the lease after it was acquired. */
        default void onLease(LeaseEvent event) {}

        /** Called when an attempt has failed and the contender keeps waiting. */
        default void onRefusal(Acquisition refusal) {}

        /**
         * Called when the lock's holder changes, with an empty value if no other process holds it. If many contenders
         * of this process wait for one lock, only the first four are notified of each change. {@link Contender#holder}
         * is current for all of them.
         */
        default void onHolder(Optional<Holder> holder) {}
    }
}
