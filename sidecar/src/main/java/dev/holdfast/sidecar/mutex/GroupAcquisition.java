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
 * Acquires several keys one after another. A request waits only for a key above those that it holds, so requests never
 * wait in a cycle. The engine renews the earlier keys meanwhile. Thread-safe, and never blocks.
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

    // Only inputs use these fields.
    private @Nullable Contender waiting;
    private boolean isWatching;
    private boolean isOver;

    /** Registers a key whose group is complete. */
    interface Keeper {
        KeyLease keep(Key key, KeyNote note, Lease lease);
    }

    /** @param locks the lock of each key, in the order of {@link KeyGroup#sorted} */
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

    /** If the caller cancels the future, the wait ends and all keys are released. */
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

    /** Runs inputs one at a time. A monitor could deadlock, because a call of the engine may run the callbacks of other keys. */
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

    /** Without this, each key of a crashed holder would take a whole lease of its own. */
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

    /** No application has seen these keys, so a pending {@code lockDelay} must still apply to their next holder. */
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

    /** One key. Only inputs use its fields. */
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
