package dev.holdfast.sidecar;

import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Probes the application's health periodically, as a kubelet does, on its own virtual thread. Reports each change to
 * the election of one lock. Thread-safe.
 */
final class ApplicationProbe implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger("application");

    /** The default timeout of a kubelet's probes. */
    private static final int CONNECT_AND_READ_TIMEOUT_MILLIS = 1000;

    private final InternalElection election;
    private final Runnable onSuccess;
    private final Thread thread = Thread.ofVirtual().name("application-probe").unstarted(this::run);
    private AppHealth healthCheck;
    private final Predicate<Exception> isStartupFailure;

    /** Whether the application is considered to be starting, so that failures are ignored until the next success. */
    private boolean isApplicationStarting;

    /** Whether the election currently treats the application as healthy; null until that has been determined. */
    private @Nullable Boolean lastReportedHealthy;

    private int consecutiveFailures;

    /**
     * The fencing token at the last probe, or 0 if this pod was not leading. Used only if the supervisor holdfast-run
     * starts the application for each term of leadership. A new token then means that the application was started
     * again.
     */
    private long lastSeenFencingToken;

    private @Nullable Tick supervisedProgramStartingSince;

    /**
     * The fencing token of the current term, while the program that the supervisor holdfast-run started for that term
     * has not yet passed a health check. It is 0 at all other times.
     */
    private volatile long fencingTokenOfNotYetHealthyProgram;

    private boolean isClosed;
    private volatile Optional<String> unhealthyReason = Optional.empty();

    /**
     * Creates a probe. It sends no request before {@link #start}.
     *
     * @param presumedHealthy whether the application counts as healthy until the probe fails. Otherwise it counts as
     *     healthy only after the first success
     * @param isStartupFailure tests whether a failure indicates that a container is starting. If so, failures are ignored
     *     until the next success
     * @param onSuccess runs after each successful request
     */
    ApplicationProbe(
            InternalElection election,
            AppHealth healthCheck,
            boolean presumedHealthy,
            Predicate<Exception> isStartupFailure,
            Runnable onSuccess) {
        this.onSuccess = onSuccess;
        this.election = election;
        this.healthCheck = healthCheck;
        this.lastReportedHealthy = presumedHealthy ? true : null;
        this.isStartupFailure = isStartupFailure;
    }

    /** Sends the first request at once, and then one in each period. */
    void start() {
        thread.start();
    }

    /**
     * Applies new settings from the next request on. It keeps the last reported state, and resets the failure count.
     */
    synchronized void updateSettings(AppHealth updated) {
        healthCheck = updated;
        consecutiveFailures = 0;
    }

    /** Stops the probe. It reports nothing after this call. */
    @Override
    public synchronized void close() {
        isClosed = true;
        thread.interrupt();
    }

    /**
     * Describes the failed check if the application is unhealthy, or if a program under holdfast-run has not passed its
     * first check yet; otherwise empty. Never blocks.
     */
    Optional<String> unhealthyReason() {
        return unhealthyReason.or(() -> election.term()
                .filter(term -> term.fencingToken() == fencingTokenOfNotYetHealthyProgram && !term.isHandingOver())
                .map(_ -> "the program does not pass appHealth yet"));
    }

    private synchronized AppHealth healthCheck() {
        return healthCheck;
    }

    private void run() {
        try {
            while (true) {
                Tick began = election.now();
                AppHealth settings = healthCheck();
                recordResult(election.isSupervised() ? probeSupervisedProgram(settings) : probe(settings));
                Duration delay = settings.period().minusNanos(election.now().mostSince(began));
                Thread.sleep(delay.isNegative() ? Duration.ZERO : delay);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Probes a program that the supervisor holdfast-run runs only while this pod leads, and returns the failure, if
     * any. A pod that does not lead runs no program, and counts as healthy. Each term starts the program anew, so
     * failures are ignored until its first successful check or the startup timeout.
     */
    private Optional<Exception> probeSupervisedProgram(AppHealth settings) {
        long currentToken = election.leadership() instanceof Leadership.Leading leading ? leading.fencingToken() : 0;
        if (currentToken != lastSeenFencingToken) {
            lastSeenFencingToken = currentToken;
            supervisedProgramStartingSince = election.now();
        }
        Optional<Exception> failure = lastSeenFencingToken == 0 ? Optional.empty() : probe(settings);
        if (failure.isEmpty()) {
            supervisedProgramStartingSince = null;
        }
        fencingTokenOfNotYetHealthyProgram = supervisedProgramStartingSince == null ? 0 : lastSeenFencingToken;
        if (supervisedProgramStartingSince == null) {
            return failure;
        }
        Duration timeout = settings.startupTimeout();
        return Duration.ofNanos(election.now().leastSince(supervisedProgramStartingSince))
                                .compareTo(timeout)
                        < 0
                ? Optional.empty()
                : failure.map(cause -> new IOException(
                        cause.getMessage() + "; the program has not passed the check within "
                                + DurationText.format(timeout)
                                + "; if it needs longer to start, raise appHealth.startupTimeout in the lock",
                        cause));
    }

    private Optional<Exception> probe(AppHealth settings) {
        Optional<Exception> failure = sendHealthRequest(settings);
        if (failure.isEmpty()) {
            onSuccess.run();
        }
        return failure;
    }

    /** Sends one request. Returns why it failed, or empty if the application is healthy. */
    private static Optional<Exception> sendHealthRequest(AppHealth healthCheck) {
        try {
            URI uri = URI.create("http://127.0.0.1:" + healthCheck.port() + healthCheck.path());
            HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
            connection.setConnectTimeout(CONNECT_AND_READ_TIMEOUT_MILLIS);
            connection.setReadTimeout(CONNECT_AND_READ_TIMEOUT_MILLIS);
            connection.setInstanceFollowRedirects(false);
            connection.setRequestProperty("User-Agent", "holdfast");
            // Disable keep-alive, as the kubelet does. The application might close an idle connection just as the next
            // request arrives.
            connection.setRequestProperty("Connection", "close");
            try {
                int status = connection.getResponseCode();
                return status >= 200 && status < 400
                        ? Optional.empty()
                        : Optional.of(new IOException("status " + status));
            } finally {
                connection.disconnect();
            }
        } catch (IOException | IllegalArgumentException e) {
            return Optional.of(e);
        }
    }

    private synchronized void recordResult(Optional<Exception> failure) {
        consecutiveFailures = failure.isEmpty() ? 0 : consecutiveFailures + 1;
        isApplicationStarting = failure.isPresent() && (isApplicationStarting || isStartupFailure.test(failure.get()));
        boolean isDecided =
                failure.isEmpty() || (!isApplicationStarting && consecutiveFailures >= healthCheck.failureThreshold());
        boolean isHealthy = failure.isEmpty();
        if (isClosed || !isDecided || Boolean.valueOf(isHealthy).equals(lastReportedHealthy)) {
            return;
        }
        lastReportedHealthy = isHealthy;
        String check = "GET :" + healthCheck.port() + healthCheck.path();
        unhealthyReason =
                failure.map(cause -> "the check " + check + " of appHealth has failed: " + cause.getMessage());
        if (isHealthy) {
            log.atInfo().addKeyValue("lock", election.lock()).log("the application is healthy");
        } else {
            log.atWarn()
                    .addKeyValue("lock", election.lock())
                    .addKeyValue("check", check)
                    .addKeyValue("reason", failure.map(Exception::getMessage).orElse(""))
                    .log("the application is unhealthy");
        }
        election.allow(Condition.HEALTHY, isHealthy);
    }
}
