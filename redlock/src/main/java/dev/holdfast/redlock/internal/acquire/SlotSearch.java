package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Contender.Listener;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Acquires any one slot of a lock with several holders, for one caller. Thread-safe.
 *
 * <p><b>Problem.</b> Each slot is a separate lock on the Redis nodes. Trying them in turn takes a round trip for each.
 * Trying all at once takes slots from other callers for a moment. And waiting for all of them takes memory and polls
 * for each slot, which a thousand callers cannot all get.
 *
 * <p><b>Steps.</b>
 *
 * <ol>
 *   <li>A {@link SlotContender} tries a random slot, and waits for it if it is held.
 *   <li>After its first refusal, {@link SlotScanner} reads all slots in one round trip. Those that may be free are
 *       tried in turn.
 *   <li>If the caller still waits, it waits for all slots once {@link SlotWatchLimiter} allows that.
 *   <li>A caller whose wait ends before that scans once more. If that shows an overdue holder, the caller waits for the
 *       proof that it is gone.
 * </ol>
 *
 * <p><b>Invariants.</b> A waiting contender makes no attempt while another one does. The first slot that is acquired wins, and the contenders of the others are withdrawn and
 * dropped. The listener receives exactly one result.
 *
 * <p><b>Threading.</b> All state changes run in engine tasks, and so do the listeners of the slots. The caller's
 * listener runs outside of them, in order, on the callback executor.
 */
final class SlotSearch implements Acquirer, SlotScanner.Reader, SlotWatchLimiter.Watcher {

    private static final Acquisition NO_REFUSAL = new Acquisition.Cancelled();

    private final ContenderContext contenderContext;
    private final Engine engine;
    private final LockCall call;
    private final Listener listener;
    private final SerialExecutor listenerEvents;
    private final SerialExecutor slotEvents;
    private final Executor callbacks;
    private final int firstSlot;

    /** The slots whose contenders have no result yet, or the one that has won. */
    private final List<Slot> slots = new CopyOnWriteArrayList<>();

    // Only engine tasks use the fields below.
    private final Queue<Integer> slotsToTry = new ArrayDeque<>(0);
    private Consumer<Acquirer> applyPriority = _ -> {};
    private boolean yieldsToHigherPriorityWaiters;
    private Step step = Step.FIRST_SLOT;
    private boolean mayWatchAllSlots;
    private boolean hasTriedOverdueSlot;
    private @Nullable Slot winner;

    /** The refusal after which the lock may be free soonest. */
    private Acquisition refusal = NO_REFUSAL;

    private enum Step {
        /** The first slot has not been refused yet. */
        FIRST_SLOT,
        /** A scan or the attempts that follow it are in flight, while the caller also waits for its first slot. */
        SEARCHING,
        WAITING_FOR_FIRST_SLOT,
        WAITING_FOR_ALL_SLOTS,
        /** A scan or the attempts that follow it are in flight, and the caller's wait is over. */
        LAST_SEARCH,
        FINISHED
    }

    /**
     * Creates a search, which does nothing until {@link #start}.
     *
     * @param callbacks runs the listener
     */
    SlotSearch(ContenderContext contenderContext, LockCall call, Listener listener, Executor callbacks) {
        this.contenderContext = contenderContext;
        this.engine = contenderContext.engine;
        this.call = call;
        this.listener = listener;
        this.callbacks = callbacks;
        this.listenerEvents = new SerialExecutor(engine.environment, Long.MAX_VALUE);
        this.slotEvents = new SerialExecutor(engine.environment, Long.MAX_VALUE);
        this.firstSlot = (int) (engine.environment.random().nextDouble() * lock().holders());
    }

    @Override
    public Lock lock() {
        return call.lock();
    }

    @Override
    public void start(Duration initialBackoff) {
        engine.run(() -> {
            if (step == Step.FINISHED) {
                return;
            }
            // A caller that backs off or yields joins the queue without an attempt, so no refusal would start a scan.
            if (initialBackoff.isPositive() || yieldsToHigherPriorityWaiters) {
                watchAllSlots(contender -> contender.start(initialBackoff));
            } else {
                addSlot(firstSlot, call, false).start(Duration.ZERO);
            }
        });
    }

    @Override
    public void setPriority(CandidatePriority priority, int preference, boolean isRequestingLock) {
        engine.run(() -> {
            yieldsToHigherPriorityWaiters = priority.headStartForPreferredWaitersNanos(preference) > 0;
            applyPriority = contender -> contender.setPriority(priority, preference, isRequestingLock);
            slots.forEach(slot -> applyPriority.accept(slot.contender));
        });
    }

    @Override
    public void withdraw() {
        engine.run(() -> {
            finish(new Acquisition.Cancelled());
            if (winner != null) {
                winner.contender.withdraw();
            }
        });
    }

    @Override
    public void stopWaiting() {
        engine.run(() -> finish(new Acquisition.Cancelled()));
    }

    @Override
    public boolean isAcquirable() {
        return slots.stream().anyMatch(slot -> slot.contender.isAcquirable());
    }

    @Override
    public Stream<Holder> holders() {
        return slots.stream().flatMap(slot -> slot.contender.holders());
    }

    // The methods below run in engine tasks.

    @Override
    public void onMayWatchAllSlots() {
        mayWatchAllSlots = true;
        if (step == Step.WAITING_FOR_FIRST_SLOT) {
            search(); // Other slots may have become free meanwhile.
        }
    }

    @Override
    public boolean isFinished() {
        return step == Step.FINISHED;
    }

    private SlotContender addSlot(int index, LockCall slotCall, boolean isFromScan) {
        Slot slot = new Slot(index, slotCall, isFromScan);
        slots.add(slot);
        applyPriority.accept(slot.contender);
        slot.contender.attemptOnlyIf(() -> slots.stream().noneMatch(other -> other.contender.isTakingSlot()));
        return slot.contender;
    }

    private void watchAllSlots(Consumer<SlotContender> start) {
        step = Step.WAITING_FOR_ALL_SLOTS;
        unwatchedSlots().forEach(index -> start.accept(addSlot(index, call, false)));
    }

    /** The slots that have no contender, in an order that differs between callers. */
    private List<Integer> unwatchedSlots() {
        BitSet watched = new BitSet();
        slots.forEach(slot -> watched.set(slot.index));
        return Stream.iterate(firstSlot, index -> (index + 1) % lock().holders())
                .limit(lock().holders())
                .filter(index -> !watched.get(index))
                .toList();
    }

    private void search() {
        step = Step.SEARCHING;
        contenderContext.slotScanner.submit(this);
    }

    @Override
    public void onObserved(int node, int slot, Reply.Observed seen) {
        // The release of this process's own stale record reaches the node before any later attempt.
        if (!contenderContext.claimRegistry.releaseIfOwnStaleRecord(node, lock(), slot, seen.record())) {
            contenderContext.cacheObservation(lock().slotName(slot), node, seen);
        }
    }

    @Override
    public void onScanned(Tick scannedAt, Optional<Acquisition> failure) {
        if (step == Step.FINISHED) {
            return;
        }
        if (slots.isEmpty()) {
            step = Step.LAST_SEARCH;
        }
        if (failure.isPresent()) {
            refusal = failure.get();
        } else {
            chooseSlotsToTry(scannedAt);
        }
        tryNextSlot();
    }

    private void chooseSlotsToTry(Tick scannedAt) {
        Tick now = engine.now();
        Optional<Integer> overdue = Optional.empty();
        refusal = NO_REFUSAL;
        for (int index : unwatchedSlots()) {
            RecordWatch watch = contenderContext.cachedWatch(lock().slotName(index));
            long until = watch == null ? 0 : watch.nanosUntilAcquirable("", scannedAt, now);
            Optional<Acquisition> taken = watch == null || until == 0
                    ? Optional.empty()
                    : Attempt.determineRefusal(engine, watch, scannedAt, Duration.ofNanos(until));
            if (watch == null || taken.isEmpty()) {
                slotsToTry.add(index);
            } else {
                noteRefusal(taken.get());
                if (overdue.isEmpty() && watch.isHolderOverdue(scannedAt, now, engine.environment.wallMicros())) {
                    overdue = Optional.of(index);
                }
            }
        }
        // One proof is enough, because the leases of all overdue holders are timed from this scan.
        if (step == Step.LAST_SEARCH && !hasTriedOverdueSlot && overdue.isPresent()) {
            hasTriedOverdueSlot = true;
            step = Step.SEARCHING; // If another caller takes that slot over, a further scan finds the other
            // overdue ones.
            slotsToTry.add(overdue.get());
        }
    }

    private void tryNextSlot() {
        Integer next = slotsToTry.poll();
        if (next != null) {
            addSlot(next, new LockCall(lock(), new WaitMode.NoWait(), engine.now(), 0), true)
                    .start(Duration.ZERO);
        } else if (step == Step.LAST_SEARCH) {
            finish(refusal);
        } else if (slots.isEmpty()) {
            search();
        } else if (mayWatchAllSlots || contenderContext.slotWatchLimiter.tryAcquire(this)) {
            watchAllSlots(contender -> contender.startWaiting(refusal));
            refusal = NO_REFUSAL;
        } else {
            step = Step.WAITING_FOR_FIRST_SLOT;
        }
    }

    private void noteRefusal(Acquisition next) {
        if (retryAfter(next).compareTo(retryAfter(refusal)) <= 0) {
            refusal = next;
        }
    }

    /** How long until the lock may be free after this refusal, or {@link Contender#FOREVER} if that is unknown. */
    private static Duration retryAfter(Acquisition refusal) {
        return switch (refusal) {
            case Acquisition.HeldByAnother(var _, var retryAfter) -> retryAfter;
            case Acquisition.Contended(var retryAfter) -> retryAfter;
            case Acquisition.Kept(var left) -> left;
            case Acquisition.NoQuorum _, Acquisition.Cancelled _, Acquisition.Acquired _ -> Contender.FOREVER;
        };
    }

    private void letNextSlotAttempt() {
        slots.stream()
                .map(slot -> slot.contender)
                .filter(SlotContender::isAcquirable)
                .forEach(SlotContender::evaluateNextAttempt);
    }

    private void onSlotRefused(Slot slot, Acquisition reason) {
        slots.remove(slot);
        if (reason instanceof Acquisition.Cancelled) { // The engine is closed or drained.
            finish(reason);
        } else if (slot.isFromScan) {
            if (reason instanceof Acquisition.NoQuorum) { // The other slots are on the same nodes.
                slotsToTry.clear();
                refusal = reason;
            }
            noteRefusal(reason);
            tryNextSlot();
        } else if (step == Step.WAITING_FOR_ALL_SLOTS) {
            noteRefusal(reason);
            if (slots.isEmpty()) {
                finish(refusal);
            }
        } else if (step != Step.SEARCHING) {
            search();
        }
    }

    private void finish(Acquisition result) {
        if (step == Step.FINISHED) {
            return;
        }
        step = Step.FINISHED;
        // Withdrawing also releases a lease that another slot has got meanwhile.
        slots.stream().filter(slot -> slot != winner).forEach(slot -> slot.contender.withdraw());
        slots.removeIf(slot -> slot != winner);
        slotsToTry.clear();
        contenderContext.slotWatchLimiter.release(this);
        callListener(() -> listener.onResult(result));
    }

    private void callListener(Runnable notice) {
        listenerEvents.add(notice);
        engine.runAfterTask(() -> callbacks.execute(listenerEvents::drain));
    }

    /** The contender of one slot, and its listener. */
    private final class Slot implements Listener {
        private final int index;
        private final SlotContender contender;

        /** Whether the contender only makes an attempt on a slot that a scan has chosen. */
        private final boolean isFromScan;

        Slot(int index, LockCall slotCall, boolean isFromScan) {
            this.index = index;
            this.isFromScan = isFromScan;
            this.contender = new SlotContender(contenderContext, slotCall, index, this, slotEvents, engine::run);
        }

        @Override
        public void onResult(Acquisition result) {
            if (step == Step.FINISHED) {
                return;
            }
            if (result instanceof Acquisition.Acquired) {
                winner = this;
                finish(result);
            } else {
                onSlotRefused(this, result);
                letNextSlotAttempt();
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            if (winner == this) {
                callListener(() -> listener.onLease(event));
            }
        }

        @Override
        public void onRefusal(Acquisition reason) {
            if (step == Step.FIRST_SLOT) {
                search();
            }
            letNextSlotAttempt();
            if (step != Step.FINISHED) {
                callListener(() -> listener.onRefusal(reason));
            }
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            if (step != Step.FINISHED) {
                callListener(() -> listener.onHolder(holder));
            }
        }
    }
}
