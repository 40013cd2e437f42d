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
 * Contends for a lock until it acquires the lock, has waited long enough, or withdraws. Thread-safe.
 *
 * <p>A lock with several holders has a slot for each. The contender tries one slot after the other, beginning with a
 * random one. If all slots are held, it waits for all of them, and takes the first that becomes free.
 */
public final class Contender {

    /** Waits forever. */
    public static final Duration FOREVER = Patience.FOREVER;

    /** Waits only while the holder seems to have vanished, for little more than one lease of that holder at most. */
    public static final Duration WHILE_VANISHED = Patience.WHILE_VANISHED;

    /**
     * Like {@link #WHILE_VANISHED}, but does not wait for a holder whose lease, by the wall clocks, still runs. So a holder
     * that lives causes a refusal at once. If the clocks differ, the refusal comes with its next renewal or its release.
     */
    public static final Duration WHILE_OVERDUE = Patience.WHILE_OVERDUE;

    private final Contenders contenders;
    private final Lock lock;
    private final Listener listener;
    private final Tick startedAt;

    /** In the order in which they start. */
    private final List<SlotContender> slots;

    /** Takes the place of the slots in a contender from {@link Redlock#resume}. */
    private final @Nullable Resumption resumption;

    private volatile boolean staysBehind;

    // Only callbacks use these fields. They run one at a time.
    private final List<Acquisition> refusals = new ArrayList<>(1);
    private int started = 1;
    private @Nullable OfSlot winner;
    private Optional<Holder> known = Optional.empty();

    /** @param callbacks runs the listener */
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

    /** A contender that only resumes the saved lease of this slot. */
    Contender(Contenders contenders, Lock lock, int slot, Listener listener) {
        this.contenders = contenders;
        this.lock = lock;
        this.listener = listener;
        this.startedAt = contenders.engine.now();
        this.slots = List.of();
        this.resumption = new Resumption(contenders, lock, slot, listener, contenders.engine.environment.callbacks());
    }

    /** Begins to contend. Call once. */
    public void start() {
        if (resumption != null) {
            resumption.start();
        } else if (staysBehind) { // It makes no first attempt, whose refusal would start the next slot.
            slots.forEach(slot -> slot.start(Duration.ZERO));
        } else {
            slots.getFirst().start(Duration.ZERO);
        }
    }

    /**
     * Sets its standing among the waiters of other processes, before or after {@link #start}. At first it is {@link
     * Standing#WORKS}. Has no effect on a contender that does not wait in the queue.
     *
     * @hidden
     */
    public void stand(Standing standing) {
        stand(standing, 0);
    }

    /**
     * Like {@link #stand(Standing)}, behind the waiters of the same standing and a lower preference.
     *
     * @hidden
     */
    public void stand(Standing standing, int preference) {
        stand(standing, preference, false);
    }

    /**
     * Like {@link #stand(Standing, int)}.
     *
     * @param isAsking whether {@link Redlock#askingWaiter} finds it while its standing is better than {@link Standing#IDLE}
     * @hidden
     */
    public void stand(Standing standing, int preference, boolean isAsking) {
        staysBehind = standing.headStart(preference) > 0;
        slots.forEach(slot -> slot.stand(standing, preference, isAsking && standing.compareTo(Standing.IDLE) < 0));
    }

    /**
     * Begins to watch the lock, and contends after a while. In the meantime it leaves the lock to others, but already
     * watches the holder's record, in case the holder has crashed.
     *
     * @param standDown how long it does not contend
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
     * The lock's holder, as a quorum of nodes showed it last. One of the holders if there are several. Never this process,
     * because nodes may still show a lease of an earlier one in this pod, or a lease that this one does not use yet.
     */
    public Optional<Holder> holder() {
        return slots.stream()
                .flatMap(slot -> slot.holder().stream())
                .filter(holder -> !holder.pod().equals(contenders.claims.holder))
                .findFirst();
    }

    /**
     * Whether this process could take the lock now, if it did not stand down. If there is a {@link #holder}, that one has
     * not renewed for a whole lease.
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

    private final class OfSlot implements Listener {
        private final int position;

        OfSlot(int position) {
            this.position = position;
        }

        @Override
        public void onResult(Acquisition result) {
            if (winner != null) {
                return; // This slot's contender withdraws, and releases a lease that it acquired meanwhile.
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

        /** The result. Called once. Only {@link #onLease} follows. */
        void onResult(Acquisition acquisition);

        /** A change of the lease, after it was acquired. */
        default void onLease(LeaseEvent event) {}

        /** An attempt failed, and the contender keeps waiting. */
        default void onRefusal(Acquisition refusal) {}

        /**
         * Another process holds the lock now, or none does. If many contenders of this process wait for one lock, only
         * the first four receive each change. {@link Contender#holder} is current for all.
         */
        default void onHolder(Optional<Holder> holder) {}
    }
}
