package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimedAnswer;
import dev.holdfast.client.Sidecar.Answer.Held;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/** The leadership of a lock. Thread-safe. */
public final class Leader {

    private static final Logger LOG = System.getLogger(Leader.class.getName());

    /** Only an older sidecar waits with its response. */
    private static final Duration LONGEST_RESPONSE = Duration.ofSeconds(30);

    private static final Duration RETRY = Duration.ofMillis(100);

    private static final Duration AT_ONCE = Duration.ofSeconds(1);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar ofPod;
    private final AtomicBoolean isRunning = new AtomicBoolean();

    /** Only the thread in {@link #run} uses it. */
    private long lastToken;

    private boolean hasWarned;

    /** Of the present or the last call of {@link #run}. */
    private volatile WorkerState latest = new WorkerState();

    Leader(String lock, Holdfast holdfast, Sidecar ofPod) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.ofPod = ofPod;
    }

    /**
     * Runs work whenever this call leads. Of all processes in all pods that call it, one leads.
     *
     * <p>The thread is interrupted when it must hand over, or has lost the lock. As soon as the work has ended, the
     * next one leads, and this method waits until it leads again. It returns when the work ends by itself, and throws
     * what the work throws.
     *
     * <p>A thread has only one interrupt flag. So if you interrupt work that must stop anyway, that may count as the
     * client's own interrupt, and this method goes on. {@link Holdfast#close} always ends it.
     *
     * @throws HoldfastException if this pod has no such lock of mode Leader
     * @throws IllegalStateException if this client already runs work for this lock
     */
    public <E extends Exception> void run(Work<E> work) throws E, InterruptedException {
        if (isRunning.getAndSet(true)) {
            throw new IllegalStateException("work for " + lock + " is already running; do both in the same run");
        }
        try (Run run = new Run()) {
            latest = run.worker;
            while (!run.leadOnce(work)) {
                // The term has ended, so this waits for the next one.
            }
        } finally {
            isRunning.set(false);
        }
    }

    /**
     * Returns how long a hand-over waits for work that is still stopping, as the sidecar has last reported it to {@link #run}.
     * Without a report, that is 30 seconds. It never blocks.
     */
    public Duration handOverTimeout() {
        return latest.handOverTimeout();
    }

    /** Returns the lock's {@code leaseDuration}, like {@link #handOverTimeout}. Without a report, that is 10 seconds. */
    public Duration leaseDuration() {
        return latest.leaseDuration();
    }

    /** Lets a standby notice at once that the client is closed. */
    void wake() {
        latest.wake();
    }

    /** One call of {@link #run}. */
    private final class Run implements AutoCloseable {

        private final WorkerState worker = new WorkerState();
        private final Sidecar sidecar = ofPod.of(worker);
        private final Runnable disconnect = sidecar.campaign(lock, worker::wake);

        /** Returns whether the work has run, and has ended by itself. */
        <E extends Exception> boolean leadOnce(Work<E> work) throws E, InterruptedException {
            if (Thread.interrupted()) { // A poll that does not have to wait would not notice it.
                throw new InterruptedException();
            }
            TimedAnswer reply = worker.poll(holdfast, lock, () -> sidecar.lead(lock, LONGEST_RESPONSE));
            if (!(reply.answer() instanceof Held held)) {
                worker.await(worker.pollAfter());
                return false;
            }
            // The resignation of a used token may still be on its way, and would release the lock under new work.
            boolean isUsed = lastToken == held.fencingToken();
            lastToken = held.fencingToken();
            try (Lease lease = holdfast.newLease(lock, held, reply.asked(), any -> sidecar.release(lock, held, any))) {
                return !isUsed && !held.isHandingOver() && lease.isHeld() && runUnder(lease, held, work);
            }
        }

        private <E extends Exception> boolean runUnder(Lease lease, Held held, Work<E> work) throws E {
            worker.add(lease);
            // The client's timer would not do, because it ends with the client, while the work may still be stopping.
            Thread polls = new Thread(() -> keepPolling(lease, held), "holdfast-poll-" + lock);
            polls.setDaemon(true);
            polls.start();
            Runnable stopListening = sidecar.listen(lock, held, worker::wake);
            WorkLogger logger = new WorkLogger(LOG, "the work of " + lock);
            long begun = System.nanoTime();
            try {
                lease.run(work, logger);
                if (System.nanoTime() - begun < AT_ONCE.toNanos() && !hasWarned) {
                    hasWarned = true;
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
                    throw e; // The work has lost a key.
                }
                logger.stopped(e);
                return false;
            } catch (Exception e) {
                if (!WorkLogger.isInterrupt(e)) { // An executor keeps it in a future that nobody may read.
                    LOG.log(
                            Level.WARNING,
                            () -> "this process no longer leads " + lock + ", because its work has thrown " + e);
                }
                throw e;
            } finally {
                stopListening.run();
                polls.interrupt();
            }
        }

        /** Goes on while the work stops, because a hand-over waits for that. */
        private void keepPolling(Lease lease, Held held) {
            try {
                worker.await(lease.period(worker.pollAfter()));
                while (lease.isHeld() || (!lease.isClosed() && sidecar.waitsForWork(worker))) {
                    worker.await(poll(lease, held) ? lease.period(worker.pollAfter()) : RETRY);
                }
            } catch (InterruptedException e) {
                // The work has ended.
            }
        }

        private boolean poll(Lease lease, Held held) throws InterruptedException {
            try {
                lease.renew(() -> sidecar.renew(lock, held)).get();
                return true;
            } catch (ExecutionException e) {
                return false;
            }
        }

        /** Comes after all work, because the sidecar takes the end of the connection as proof that the work has ended. */
        @Override
        public void close() {
            disconnect.run();
        }
    }
}
