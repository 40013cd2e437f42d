package dev.holdfast.operator;

import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.security.Security;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Entry point of the operator process. Exit codes: 0 after SIGTERM, 1 if the API server denies access, 2 for an invalid
 * configuration.
 */
public final class OperatorMain {

    private static final Logger log = LoggerFactory.getLogger(OperatorMain.class);

    private static final int EXIT_CANNOT_START = 1;
    private static final int EXIT_BAD_CONFIGURATION = 2;
    /**
     * How long the webhook keeps serving after SIGTERM, because the API server may still send requests to this replica.
     */
    private static final Duration SHUTDOWN_DRAIN_DELAY = Duration.ofSeconds(3);

    /**
     * How long a leader that shuts down waits for the cluster's Redis to regain its quorum. This is long enough for new
     * Redis pods to start and to finish their quarantine, if locks use the default lease duration. It is short enough
     * to shut down within the pod's termination grace period.
     */
    private static final Duration REDIS_QUORUM_WAIT_TIMEOUT_AT_SHUTDOWN = Duration.ofSeconds(17);

    private static final Duration QUORUM_POLL_INTERVAL = Duration.ofMillis(200);

    private OperatorMain() {}

    public static void main(String[] arguments) throws InterruptedException {
        String version = Objects.toString(OperatorMain.class.getPackage().getImplementationVersion(), "unknown");
        if (List.of(arguments).contains("--version")) {
            IO.println("holdfast-operator " + version);
            return;
        }
        Thread.setDefaultUncaughtExceptionHandler(OperatorMain::logUncaught);
        // Cache DNS results only briefly, because a Redis node gets a new IP address when its pod moves.
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
        // Close idle HTTP connections after 4 s. If a network failure breaks all pooled connections, only one request
        // then has to time out, because the other connections expire meanwhile.
        System.setProperty("jdk.httpclient.keepalive.timeout", "4");
        try {
            OperatorConfig config = OperatorConfig.read(System.getenv());
            log.atInfo().addKeyValue("version", version).log("the operator starts");
            KubernetesClient client = OperatorClient.builder().build();
            OperatorApp replica = new OperatorApp(config, client, new RedisNodeClient());
            Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(replica), "holdfast-stop"));
            replica.start();
        } catch (IllegalArgumentException e) {
            log.error(e.getMessage());
            Runtime.getRuntime().halt(EXIT_BAD_CONFIGURATION);
        } catch (RuntimeException e) {
            // Exit, because a replica that serves the webhook but never reconciles would look healthy.
            log.atError().setCause(e).log("cannot start; check that the whole chart is installed, with CRDs and roles");
            Runtime.getRuntime().halt(EXIT_CANNOT_START);
        }
    }

    /** Shuts down gracefully. The webhook keeps serving for a moment, because the API server may still call it. */
    private static void stop(OperatorApp replica) {
        replica.beginShutdown();
        try {
            Thread.sleep(SHUTDOWN_DRAIN_DELAY);
            awaitQuorum(replica::isLeadingWithoutRedisQuorum, REDIS_QUORUM_WAIT_TIMEOUT_AT_SHUTDOWN);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        replica.close();
        Runtime.getRuntime().halt(0);
    }

    /**
     * Delays the shutdown while the cluster's Redis has no quorum, up to a timeout. A Redis node that restarts empty
     * must wait out a quarantine, which starts only when an operator sees that node. If the Redis pods were deleted
     * together with the operator, exiting at once would postpone that start until the next leader is running.
     */
    static void awaitQuorum(BooleanSupplier isQuorumMissing, Duration timeout) throws InterruptedException {
        if (isQuorumMissing.getAsBoolean()) {
            log.info("this replica ends when the cluster's Redis has a quorum again, or in some seconds");
        }
        long began = System.nanoTime();
        while (isQuorumMissing.getAsBoolean() && System.nanoTime() - began < timeout.toNanos()) {
            Thread.sleep(QUORUM_POLL_INTERVAL);
        }
    }

    /** Reports an uncaught exception through the logger, so that every output line of this process is JSON. */
    private static void logUncaught(Thread thread, Throwable bug) {
        log.atError().setCause(bug).addKeyValue("thread", thread.getName()).log("uncaught exception");
    }
}
