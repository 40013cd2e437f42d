package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * One caller's asynchronous acquisition of a lock. It tries until it succeeds, times out or is withdrawn. Thread-safe.
 *
 * <p>A lock with several holders has a slot for each. The contender tries the slots one after another, beginning with a
 * random one. If all slots are held, it waits for all of them, and takes the first that becomes free.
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

    /** One contender for each slot of the lock, in the order in which they start. */
    private final List<SlotContender> slotContenders;

    /**
     * Resumes a lease that an earlier process saved; null unless {@link Redlock#resume} created this contender. If it
     * is set, {@link #slotContenders} is empty.
     */
    private final @Nullable LeaseResumption savedLeaseResumption;

    private volatile boolean yieldsToHigherPriorityWaiters;

    // Only listener callbacks, which run one at a time, use the fields below.
    private final List<Acquisition> slotRefusals = new ArrayList<>(1);
    private int startedSlotCount = 1;
    private @Nullable SlotListener winningSlotListener;
    private Optional<Holder> lastReportedHolder = Optional.empty();

    /**
     * Creates a contender for all slots of the lock.
     *
     * @param callbacks runs the listener
     */
    Contender(ContenderContext contenderContext, Lock lock, WaitMode waitMode, Listener listener, Executor callbacks) {
        Engine engine = contenderContext.engine;
        this.contenderContext = contenderContext;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = engine.now();
        this.savedLeaseResumption = null;
        int holders = lock.holders();
        int first = holders == 1 ? 0 : (int) (engine.environment.random().nextDouble() * holders);
        Serial listenerEvents = new Serial(engine.environment, Long.MAX_VALUE);
        this.slotContenders = new ArrayList<>(holders);
        for (int i = 0; i < holders; i++) {
            int slot = (first + i) % holders;
            slotContenders.add(new SlotContender(
                    contenderContext, lock, slot, waitMode, startedAt, new SlotListener(i), listenerEvents, callbacks));
        }
    }

    /** Creates a contender that only resumes the saved lease of this slot. */
    Contender(ContenderContext contenderContext, Lock lock, int slot, Listener listener) {
        this.contenderContext = contenderContext;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = contenderContext.engine.now();
        this.slotContenders = List.of();
        this.savedLeaseResumption = new LeaseResumption(
                contenderContext, lock, slot, listener, contenderContext.engine.environment.callbacks());
    }

    /** Starts contending. Call it once. */
    public void start() {
        if (savedLeaseResumption != null) {
            savedLeaseResumption.start();
            // Normally the contender for the next slot starts when the attempt on the previous slot is refused. A
            // lower-priority waiter joins the queue without an attempt, so it gets no refusal and must start the
            // contenders of all slots at once.
        } else if (yieldsToHigherPriorityWaiters) {
            slotContenders.forEach(slot -> slot.start(Duration.ZERO));
        } else {
            slotContenders.getFirst().start(Duration.ZERO);
        }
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
        yieldsToHigherPriorityWaiters = standing.headStartForPreferredWaitersNanos(preference) > 0;
        slotContenders.forEach(slot ->
                slot.setPriority(standing, preference, isRequestingLock && standing.compareTo(Standing.IDLE) < 0));
    }

    /**
     * Starts contending after an initial backoff. During the backoff, the contender leaves the lock to others, but
     * already watches the holder's record, in case the holder has crashed.
     *
     * @param standDown the initial backoff
     * @hidden
     */
    public void start(Duration standDown) {
        if (standDown.isPositive() && savedLeaseResumption == null) {
            slotContenders.forEach(slot -> slot.start(standDown));
        } else {
            start();
        }
    }

    /** Stops contending. A lease that was acquired is released. */
    public void withdraw() {
        slotContenders.forEach(SlotContender::withdraw);
        if (savedLeaseResumption != null) {
            savedLeaseResumption.withdraw();
        }
    }

    /**
     * Returns the lock's holder as last reported by a quorum of nodes, or one of the holders if there are several. A
     * holder with this process's own name is never returned. Such a record in Redis may belong to an earlier process in
     * this pod, or to a lease that the caller has not received yet.
     */
    public Optional<Holder> holder() {
        return slotContenders.stream()
                .flatMap(slot -> slot.holder().stream())
                .filter(holder -> !holder.pod().equals(contenderContext.claimRegistry.holderName))
                .findFirst();
    }

    /**
     * Whether this contender is waiting and could acquire the lock now, ignoring any backoff. This can be true while
     * {@link #holder} is present: either another slot of the lock is free, or the holder has not renewed for a whole
     * lease.
     *
     * @hidden
     */
    public boolean isTakeable() {
        return slotContenders.stream().anyMatch(SlotContender::isAcquirable);
    }

    private void finish(Acquisition result) {
        Tick at = result instanceof Acquisition.Acquired(var lease) ? lease.heldSince() : contenderContext.engine.now();
        contenderContext.observer.contended(lock.name(), result, at.mostSince(startedAt));
        listener.onResult(result);
    }

    /** How long until the lock may be free after this refusal, or {@link #FOREVER} if that is unknown. */
    private static Duration retryAfter(Acquisition refusal) {
        return switch (refusal) {
            case Acquisition.HeldByAnother(var _, var retryAfter) -> retryAfter;
            case Acquisition.Contended(var retryAfter) -> retryAfter;
            case Acquisition.Kept(var left) -> left;
            case Acquisition.NoQuorum _, Acquisition.Cancelled _, Acquisition.Acquired _ -> FOREVER;
        };
    }

    /** Combines the events of one slot's contender with those of the others. The first slot that is acquired wins. */
    private final class SlotListener implements Listener {
        private final int slotContenderIndex;

        SlotListener(int slotContenderIndex) {
            this.slotContenderIndex = slotContenderIndex;
        }

        @Override
        public void onResult(Acquisition result) {
            if (winningSlotListener != null) {
                return; // Another slot has won. This one is being withdrawn, which releases any lease it got.
            }
            if (result instanceof Acquisition.Acquired) {
                winningSlotListener = this;
                for (int i = 0; i < slotContenders.size(); i++) {
                    if (i != slotContenderIndex) {
                        slotContenders.get(i).withdraw();
                    }
                }
                finish(result);
                return;
            }
            slotRefusals.add(result);
            startNextSlot();
            if (slotRefusals.size() == slotContenders.size()) {
                finish(slotRefusals.stream()
                        .min(Comparator.comparing(Contender::retryAfter))
                        .orElseThrow());
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            if (winningSlotListener == this) {
                listener.onLease(event);
            }
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            if (winningSlotListener == null) {
                startNextSlot();
                listener.onRefusal(refusal);
            }
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            Optional<Holder> current = holder();
            if (winningSlotListener == null && !current.equals(lastReportedHolder)) {
                lastReportedHolder = current;
                listener.onHolder(current);
            }
        }

        private void startNextSlot() {
            if (slotContenderIndex == startedSlotCount - 1 && startedSlotCount < slotContenders.size()) {
                slotContenders.get(startedSlotCount).start(Duration.ZERO);
                startedSlotCount++;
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
