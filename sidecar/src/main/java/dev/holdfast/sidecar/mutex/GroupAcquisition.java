package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Acquires several keys one after another, in sorted order. A request only waits for a key that sorts after those that
 * it holds, so requests cannot deadlock. The engine renews the earlier keys meanwhile. Thread-safe, and never blocks.
 */
final class GroupAcquisition {

    private final InternalRedlock redlock;
    private final KeyLeaseRegistry keyLeaseRegistry;
    private final BiFunction<Key, Contender.Listener, KeyWait> newKeyWait;
    private final List<KeyAcquisition> keyAcquisitions = new ArrayList<>();
    private final CompletableFuture<Outcome> result = new CompletableFuture<>();
    private final LeaseRegistrar registrar;
    private final Queue<Runnable> pendingTasks = new ConcurrentLinkedQueue<>();
    private final AtomicInteger unfinishedTaskCount = new AtomicInteger();

    // These fields are accessed only by tasks that runSerially() runs, one at a time.
    private @Nullable KeyWait currentWait;
    private boolean isWatchingHoldersOfRemainingKeys;
    private boolean isFinished;

    /** Registers the lease of one key, after all keys of the group have been acquired. */
    interface LeaseRegistrar {
        KeyLease register(Key key, KeyResumeState.GroupRef group, InternalLease lease);
    }

    /**
     * Prepares the acquisition, which does nothing before {@link #start}.
     *
     * @param locks the engine lock of each key, in the order of {@link KeyGroup#inAcquisitionOrder}
     */
    GroupAcquisition(
            InternalRedlock redlock,
            KeyLeaseRegistry keyLeaseRegistry,
            SequencedMap<Key, Lock> locks,
            BiFunction<Key, Contender.Listener, KeyWait> newKeyWait,
            LeaseRegistrar registrar) {
        this.redlock = redlock;
        this.keyLeaseRegistry = keyLeaseRegistry;
        this.newKeyWait = newKeyWait;
        this.registrar = registrar;
        locks.forEach((key, lock) -> keyAcquisitions.add(new KeyAcquisition(keyAcquisitions.size(), key, lock)));
    }

    /** Starts acquiring the keys. Cancelling the future ends the wait and releases all of them. */
    CompletableFuture<Outcome> start() {
        if (!keyLeaseRegistry.tryAcquirePermits(keyAcquisitions.size())) {
            return CompletableFuture.completedFuture(new Outcome.LimitReached(keyLeaseRegistry.maxKeys()));
        }
        result.whenComplete((_, _) -> runSerially(this::abort));
        keyLeaseRegistry.rejectOnStop(result);
        runSerially(() -> {
            if (!isFinished) {
                startAcquiringKey(keyAcquisitions.getFirst());
            }
        });
        return result;
    }

    /**
     * Runs tasks one at a time, without a monitor. A monitor could deadlock, because a call into the engine may run the
     * callbacks of other keys.
     */
    private void runSerially(Runnable task) {
        pendingTasks.add(task);
        if (unfinishedTaskCount.getAndIncrement() == 0) {
            do {
                pendingTasks.remove().run();
            } while (unfinishedTaskCount.decrementAndGet() > 0);
        }
    }

    private void startAcquiringKey(KeyAcquisition keyAcquisition) {
        currentWait = newKeyWait.apply(keyAcquisition.key, keyAcquisition);
        currentWait.start();
    }

    private void onResult(KeyAcquisition keyAcquisition, Acquisition acquisition) {
        currentWait = null;
        if (!(acquisition instanceof Acquisition.Acquired(InternalLease lease))) {
            failAcquisition(keyAcquisition, acquisition);
        } else if (isFinished) {
            lease.release("", Departure.UNREPORTED);
        } else {
            keyAcquisition.engineLease = lease;
            if (keyAcquisition.index + 1 < keyAcquisitions.size()) {
                startAcquiringKey(keyAcquisitions.get(keyAcquisition.index + 1));
            } else {
                completeGroup();
            }
        }
    }

    /**
     * Starts watching in Redis the holders of the keys that this request will acquire after {@code refused}, the key
     * that it is waiting for. A crashed holder's lease is timed from when this process first sees it. So if a crashed
     * process holds several of the keys, watching them now makes their leases run out concurrently. Otherwise the
     * request would wait one lease duration per key.
     */
    private void watchHoldersOfKeysAfter(KeyAcquisition refused) {
        if (!isWatchingHoldersOfRemainingKeys) {
            isWatchingHoldersOfRemainingKeys = true;
            keyAcquisitions.stream()
                    .skip(refused.index + 1L)
                    .forEach(keyAcquisition -> redlock.watch(keyAcquisition.lock));
        }
    }

    private void onLease(KeyAcquisition keyAcquisition, LeaseEvent event) {
        if (keyAcquisition.keyLease != null) {
            keyAcquisition.keyLease.onLeaseEvent(event);
        } else if (event instanceof LeaseEvent.Ended || event instanceof LeaseEvent.Overdue) {
            failAcquisition(keyAcquisition, new Acquisition.Contended(Duration.ZERO));
        }
    }

    private void failAcquisition(KeyAcquisition keyAcquisition, Acquisition reason) {
        abort();
        result.complete(new Outcome.GroupRefused(keyAcquisition.key, reason));
    }

    private void completeGroup() {
        isFinished = true;
        KeyResumeState.GroupRef groupRef =
                new KeyResumeState.GroupRef(keyLeaseRegistry.newLeaseId(), keyAcquisitions.size());
        List<KeyLease> members = new ArrayList<>();
        for (KeyAcquisition keyAcquisition : keyAcquisitions) {
            keyAcquisition.keyLease = registrar.register(
                    keyAcquisition.key, groupRef, Objects.requireNonNull(keyAcquisition.engineLease));
            members.add(keyAcquisition.keyLease);
        }
        KeyGroup group = keyLeaseRegistry.addGroup(groupRef.id(), members);
        if (keyLeaseRegistry.isStopping()) {
            result.complete(new Outcome.Stopping());
        }
        if (!result.complete(new Outcome.Acquired(group))) {
            group.releaseUnacknowledged();
        }
    }

    /**
     * Stops waiting, and releases the keys acquired so far.
     *
     * <p>The application never learned that it held these keys, so each is released as unused. Such a release keeps a
     * pending {@code lockDelay}: if the key's previous holder crashed, the next holder must still wait for the rest of
     * that delay.
     */
    private void abort() {
        if (isFinished) {
            return;
        }
        isFinished = true;
        if (currentWait != null) {
            currentWait.withdraw();
        }
        for (KeyAcquisition keyAcquisition : keyAcquisitions) {
            if (keyAcquisition.engineLease != null) {
                keyAcquisition.engineLease.release("", Departure.UNREPORTED);
            }
            keyLeaseRegistry.releasePermit();
        }
    }

    /** The acquisition of one key of the group. Its fields are accessed only by tasks that {@link #runSerially} runs. */
    private final class KeyAcquisition implements Contender.Listener {
        private final int index;
        private final Key key;
        private final Lock lock;
        private @Nullable InternalLease engineLease;
        private @Nullable KeyLease keyLease;

        KeyAcquisition(int index, Key key, Lock lock) {
            this.index = index;
            this.key = key;
            this.lock = lock;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            runSerially(() -> GroupAcquisition.this.onResult(this, acquisition));
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            runSerially(() -> watchHoldersOfKeysAfter(this));
        }

        @Override
        public void onLease(LeaseEvent event) {
            runSerially(() -> GroupAcquisition.this.onLease(this, event));
        }
    }
}
