package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Continuously polls every pod of an example for whether it is the leader, and records violations of the guarantees.
 */
final class HolderRecorder implements AutoCloseable {

    private static final int PORT = 8080;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(30);
    private static final Duration POD_LIST_INTERVAL = Duration.ofMillis(300);

    private final Kube kube;
    private final String app;
    private final Map<String, Thread> pollersByPod = new ConcurrentHashMap<>();
    private final List<Observation> holders = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();
    private final Set<String> podsNotLeading = new HashSet<>();
    private final Thread lister;
    private long responseCount;
    private long lastHeldNanos = System.nanoTime();

    HolderRecorder(Kube kube, String app) {
        this.kube = kube;
        this.app = app;
        this.lister = Thread.ofVirtual().name("recorder").start(this::trackPods);
    }

    /** Returns the newest holder so far, or null. */
    synchronized @Nullable Observation latest() {
        return holders.isEmpty() ? null : holders.getLast();
    }

    /** Returns how long no pod has said that it leads. Perhaps no pod has answered at all. */
    synchronized Duration timeSinceLastHolder() {
        return Duration.ofNanos(System.nanoTime() - lastHeldNanos);
    }

    /** Returns whether all these pods have said that they do not lead, since a pod last said that it does. */
    synchronized boolean allReportNotLeading(Set<String> names) {
        return podsNotLeading.containsAll(names);
    }

    /** Returns when a pod last said that it leads, as a reading of {@link System#nanoTime}. */
    synchronized long lastHeldNanos() {
        return lastHeldNanos;
    }

    synchronized List<Observation> holders() {
        return List.copyOf(holders);
    }

    synchronized List<String> violations() {
        return List.copyOf(violations);
    }

    synchronized long responseCount() {
        return responseCount;
    }

    private void trackPods() {
        while (pause(POD_LIST_INTERVAL)) {
            try {
                for (var pod : kube.pods("app", app)) {
                    String name = pod.getMetadata().getName();
                    pollersByPod.computeIfAbsent(name, _ -> Thread.ofVirtual().start(() -> pollPod(name)));
                }
            } catch (KubernetesClientException _) {
                // The next round tries again.
            }
        }
    }

    private void pollPod(String pod) {
        while (pause(POLL_INTERVAL)) {
            Observation before = latest();
            JsonNode answer = kube.httpGet(pod, PORT);
            if (answer != null) {
                record(pod, answer, before);
            } else if (!pause(POD_LIST_INTERVAL)) {
                return;
            }
        }
    }

    /** Compares an answer with the newest holder that was known before the request. The token must not be smaller. */
    private synchronized void record(String pod, JsonNode answer, @Nullable Observation before) {
        responseCount++;
        if (!answer.path("leads").asBoolean()) {
            podsNotLeading.add(pod);
            return;
        }
        Observation seen = new Observation(pod, answer.path("fencingToken").asLong(), System.nanoTime());
        lastHeldNanos = seen.atNanos();
        podsNotLeading.clear();
        if (before != null && seen.token() < before.token()) {
            violations.add(seen + " after " + before);
        }
        Observation newest = latest();
        if (newest == null || seen.token() > newest.token()) {
            holders.add(seen);
        } else if (seen.token() == newest.token() && !seen.pod().equals(newest.pod())) {
            violations.add("one token, two pods: " + seen + " and " + newest);
        }
    }

    private static boolean pause(Duration duration) {
        try {
            Thread.sleep(duration);
            return true;
        } catch (InterruptedException _) {
            return false;
        }
    }

    @Override
    public void close() {
        lister.interrupt();
        pollersByPod.values().forEach(Thread::interrupt);
    }
}
