import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Writes a report once for each due time, in one of all pods. */
public class Report {
    static final String LOCK = "jobs";
    static final String JOB = "report";
    static final Duration PERIOD = Duration.ofHours(1);
    static final Duration OFFSET = Duration.ZERO;
    static final Duration WINDOW = Duration.ofHours(3); // A run may start this long after its due time.
    static final Duration KEEP_FOR = Duration.ofHours(24);
    static final Duration RETRY_DELAY = Duration.ofMinutes(1);
    static final Duration RUN_TIMEOUT = Duration.ofMinutes(60); // Only an exit of the process stops a run that hangs.

    private final Holdfast holdfast = Holdfast.connect();
    private volatile boolean isStopping;

    /** Must throw an exception unless it has finished. */
    void writeReport(Instant due, Lease lease) throws Exception {
        System.out.println("report of " + due + " with token " + lease.fencingToken());
        Thread.sleep(1000); // Your work.
    }

    void writeReportOrExit(Instant due, Lease lease) throws Exception {
        CompletableFuture<Void> ended = new CompletableFuture<>();
        ended.orTimeout(RUN_TIMEOUT.toSeconds(), TimeUnit.SECONDS).exceptionally(timeout -> {
            System.err.println("exiting, because " + JOB + " of " + due + " hangs");
            Runtime.getRuntime().halt(1); // The shutdown hook would wait for the run.
            return null;
        });
        try {
            writeReport(due, lease);
        } finally {
            ended.complete(null);
        }
    }

    static Instant nextDue(Instant after) {
        long seconds = after.getEpochSecond();
        return Instant.ofEpochSecond(seconds - (seconds - OFFSET.toSeconds()) % PERIOD.toSeconds())
                .plus(PERIOD);
    }

    /** Returns when this pod or another one has finished the run. */
    void run(Instant due) throws Exception {
        holdfast.once(LOCK, JOB + "-" + due, KEEP_FOR, dueLease -> {
            if (Instant.now().isAfter(due.plus(WINDOW))) {
                throw new TimeoutException("the run's window is over");
            }
            if (!holdfast.withKey(LOCK, JOB, WINDOW, lease -> writeReportOrExit(due, lease))) {
                throw new TimeoutException("another run still holds the job's key");
            }
        });
    }

    void runSchedule(Instant start) throws InterruptedException {
        Instant due = nextDue(Instant.now().minus(WINDOW));
        if (due.isBefore(start)) {
            due = nextDue(start.minusNanos(1));
        }
        long retryAt = 0;
        while (!isStopping) {
            long delay = Math.max(due.toEpochMilli(), retryAt) - System.currentTimeMillis();
            if (delay > 0) {
                Thread.sleep(Math.min(delay, 1000));
                continue;
            }
            try {
                run(due);
            } catch (Exception e) {
                System.err.println(JOB + " of " + due + " has not finished:");
                e.printStackTrace();
                if (isStopping || !Instant.now().isAfter(due.plus(WINDOW))) {
                    retryAt = System.currentTimeMillis() + RETRY_DELAY.toMillis();
                    continue;
                }
                System.err.println("giving up on " + JOB + " of " + due);
            }
            due = nextDue(due);
        }
    }

    public static void main(String[] arguments) {
        Instant start;
        try {
            start = Instant.parse(System.getenv().getOrDefault("JOB_START", ""));
        } catch (DateTimeParseException e) {
            throw new IllegalArgumentException("set JOB_START to a time in UTC, such as 2027-01-31T00:00:00Z", e);
        }
        if (WINDOW.compareTo(KEEP_FOR) >= 0) {
            throw new IllegalArgumentException("make the window shorter than keepFor, or finished runs repeat");
        }

        Report report = new Report();
        Thread main = Thread.currentThread();
        CompletableFuture<Void> stopped = new CompletableFuture<>();
        // Closing the client would also fail a run that still finishes, so SIGTERM only interrupts.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            report.isStopping = true;
            main.interrupt();
            stopped.join();
        }));
        try {
            report.runSchedule(start);
        } catch (InterruptedException e) {
            // SIGTERM came between two runs.
        } finally {
            stopped.complete(null);
        }
    }
}
