package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Leader election on one lock. It campaigns until it is stopped, and campaigns again after each loss. Thread-safe.
 *
 * <ol>
 *   <li>Campaign: wait in the lock's queue. While a {@link Condition} is not met, only watch who holds the lock.
 *   <li>Lead: notify the observers, and grant the application a validity with each response.
 *   <li>Hand over: stop extending the validity, and wait until the granted validity has expired. This step is skipped
 *       if the application resigns or the lease is lost.
 *   <li>Release: notify the observers, wait for them, and release the lease unless it is already lost.
 *   <li>Back off briefly, so that another process can acquire the lock. Then start again.
 * </ol>
 *
 * <p>The election calls observers in order, on its own thread, and before it releases the lock. By the time an observer
 * returns from {@link ElectionEvent.Lost}, all work that it does as leader must have stopped.
 */
public final class Election implements AutoCloseable {

    private final InternalElection election;

    /**
     * Creates an election, which does not campaign until {@link #start} is called.
     *
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     */
    public Election(Redlock redlock, Lock lock) {
        this.election = new InternalElection((InternalRedlock) redlock, lock);
    }

    /** Adds an observer. Call it before {@link #start}, or the observer misses events. */
    public void observe(Consumer<ElectionEvent> observer) {
        election.observe(observer);
    }

    /** Starts campaigning, or continues a resumed term. Call it once. */
    public void start() {
        election.start();
    }

    /** The lock's name. */
    public String lock() {
        return election.lock();
    }

    /** The lock's current settings. A call of {@link #change} shows here only after the election has processed it. */
    public Lock settings() {
        return election.settings();
    }

    /** How many processes may lead at once. */
    public int holders() {
        return election.holders();
    }

    /** The holder name of this process, under which other processes see it. */
    public String holder() {
        return election.holder();
    }

    /** The status of each Redis node, by node index. */
    public List<NodeStatus> nodes() {
        return election.nodes();
    }

    /** The number of Redis nodes that form a quorum. */
    public int quorum() {
        return election.quorum();
    }

    /** A condition without which this process must not lead. */
    public enum Condition {
        /**
         * At least one of the application's containers is running. The condition also counts as met before the first
         * container has started.
         */
        RUNNING,
        /** The application reports that it is healthy. */
        HEALTHY,
        /** This process holds all of its locks that precede this one in the fixed order in which it acquires locks. */
        IN_ORDER
    }

    /**
     * Returns the current leadership state without granting validity, for display, metrics and logs. To respond to an
     * application, use {@link #promise}.
     */
    public Leadership leadership() {
        return election.leadership();
    }

    /**
     * Grants validity to the application, and returns the current leadership state for a response to it. No other
     * process takes over before the result's {@code validFor} has passed, unless the application {@link #resign
     * resigns} or this election is {@link #close closed}. The validity is at most ten seconds.
     */
    public Leadership promise() {
        return election.promise();
    }

    /** Grants validity like {@link #promise()}, but up to {@code atMost}. A hand-over may then take that long. */
    public Leadership promise(Duration atMost) {
        return election.promise(atMost);
    }

    /**
     * Releases the lock immediately. Call it when the application has stopped its work under this fencing token.
     *
     * @param standDown the backoff before this process campaigns again; one second if empty
     * @return whether this process led under that token; completes when the lock is released
     */
    public CompletableFuture<Boolean> resign(long fencingToken, Optional<Duration> standDown) {
        return election.resign(fencingToken, standDown);
    }

    /**
     * Begins a hand-over. This process keeps leading until the validity that it has granted expires, which takes up to
     * ten seconds after {@link #promise()}. In a sidecar, the hand-over also waits for a worker that is still stopping,
     * so it can take longer.
     *
     * @param standDown the backoff before this process campaigns again; one second if empty
     * @return whether this process leads; completes when the hand-over has begun
     */
    public CompletableFuture<Boolean> handOver(Optional<Duration> standDown) {
        return election.handOver(standDown);
    }

    /**
     * Hands the lock over to a named successor, if this process leads with this fencing token. Another process may take
     * the lock if the successor is not waiting for it, or does not take it within 300 ms (one second across clusters).
     */
    public void handOver(long token, String successor) {
        election.handOver(token, successor);
    }

    /** The remaining validity that has been granted to the application. Zero if this process does not lead. */
    public Duration promisedFor() {
        return election.promisedFor();
    }

    /**
     * Sets whether a condition is met. At first, all conditions are met. While one is not met, this process does not
     * campaign, and hands the lock over if it leads.
     */
    public void allow(Condition condition, boolean met) {
        election.allow(condition, met);
    }

    /**
     * Suspends campaigning, or resumes it immediately. Unlike an unmet {@link Condition}, a suspension does not end the
     * current term. Observers receive {@link ElectionEvent.HolderChanged} if this process was waiting for the lock.
     */
    public void suspend(boolean isSuspended) {
        election.suspend(isSuspended);
    }

    /**
     * Whether campaigning is suspended. A call of {@link #suspend} shows here only after the election has processed it.
     */
    public boolean isSuspended() {
        return election.isSuspended();
    }

    /** Whether all conditions are met. A call of {@link #allow} shows here only after the election has processed it. */
    public boolean mayLead() {
        return election.mayLead();
    }

    /** The conditions that are not met. */
    public Set<Condition> unmet() {
        return election.unmet();
    }

    /**
     * Changes the lock's settings. A lease that is already held keeps its duration, but gets the new {@code maxHold}.
     * The next campaign uses all new settings. If the lock now allows fewer holders, the holders of the removed slots
     * hand over.
     *
     * @throws IllegalArgumentException if the name differs, or the lease duration does not fit the node set. Then
     *     nothing changes
     */
    public void change(Lock newSettings) {
        election.change(newSettings);
    }

    /**
     * Stops campaigning. If this process leads, it begins a hand-over, and leads until the granted validity has
     * expired.
     */
    public void stop() {
        election.stop();
    }

    /**
     * Like {@link #stop()}, but also keeps the lock until {@code applicationEnded} completes or {@link #close} is
     * called.
     */
    public void stop(CompletionStage<?> applicationEnded) {
        election.stop(applicationEnded);
    }

    /**
     * Stops the election and releases the lock immediately. Call it only when the application has stopped its work.
     * Blocks for at most two seconds.
     */
    @Override
    public void close() {
        election.close();
    }

    /**
     * Blocks after {@link #stop} until this process neither leads nor campaigns, or until the given timeout has passed.
     */
    public void await(Duration timeout) {
        election.await(timeout);
    }
}
