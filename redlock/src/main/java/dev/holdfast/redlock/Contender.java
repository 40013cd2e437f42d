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
    public static final Duration FOREVER = Patience.FOREVER;

    /**
     * The wait duration that selects a try-lock, which waits only while the holder seems to have crashed. It gives up
     * when the holder renews, and waits at most slightly longer than that holder's lease.
     */
    public static final Duration WHILE_VANISHED = Patience.WHILE_VANISHED;

    /**
     * The wait duration that selects a try-lock like {@link #WHILE_VANISHED}, but waits only if the holder's lease has
     * already expired by the wall clock. A live holder therefore causes an immediate refusal. If the wall clocks are
     * skewed, the refusal comes with the holder's next renewal or its release.
     */
    public static final Duration WHILE_OVERDUE = Patience.WHILE_OVERDUE;

    private final Contenders contenders;
    private final Lock lock;
    private final Listener listener;
    private final Tick startedAt;

    /** One contender for each slot of the lock, in the order in which they start. */
    private final List<SlotContender> slots;

    /** Resumes a saved lease if this contender comes from {@link Redlock#resume}. {@link #slots} is then empty. */
    private final @Nullable Resumption resumption;

    private volatile boolean staysBehind;

    // Only listener callbacks, which run one at a time, use the fields below.
    private final List<Acquisition> refusals = new ArrayList<>(1);
    private int started = 1;
    private @Nullable OfSlot winner;
    private Optional<Holder> known = Optional.empty();

    /**
     * Creates a contender for all slots of the lock.
     *
     * @param callbacks runs the listener
     */
    Contender(Contenders contenders, Lock lock, Patience patience, Listener listener, Executor callbacks) {
        Engine engine = contenders.engine;
        this.contenders = contenders;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = engine.now();
        this.resumption = null;
        int holders = lock.holders();
        int first = holders == 1 ? 0 : (int) (engine.environment.random().nextDouble() * holders);
        Serial notices = new Serial(engine.environment, Long.MAX_VALUE);
        this.slots = new ArrayList<>(holders);
        for (int i = 0; i < holders; i++) {
            int slot = (first + i) % holders;
            slots.add(
                    new SlotContender(contenders, lock, slot, patience, startedAt, new OfSlot(i), notices, callbacks));
        }
    }

    /** Creates a contender that only resumes the saved lease of this slot. */
    Contender(Contenders contenders, Lock lock, int slot, Listener listener) {
        this.contenders = contenders;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = contenders.engine.now();
        this.slots = List.of();
        this.resumption = new Resumption(contenders, lock, slot, listener, contenders.engine.environment.callbacks());
    }

    /** Starts contending. Call it once. */
    public void start() {
        if (resumption != null) {
            resumption.start();
        // A lower-priority waiter makes no first attempt, so no refusal would start the next slot.
        } else if (staysBehind) {
            slots.forEach(slot -> slot.start(Duration.ZERO));
        } else {
            slots.getFirst().start(Duration.ZERO);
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
     * Sets the priority and the preference rank like {@link #stand(Standing, int)}.
     *
     * @param isAsking whether the application is requesting the lock. {@link Redlock#askingWaiter} then finds this
     *     contender, as long as its priority is higher than {@link Standing#IDLE}
     * @hidden
     */
    public void stand(Standing standing, int preference, boolean isAsking) {
        staysBehind = standing.headStart(preference) > 0;
        slots.forEach(slot -> slot.stand(standing, preference, isAsking && standing.compareTo(Standing.IDLE) < 0));
    }

    /**
     * Starts contending after an initial backoff. During the backoff, the contender leaves the lock to others, but
     * already watches the holder's record, in case the holder has crashed.
     *
     * @param standDown the initial backoff
     * @hidden
     */
    public void start(Duration standDown) {
        if (standDown.isPositive() && resumption == null) {
            slots.forEach(slot -> slot.start(standDown));
        } else {
            start();
        }
    }

    /** Stops contending. A lease that was acquired is released. */
    public void withdraw() {
        slots.forEach(SlotContender::withdraw);
        if (resumption != null) {
            resumption.withdraw();
        }
    }

    /**
     * Returns the lock's holder as last reported by a quorum of nodes, or one of them if there are several. It never
     * returns this process's own name, because the nodes may still show the lease of an earlier process in this pod, or
     * a lease that the caller has not received yet.
     */
    public Optional<Holder> holder() {
        return slots.stream()
                .flatMap(slot -> slot.holder().stream())
                .filter(holder -> !holder.pod().equals(contenders.claims.holder))
                .findFirst();
    }

    /**
     * Whether this process could acquire the lock now, ignoring any backoff. If there is also a {@link #holder}, that
     * holder has not renewed for a whole lease.
     *
     * @hidden
     */
    public boolean isTakeable() {
        return slots.stream().anyMatch(SlotContender::isTakeable);
    }

    private void finish(Acquisition result) {
        Tick at = result instanceof Acquisition.Acquired(var lease) ? lease.heldSince() : contenders.engine.now();
        contenders.observer.contended(lock.name(), result, at.mostSince(startedAt));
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
    private final class OfSlot implements Listener {
        private final int position;

        OfSlot(int position) {
            this.position = position;
        }

        @Override
        public void onResult(Acquisition result) {
            if (winner != null) {
                return; // Another slot has won. This one is being withdrawn, which releases any lease it got.
            }
            if (result instanceof Acquisition.Acquired) {
                winner = this;
                for (int i = 0; i < slots.size(); i++) {
                    if (i != position) {
                        slots.get(i).withdraw();
                    }
                }
                finish(result);
                return;
            }
            refusals.add(result);
            startNext();
            if (refusals.size() == slots.size()) {
                finish(refusals.stream()
                        .min(Comparator.comparing(Contender::retryAfter))
                        .orElseThrow());
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            if (winner == this) {
                listener.onLease(event);
            }
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            if (winner == null) {
                startNext();
                listener.onRefusal(refusal);
            }
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            Optional<Holder> now = holder();
            if (winner == null && !now.equals(known)) {
                known = now;
                listener.onHolder(now);
            }
        }

        private void startNext() {
            if (position == started - 1 && started < slots.size()) {
                slots.get(started).start(Duration.ZERO);
                started++;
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
