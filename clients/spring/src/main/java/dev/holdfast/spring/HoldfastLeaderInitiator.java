package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.SmartLifecycle;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;

/**
 * Publishes Spring Integration's {@link OnGrantedEvent} when this pod becomes the leader, and {@link OnRevokedEvent}
 * when it has to stop leading. The next pod takes over once the listeners of {@link OnRevokedEvent} have returned. If
 * a listener still runs when the lease expires, the process exits.
 *
 * <p>The election blocks while its listeners run, so they must start long-running work on another thread. Thread-safe.
 */
public final class HoldfastLeaderInitiator implements SmartLifecycle {

    final ElectionRunner electionRunner;

    /**
     * Creates an initiator, which Spring starts together with the application.
     *
     * @param lock the name of a DistributedLock of mode Leader that is listed in this pod's annotation. It is also the
     *     role of the events.
     * @param events the publisher for the events. If it is the application context, every listener receives
     *     {@link OnRevokedEvent} even if another one throws, and the hand-over also waits for asynchronous listeners.
     */
    public HoldfastLeaderInitiator(Holdfast holdfast, String lock, ApplicationEventPublisher events) {
        electionRunner = new ElectionRunner(holdfast, lock, term -> {
            Leadership leadership = new Leadership(lock, term);
            return new TermEventPublisher(
                    events,
                    new OnGrantedEvent(this, leadership, lock),
                    () -> new OnRevokedEvent(this, leadership, lock));
        });
    }

    @Override
    public void start() {
        electionRunner.start();
    }

    /**
     * Stops the election. If this pod is the leader, this blocks until the listeners of {@link OnRevokedEvent} have
     * returned. When called from a listener, it returns immediately.
     */
    @Override
    public void stop() {
        electionRunner.stop();
    }

    @Override
    public void stop(Runnable callback) {
        electionRunner.stop(callback);
    }

    /**
     * Returns whether the election is running. After {@link #stop()}, this stays true until the listeners have
     * returned.
     */
    @Override
    public boolean isRunning() {
        return electionRunner.isRunning();
    }

    /** One leadership term of this pod, which the events carry as their {@link Context}. */
    public static final class Leadership implements Context {

        private final String lockName;
        private final LeaderTerm term;

        private Leadership(String lock, LeaderTerm term) {
            this.lockName = lock;
            this.term = term;
        }

        /** Returns the lease of this term, which carries the fencing token. */
        public Lease lease() {
            return term.lease;
        }

        /**
         * Returns whether this term is still active. It is false after {@link #yield}, and during
         * {@link OnRevokedEvent}.
         */
        @Override
        public boolean isLeader() {
            return term.isLeader();
        }

        /** Resigns: ends this term, so that another pod can become the leader. */
        @Override
        public void yield() {
            term.markEnded();
        }

        @Override
        public String getRole() {
            return lockName;
        }
    }
}
