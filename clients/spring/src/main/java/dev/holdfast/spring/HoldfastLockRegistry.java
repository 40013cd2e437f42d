package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import dev.holdfast.client.Quoting;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.springframework.integration.support.locks.ExpirableLockRegistry;
import org.springframework.integration.support.locks.RenewableLockRegistry;

/**
 * A Spring Integration lock registry that stores each lock as a key of a DistributedLock of mode Mutex. The locks are
 * reentrant, and are renewed while they are held. Thread-safe.
 *
 * <p>A lock that is unlocked inside a writable transaction is released when that transaction has ended, so that the
 * next holder sees the commit. Until then, its thread can lock it again.
 *
 * <p>If a lock is lost, its thread is interrupted before another process can hold the lock. For leader election, use
 * {@link HoldfastLeaderInitiator}. Spring's {@code LockRegistryLeaderInitiator} unlocks before it publishes the
 * revocation, so two pods could work at the same time.
 */
public final class HoldfastLockRegistry implements ExpirableLockRegistry, RenewableLockRegistry {

    private static final Logger LOG = System.getLogger(HoldfastLockRegistry.class.getName());

    /** The number of cached locks at which {@link #obtain} starts to evict unused ones. */
    private static final int CACHE_SIZE_THAT_TRIGGERS_EVICTION = 100_000;

    private static final long MIN_IDLE_MILLIS_BEFORE_EVICTION = 60_000;

    /**
     * The minimum time between two eviction scans. A scan visits every lock, and evicts nothing if all were used
     * recently.
     */
    private static final Duration MIN_EVICTION_INTERVAL = Duration.ofSeconds(10);

    /**
     * The key that is used in place of an empty one. Spring's registries accept an empty key, but the sidecar does not.
     */
    private static final String EMPTY_KEY_SUBSTITUTE = "(empty)";

    private final Holdfast holdfast;
    private final String lockName;
    private final Map<String, KeyLock> locksByKey = new ConcurrentHashMap<>();
    private final AtomicBoolean hasWarnedOfTtl = new AtomicBoolean();
    private volatile long lastEvictionScanAtNanos = System.nanoTime();

    /**
     * Creates a registry whose locks are keys of one DistributedLock.
     *
     * @param lock the name of a DistributedLock of mode Mutex that is listed in this pod's annotation. If it allows
     *     several holders, {@code lock} and {@code tryLock} throw {@link IllegalStateException}, and hold nothing.
     */
    public HoldfastLockRegistry(Holdfast holdfast, String lock) {
        this.holdfast = holdfast;
        this.lockName = lock;
    }

    /**
     * Returns the lock for an object. Objects with the same {@code toString} have the same lock, and that text can have
     * any length.
     *
     * <p>With Spring Integration 7, the lock is a {@code DistributedLock} of that library. A time to live has no effect,
     * because the lock is renewed until it is unlocked.
     */
    @Override
    public Lock obtain(Object lockKey) {
        if (locksByKey.size() >= CACHE_SIZE_THAT_TRIGGERS_EVICTION
                && System.nanoTime() - lastEvictionScanAtNanos > MIN_EVICTION_INTERVAL.toNanos()) {
            lastEvictionScanAtNanos = System.nanoTime();
            expireUnusedOlderThan(MIN_IDLE_MILLIS_BEFORE_EVICTION);
        }
        return locksByKey.computeIfAbsent(lockKey.toString(), KeyLock::new).exposedLock;
    }

    /**
     * Checks that this thread holds a lock. The lock is renewed even without this call.
     *
     * @throws IllegalStateException if this thread does not hold the lock
     */
    @Override
    public void renewLock(Object lockKey) {
        KeyLock held = locksByKey.get(lockKey.toString());
        if (held == null || !held.isHeldByCurrentThread()) {
            throw new IllegalStateException("this thread does not hold " + describe(lockKey.toString()));
        }
    }

    /**
     * Checks that this thread holds a lock, like {@link #renewLock(Object)}. This overload is for Spring Integration 7.
     * The time to live is ignored, because a lock is renewed until it is unlocked.
     */
    public void renewLock(Object lockKey, Duration ttl) {
        warnThatTtlIsIgnored();
        renewLock(lockKey);
    }

    private String describe(String key) {
        return Quoting.describeKeys(lockName, List.of(key));
    }

    private void warnThatTtlIsIgnored() {
        if (!hasWarnedOfTtl.getAndSet(true)) {
            LOG.log(
                    Level.WARNING,
                    "a time to live has no effect on the keys of {0}, which are held until they are unlocked; to limit"
                            + " that, set maxHold on the DistributedLock",
                    lockName);
        }
    }

    private void releaseAndFailIfSeveralHolders(Lease lease) {
        if (lease.allowsSeveralHolders()) {
            lease.close();
            throw new IllegalStateException(
                    "a LockRegistry needs a lock with holders: 1, but " + lockName
                            + " allows several holders, so several pods could hold each key; give the registry a separate lock");
        }
    }

    @Override
    public void expireUnusedOlderThan(long age) {
        locksByKey.values().removeIf(each -> each.isUnusedFor(age));
    }

    private final class KeyLock implements Lock {

        private final String key;

        /** The object handed to callers: this lock, or its {@code DistributedLock} proxy with Spring Integration 7. */
        private final Lock exposedLock =
                DistributedLockAdapter.adapt(this, HoldfastLockRegistry.this::warnThatTtlIsIgnored);

        /**
         * Lets only one thread use the lease. It is no ReentrantLock, because JTA may end a transaction, and so release
         * the key, on another thread.
         */
        private final Semaphore localPermit = new Semaphore(1);

        private volatile long lastUsedNanos = System.nanoTime();

        // Guarded by this. The key is released when both counts are zero.
        private @Nullable Thread owner;
        private @Nullable Lease lease;
        private int holdCount;
        private int pendingReleaseCount;
        private boolean hasInterruptedOwnerThread;

        KeyLock(String key) {
            this.key = key.isEmpty() ? EMPTY_KEY_SUBSTITUTE : key;
        }

        synchronized boolean isHeldByCurrentThread() {
            return holdCount > 0
                    && isOwnedByCurrentThread()
                    && Objects.requireNonNull(lease).isHeld();
        }

        private synchronized boolean isOwnedByCurrentThread() {
            return Thread.currentThread().equals(owner);
        }

        boolean isUnusedFor(long milliseconds) {
            return localPermit.availablePermits() > 0 && System.nanoTime() - lastUsedNanos > milliseconds * 1_000_000;
        }

        @Override
        public void lock() {
            boolean wasInterrupted = false;
            while (true) {
                try {
                    lockInterruptibly();
                    break;
                } catch (InterruptedException e) {
                    wasInterrupted = true;
                }
            }
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }

        @Override
        public void lockInterruptibly() throws InterruptedException {
            while (!tryLock(1, TimeUnit.DAYS)) {
                // Another process still holds the lock.
            }
        }

        /**
         * Tries to acquire the lock, and returns false immediately if another process holds it. If that process has
         * crashed, this may wait up to one lease duration for the lock to expire.
         */
        @Override
        public boolean tryLock() {
            boolean wasInterrupted = Thread.interrupted(); // Lock.tryLock() must ignore the interrupt status.
            try {
                return tryLock(0, TimeUnit.NANOSECONDS);
            } catch (InterruptedException e) {
                wasInterrupted = true;
                return false;
            } finally {
                if (wasInterrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }

        /**
         * Tries to acquire the lock within the time, which also limits the takeover from a crashed holder. The sidecar
         * completes that in the background, so that a later call gets the lock.
         */
        @Override
        public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
            long startNanos = System.nanoTime();
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            if (tryReenter()) {
                return true;
            }
            if (!localPermit.tryAcquire(time, unit)) {
                return false;
            }
            boolean isLocked = false;
            try {
                // If the caller gave a positive timeout, pass at least 1 ns. A timeout of zero would wait for a crashed
                // holder's lease to expire, which could take longer than the caller allows.
                isLocked =
                        acquireLease(time > 0 ? Math.max(unit.toNanos(time) - (System.nanoTime() - startNanos), 1) : 0);
                return isLocked;
            } finally {
                if (!isLocked) {
                    localPermit.release();
                }
            }
        }

        private synchronized boolean tryReenter() {
            if (!isOwnedByCurrentThread()) {
                return false;
            }
            if (!Objects.requireNonNull(lease).isHeld()) {
                throw new ConcurrentModificationException(describe(key) + " was lost while this thread held it");
            }
            holdCount++;
            return true;
        }

        private boolean acquireLease(long waitNanos) throws InterruptedException {
            Optional<Lease> acquired = holdfast.tryAcquire(lockName, key, Duration.ofNanos(waitNanos));
            acquired.ifPresent(held -> {
                releaseAndFailIfSeveralHolders(held);
                synchronized (this) {
                    lease = held;
                    owner = Thread.currentThread();
                    holdCount = 1;
                }
                held.lost().thenRun(() -> interruptOwnerThread(held));
            });
            return acquired.isPresent();
        }

        private synchronized void interruptOwnerThread(Lease lost) {
            if (lease == lost && holdCount > 0) {
                hasInterruptedOwnerThread = true;
                Objects.requireNonNull(owner).interrupt();
            }
        }

        /**
         * Releases the lock.
         *
         * @throws ConcurrentModificationException if the lock was lost earlier, so that another process may have held
         *     it meanwhile
         */
        @Override
        public void unlock() {
            boolean wasHeld;
            synchronized (this) {
                if (holdCount == 0 || !isOwnedByCurrentThread()) {
                    throw new IllegalMonitorStateException("this thread does not hold " + describe(key));
                }
                wasHeld = isHeldByCurrentThread();
                if (--holdCount > 0) {
                    return;
                }
                if (hasInterruptedOwnerThread) {
                    hasInterruptedOwnerThread = false;
                    Thread.interrupted(); // Clears an interrupt that the work did not notice.
                }
                pendingReleaseCount++;
            }
            if (wasHeld
                    && OptionalLibrary.SPRING_TRANSACTIONS.isPresent()
                    && TransactionChecks.isWritableTransactionOpen()) {
                TransactionChecks.runAfterCompletion(this::releaseUnlessInUse);
            } else {
                releaseUnlessInUse();
            }
            if (!wasHeld) {
                throw new ConcurrentModificationException(describe(key) + " was lost before it was unlocked");
            }
        }

        /** Completes one {@link #unlock}. The owner may have locked the key again, or await another transaction. */
        private void releaseUnlessInUse() {
            Lease last;
            synchronized (this) {
                if (--pendingReleaseCount > 0 || holdCount > 0) {
                    return;
                }
                last = Objects.requireNonNull(lease);
                lease = null;
                owner = null;
            }
            try {
                last.close();
            } finally {
                lastUsedNanos = System.nanoTime();
                localPermit.release();
            }
        }

        @Override
        public Condition newCondition() {
            throw new UnsupportedOperationException("distributed locks have no conditions");
        }
    }
}
