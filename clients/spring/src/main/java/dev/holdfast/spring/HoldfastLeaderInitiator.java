package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.SmartLifecycle;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;

/**
 * Publishes Spring Integration's {@link OnGrantedEvent} when this pod leads, and {@link OnRevokedEvent} when it has to
 * stop. The next pod leads when the listeners of {@link OnRevokedEvent} have returned, or after the lock's
 * {@code handOverTimeout}.
 *
 * <p>The election waits for its listeners, so they must start long work on another thread. Thread-safe.
 */
public final class HoldfastLeaderInitiator implements SmartLifecycle {

    final ElectionRunner election;

    /**
     * Creates an initiator that starts with its application.
     *
     * @param lock the name of a DistributedLock of mode Leader, which this pod names. The events have it as their role.
     * @param events if this is the application context, each listener gets {@link OnRevokedEvent} even if another one throws,
     *     and the next pod also waits for asynchronous listeners
     */
    public HoldfastLeaderInitiator(Holdfast holdfast, String lock, ApplicationEventPublisher events) {
        election = new ElectionRunner(holdfast, lock, term -> {
            Leadership leadership = new Leadership(lock, term);
            return new TermEvents(
                    term,
                    events,
                    new OnGrantedEvent(this, leadership, lock),
                    () -> new OnRevokedEvent(this, leadership, lock));
        });
    }

    @Override
    public void start() {
        election.start();
    }

    /**
     * Stops the election. If this pod leads, this returns when the listeners of {@link OnRevokedEvent} have returned. If
     * a listener calls this, it returns at once.
     */
    @Override
    public void stop() {
        election.stop();
    }

    @Override
    public void stop(Runnable callback) {
        election.stop(callback);
    }

    /** Returns true until the listeners have returned. */
    @Override
    public boolean isRunning() {
        return election.isRunning();
    }

    /** The context of the events. */
    public static final class Leadership implements Context {

        private final String lock;
        private final LeaderTerm term;

        private Leadership(String lock, LeaderTerm term) {
            this.lock = lock;
            this.term = term;
        }

        /** Returns the lease of this leadership, which has the fencing token. */
        public Lease lease() {
            return term.lease;
        }

        /** Returns false after {@link #yield}, and in each {@link OnRevokedEvent}. */
        @Override
        public boolean isLeader() {
            return term.isLeader();
        }

        /** Lets another pod lead. */
        @Override
        public void yield() {
            term.end();
        }

        @Override
        public String getRole() {
            return lock;
        }
    }
}
