package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.SmartLifecycle;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;

/**
 * Publishes Spring Integration's {@link OnGrantedEvent} when this pod leads, and {@link OnRevokedEvent} when it has to
 * stop. The next pod leads when the listeners of {@link OnRevokedEvent} have returned, or after 30 seconds.
 *
 * <p>The election waits for its listeners, so they must start long work on another thread. Thread-safe.
 */
public final class HoldfastLeaderInitiator implements SmartLifecycle {

    private static final Logger LOG = System.getLogger(HoldfastLeaderInitiator.class.getName());

    private final Holdfast holdfast;
    private final String lock;
    private final ApplicationEventPublisher events;

    /** The thread of the running election, or null. */
    private volatile @Nullable Thread election;

    /** The thread of the last election, or null. After {@link #stop}, it runs until the listeners have returned. */
    private volatile @Nullable Thread last;

    /** The thread that runs the listeners of {@link OnRevokedEvent}, or null. */
    private volatile @Nullable Thread revocation;

    /**
     * Creates an initiator that starts with its application.
     *
     * @param lock the name of a DistributedLock of mode Leader, which this pod names. The events have it as their role.
     */
    public HoldfastLeaderInitiator(Holdfast holdfast, String lock, ApplicationEventPublisher events) {
        this.holdfast = holdfast;
        this.lock = lock;
        this.events = events;
    }

    @Override
    public synchronized void start() {
        if (election == null) {
            Thread next = new Thread(this::campaign, "holdfast-" + lock);
            election = next;
            last = next;
            next.start();
        }
    }

    /**
     * Stops the election. If this pod leads, this returns when the listeners of {@link OnRevokedEvent} have returned. If
     * a listener calls this, it returns at once.
     */
    @Override
    public void stop() {
        Thread stopped;
        synchronized (this) {
            election = null;
            stopped = last;
        }
        if (stopped != null && isListener()) {
            new Thread(() -> end(stopped), "holdfast-stop").start();
        } else if (stopped != null) {
            end(stopped);
        }
    }

    private boolean isListener() {
        Thread current = Thread.currentThread();
        return current == last || current == revocation;
    }

    /** Lets Spring limit how long it waits, because a listener that calls {@link System#exit} never returns. */
    @Override
    public void stop(Runnable callback) {
        if (isListener()) {
            SmartLifecycle.super.stop(callback);
        } else {
            new Thread(() -> SmartLifecycle.super.stop(callback), "holdfast-stop").start();
        }
    }

    private void end(Thread stopped) {
        try {
            do {
                stopped.interrupt(); // Repeated, because a listener may swallow an interrupt.
                stopped.join(100);
            } while (stopped.isAlive());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns true until the listeners have returned, because Spring does not wait for a component that is not running. */
    @Override
    public boolean isRunning() {
        Thread thread = last;
        return thread != null && thread.isAlive();
    }

    private void campaign() {
        while (election == Thread.currentThread()) {
            try {
                try {
                    holdfast.leader(lock).run(this::lead);
                } catch (RuntimeException | Error e) {
                    LOG.log(Level.ERROR, "the election of " + lock + " failed and starts again", e);
                    Thread.sleep(1000);
                }
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void lead(Lease lease) throws InterruptedException {
        if (election != Thread.currentThread()) {
            throw new InterruptedException("the election was stopped");
        }
        Leadership leadership = new Leadership(lock, lease);
        lease.lost().thenRun(leadership::yield); // A listener may have swallowed the interrupt.
        try {
            events.publishEvent(new OnGrantedEvent(this, leadership, lock));
            leadership.yielded.await();
        } finally {
            revoke(leadership);
        }
    }

    /**
     * Runs the listeners on a thread that nobody interrupts, and join ignores interrupts. Otherwise a listener could
     * return, and the next pod could lead, before the work has ended.
     */
    private void revoke(Leadership leadership) {
        CompletableFuture.runAsync(() -> events.publishEvent(new OnRevokedEvent(this, leadership, lock)), listeners -> {
                    Thread thread = new Thread(listeners, "holdfast-" + lock + "-revoked");
                    revocation = thread;
                    thread.start();
                })
                .join();
    }

    /** The context of the events. */
    public static final class Leadership implements Context {

        private final String lock;
        private final Lease lease;
        private final CountDownLatch yielded = new CountDownLatch(1);

        private Leadership(String lock, Lease lease) {
            this.lock = lock;
            this.lease = lease;
        }

        /** Returns the lease of this leadership, which has the fencing token. */
        public Lease lease() {
            return lease;
        }

        @Override
        public boolean isLeader() {
            return lease.isHeld();
        }

        /** Lets another pod lead. */
        @Override
        public void yield() {
            yielded.countDown();
        }

        @Override
        public String getRole() {
            return lock;
        }
    }
}
