package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.awaitility.Awaitility.await;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/** Creates one pod after another, and collects the failures. */
final class PodCreationLoop implements AutoCloseable {

    private final List<Throwable> failures = new CopyOnWriteArrayList<>();
    private final AtomicInteger attempts = new AtomicInteger();
    private final Runnable creation;
    private final Thread thread = Thread.ofVirtual().name("pods").unstarted(this::run);
    private volatile boolean closed;

    private PodCreationLoop(Runnable creation) {
        this.creation = creation;
    }

    /** @param creation throws if the pod is wrong */
    static PodCreationLoop start(Runnable creation) {
        PodCreationLoop pods = new PodCreationLoop(creation);
        pods.thread.start();
        return pods;
    }

    private void run() {
        while (!closed) {
            try {
                creation.run();
            } catch (RuntimeException | AssertionError e) {
                failures.add(e);
            }
            attempts.incrementAndGet();
        }
    }

    /** Waits for more attempts, or for a failure. */
    void awaitMore(int count) {
        int before = attempts.get();
        await().atMost(AWAIT_TIMEOUT).until(() -> attempts.get() >= before + count || !failures.isEmpty());
    }

    List<Throwable> failures() {
        return List.copyOf(failures);
    }

    @Override
    public void close() {
        closed = true;
        try {
            thread.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
