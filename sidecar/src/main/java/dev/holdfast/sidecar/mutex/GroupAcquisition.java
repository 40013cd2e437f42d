package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Acquires several keys one after another, in sorted order. A request only waits for a key that sorts after those that
 * it holds, so requests cannot deadlock. The engine renews the earlier keys meanwhile. Thread-safe, and never blocks.
 */
final class GroupAcquisition {

    private final Redlock redlock;
    private final Leases leases;
    private final Terms terms;
    private final Caller caller;
    private final Tick startedAt;
    private final List<Step> steps = new ArrayList<>();
    private final CompletableFuture<Outcome> result = new CompletableFuture<>();
    private final Keeper keeper;
    private final Queue<Runnable> inputs = new ConcurrentLinkedQueue<>();
    private final AtomicInteger unfinished = new AtomicInteger();

    // These fields are accessed only by tasks that submit() runs, one at a time.
    private @Nullable Contender waiting;
    private boolean isWatching;
    private boolean isOver;

    /** Registers the lease of one key, after all keys of the group have been acquired. */
    interface Keeper {
        KeyLease keep(Key key, KeyNote note, Lease lease);
    }

    /**
     * Prepares the acquisition, which does nothing before {@link #start}.
     *
     * @param locks the engine lock of each key, in the order of {@link KeyGroup#sorted}
     */
    GroupAcquisition(
            Redlock redlock, Leases leases, SequencedMap<Key, Lock> locks, Terms terms, Caller caller, Keeper keeper) {
        this.redlock = redlock;
        this.leases = leases;
        this.terms = terms;
        this.caller = caller;
        this.keeper = keeper;
        this.startedAt = redlock.now();
        locks.forEach((key, lock) -> steps.add(new Step(steps.size(), key, lock)));
    }

    /** Starts acquiring the keys. Cancelling the future ends the wait and releases all of them. */
    CompletableFuture<Outcome> start() {
        if (!leases.reserve(steps.size())) {
            return CompletableFuture.completedFuture(new Outcome.Full(leases.most()));
        }
        result.whenComplete((_, _) -> submit(this::abort));
        leases.refuseOnStop(result);
        submit(() -> {
            if (!isOver) {
                contend(steps.getFirst());
            }
        });
        return result;
    }

    /**
     * Runs tasks one at a time, without a monitor. A monitor could deadlock, because a call into the engine may run the
     * callbacks of other keys.
     */
    private void submit(Runnable input) {
        inputs.add(input);
        if (unfinished.getAndIncrement() == 0) {
            do {
                inputs.remove().run();
            } while (unfinished.decrementAndGet() > 0);
        }
    }

    private void contend(Step step) {
        Duration left = terms.patience().minusNanos(redlock.now().leastSince(startedAt));
        waiting = redlock.contend(step.lock, left.isNegative() ? Duration.ZERO : left, step);
        waiting.start();
    }

    private void onResult(Step step, Acquisition acquisition) {
        waiting = null;
        if (!(acquisition instanceof Acquisition.Acquired(var lease))) {
            refuse(step, acquisition);
        } else if (isOver) {
            lease.release("", Departure.UNREPORTED);
        } else {
            step.lease = lease;
            if (step.index + 1 < steps.size()) {
                contend(steps.get(step.index + 1));
            } else {
                complete();
            }
        }
    }

    /**
     * Starts watching the holders of the remaining keys, once a key is found to be held. If their holder has crashed,
     * the waits for their expiry then overlap, instead of taking one full lease duration each.
     */
    private void watchKeysAfter(Step refused) {
        if (!isWatching) {
            isWatching = true;
            steps.stream().skip(refused.index + 1L).forEach(step -> redlock.watch(step.lock));
        }
    }

    private void onLease(Step step, LeaseEvent event) {
        if (step.held != null) {
            step.held.on(event);
        } else if (event instanceof LeaseEvent.Ended || event instanceof LeaseEvent.Overdue) {
            refuse(step, new Acquisition.Contended(Duration.ZERO));
        }
    }

    private void refuse(Step step, Acquisition reason) {
        abort();
        result.complete(new Outcome.KeyRefused(step.key, reason));
    }

    private void complete() {
        isOver = true;
        KeyNote.Group of = new KeyNote.Group(leases.newId(), steps.size());
        List<KeyLease> members = new ArrayList<>();
        for (Step step : steps) {
            step.held = keeper.keep(
                    step.key, leases.newNote(terms, caller, Optional.of(of)), Objects.requireNonNull(step.lease));
            members.add(step.held);
        }
        KeyGroup group = leases.addGroup(of.id(), members);
        if (leases.isStopping()) {
            result.complete(new Outcome.Stopping());
        }
        if (!result.complete(new Outcome.Acquired(group))) {
            group.giveBack();
        }
    }

    /**
     * Stops waiting, and releases the keys acquired so far. They are released as unreported: the application never saw
     * them, so a pending {@code lockDelay} must still apply to their next holder.
     */
    private void abort() {
        if (isOver) {
            return;
        }
        isOver = true;
        if (waiting != null) {
            waiting.withdraw();
        }
        for (Step step : steps) {
            if (step.lease != null) {
                step.lease.release("", Departure.UNREPORTED);
            }
            leases.giveUp();
        }
    }

    /** The acquisition of one key of the group. Its fields are accessed only by tasks that {@link #submit} runs. */
    private final class Step implements Contender.Listener {
        private final int index;
        private final Key key;
        private final Lock lock;
        private @Nullable Lease lease;
        private @Nullable KeyLease held;

        Step(int index, Key key, Lock lock) {
            this.index = index;
            this.key = key;
            this.lock = lock;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            submit(() -> GroupAcquisition.this.onResult(this, acquisition));
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            submit(() -> watchKeysAfter(this));
        }

        @Override
        public void onLease(LeaseEvent event) {
            submit(() -> GroupAcquisition.this.onLease(this, event));
        }
    }
}
