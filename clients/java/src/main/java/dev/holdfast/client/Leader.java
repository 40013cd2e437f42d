package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimestampedResponse;
import dev.holdfast.client.Sidecar.Response.Held;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/** Leader election on one lock of mode Leader. Get an instance from {@link Holdfast#leader}. Thread-safe. */
public final class Leader {

    private static final Logger LOG = System.getLogger(Leader.class.getName());

    private static final Duration POLL_RETRY_DELAY = Duration.ofMillis(100);

    /** Work that returns faster than this causes a warning, because it has probably only started a background task. */
    private static final Duration MIN_EXPECTED_WORK_DURATION = Duration.ofSeconds(1);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar rootSidecar;
    private final AtomicBoolean isRunning = new AtomicBoolean();

    /**
     * The fencing token of the last term, so that no work starts twice under one token. Only the thread in {@link #run}
     * uses it.
     */
    private long lastUsedFencingToken;

    private boolean hasWarnedThatWorkReturnedEarly;

    /** The polling state of the current call of {@link #run}, or of the last one. */
    private volatile WorkerState latestWorker = new WorkerState();

    Leader(String lock, Holdfast holdfast, Sidecar rootSidecar) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.rootSidecar = rootSidecar;
    }

    /**
     * Runs work whenever this call leads. Among all processes in all pods that call it, one is the leader.
     *
     * <p>The work runs on a thread of its own, which is interrupted when it must hand over, or has lost the lock. As
     * soon as the work has ended, the next leader takes over, and this method waits until it leads again. It returns
     * when the work ends by itself, and throws what the work throws. If the work outlives its lease, {@linkplain
     * Holdfast#exitOnOverrun the process exits}.
     *
     * @throws InterruptedException if the calling thread is interrupted. The client passes the interrupt on to the
     *     work, and keeps the lock until the work has ended.
     * @throws HoldfastException if this pod has no such lock of mode Leader
     * @throws IllegalStateException if this client already runs work for this lock
     */
    public <E extends Exception> void run(Work<E> work) throws E, InterruptedException {
        if (isRunning.getAndSet(true)) {
            throw new IllegalStateException("work for " + lock + " is already running; do both in the same run");
        }
        try (LeaderRun run = new LeaderRun()) {
            latestWorker = run.worker;
            while (!run.pollAndRunIfLeading(work)) {
                // The term has ended, so this waits for the next one.
            }
        } finally {
            isRunning.set(false);
        }
    }

    /**
     * Returns how long a hand-over waits for work that is still stopping, as the sidecar has last reported it to {@link #run}.
     * Ten years stand for no limit, which is also the result without a report. It never blocks.
     */
    public Duration handOverTimeout() {
        return latestWorker.handOverTimeout();
    }

    /**
     * Returns the lock's {@code leaseDuration}, as the sidecar has last reported it to {@link #run}. Before the first
     * report, that is 10 seconds.
     */
    public Duration leaseDuration() {
        return latestWorker.leaseDuration();
    }

    /**
     * Wakes the thread in {@link #run} from its sleep between polls. A thread that is waiting for the leadership then
     * notices at once that the client has been closed.
     */
    void wakeWorkerToPollNow() {
        latestWorker.wake();
    }

    /**
     * The state of one call of {@link #run}: its {@link WorkerState}, and its connection to the sidecar.
     */
    private final class LeaderRun implements AutoCloseable {

        private final WorkerState worker = new WorkerState();
        private final Sidecar sidecar = rootSidecar.forWorker(worker);
        private final Runnable closeEventStream = sidecar.subscribeAsLeaderCandidate(lock, worker::wake);

        /**
         * Polls the sidecar once, and runs the work if this call of {@link Leader#run} is the leader. Returns true if
         * the work has returned by itself, and false if the caller should poll again.
         */
        <E extends Exception> boolean pollAndRunIfLeading(Work<E> work) throws E, InterruptedException {
            if (Thread.interrupted()) { // A poll that completes without blocking would miss the interrupt.
                throw new InterruptedException();
            }
            TimestampedResponse reply = worker.poll(holdfast, lock, () -> sidecar.pollLeadership(lock));
            if (!(reply.response() instanceof Held held)) {
                worker.sleepUnlessWoken(worker.pollInterval());
                return false;
            }
            // Never start work twice with the same fencing token. When the earlier work under this token ended, it sent
            // a request to resign. That request may still be in flight, and would release the lock while the new work
            // runs.
            boolean isTokenUsed = lastUsedFencingToken == held.fencingToken();
            lastUsedFencingToken = held.fencingToken();
            try (Lease lease =
                    holdfast.newLease(lock, held, reply.sentAtNanos(), any -> sidecar.release(lock, held, any))) {
                return !isTokenUsed && !held.isHandingOver() && lease.isHeld() && runTerm(lease, held, work);
            }
        }

        private <E extends Exception> boolean runTerm(Lease lease, Held held, Work<E> work) throws E {
            worker.addLease(lease);
            // The polls need their own thread, because the client's timer shuts down with the client, while the work
            // may still be stopping.
            Thread pollThread = new Thread(() -> pollDuringTerm(lease, held), "holdfast-poll-" + lock);
            pollThread.setDaemon(true);
            pollThread.start();
            Runnable stopListening = sidecar.subscribeToLease(lock, held, worker::wake);
            WorkLogger logger = new WorkLogger(LOG, "the work of " + lock);
            long startedAtNanos = System.nanoTime();
            try {
                new LeaderWorkThread<>(lock, lease, work, new WorkWatchdog(logger, holdfast.exitsOnOverrun()))
                        .runAndAwait();
                if (System.nanoTime() - startedAtNanos < MIN_EXPECTED_WORK_DURATION.toNanos()
                        && !hasWarnedThatWorkReturnedEarly) {
                    hasWarnedThatWorkReturnedEarly = true;
                    LOG.log(
                            Level.WARNING,
                            "{0} has returned at once, so this process no longer leads; if it starts a scheduler or"
                                    + " another task in the background, wait in the work until it is interrupted, and"
                                    + " stop that task then",
                            logger.name());
                }
                return true;
            } catch (LeaseLostException e) {
                if (e.lease != lease) {
                    throw e; // The exception is about another lease, such as a key that the work has acquired.
                }
                logger.logWhyWorkStopped(e);
                return false;
            } catch (Exception e) {
                // Log the exception too, because an executor would store it in a future that nobody may read.
                if (!WorkLogger.isCausedByInterrupt(e)) {
                    LOG.log(
                            Level.WARNING,
                            () -> "this process no longer leads " + lock + ", because its work has thrown " + e);
                }
                throw e;
            } finally {
                stopListening.run();
                pollThread.interrupt();
            }
        }

        /**
         * Polls during a term, to extend its lease. It continues while the work is stopping, because the sidecar delays
         * the hand-over only as long as these polls arrive.
         */
        private void pollDuringTerm(Lease lease, Held held) {
            try {
                worker.sleepUnlessWoken(lease.renewalOrPollInterval(worker.pollInterval()));
                while (!lease.isClosed()) {
                    worker.sleepUnlessWoken(
                            tryRenewLeadership(lease, held)
                                    ? lease.renewalOrPollInterval(worker.pollInterval())
                                    : POLL_RETRY_DELAY);
                }
            } catch (InterruptedException e) {
                // The work has ended.
            }
        }

        private boolean tryRenewLeadership(Lease lease, Held held) throws InterruptedException {
            try {
                lease.renew(() -> sidecar.renew(lock, held)).get();
                return true;
            } catch (ExecutionException e) {
                return false;
            }
        }

        /**
         * Closes the event stream. Call it only after all work, because the sidecar takes the disconnect as proof that
         * the work has ended.
         */
        @Override
        public void close() {
            closeEventStream.run();
        }
    }
}
