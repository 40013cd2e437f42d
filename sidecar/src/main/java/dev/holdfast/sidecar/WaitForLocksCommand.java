package dev.holdfast.sidecar;

import dev.holdfast.contract.ProbePaths;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import org.slf4j.LoggerFactory;

/**
 * The command that the init container {@code holdfast-wait} runs. It polls the sidecar's startup endpoint until the pod
 * holds its locks. The startup probe alone is not enough, because a restarted kubelet may wrongly count it as passed.
 * The command retries forever, because a failed init container would fail a Job.
 */
final class WaitForLocksCommand {

    /** The HTTP timeout. It exceeds the time for which the sidecar holds a long poll. */
    private static final int TIMEOUT_MILLIS = 30_000;

    private static final Duration RETRY_DELAY = Duration.ofMillis(250);

    private WaitForLocksCommand() {}

    /** Blocks until the sidecar on this port responds that the pod holds all its Leader locks. */
    static void await(int healthPort) throws InterruptedException {
        String startup = "http://127.0.0.1:" + healthPort + ProbePaths.STARTUP;
        if (!respondsOk(startup)) {
            LoggerFactory.getLogger("holdfast").info("waiting until this pod holds its locks");
            while (!respondsOk(startup + "?wait")) {
                Thread.sleep(RETRY_DELAY);
            }
        }
    }

    private static boolean respondsOk(String url) {
        try {
            var connection = (HttpURLConnection) URI.create(url).toURL().openConnection(Proxy.NO_PROXY);
            connection.setConnectTimeout(TIMEOUT_MILLIS);
            connection.setReadTimeout(TIMEOUT_MILLIS);
            try {
                return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
            } finally {
                connection.disconnect();
            }
        } catch (IOException _) {
            return false; // The sidecar is starting or restarting.
        }
    }
}
