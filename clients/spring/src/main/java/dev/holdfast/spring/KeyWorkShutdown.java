package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.util.concurrent.CompletableFuture;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.SmartLifecycle;

/**
 * Makes a context that closes wait for the work that runs under keys, before Spring destroys the beans that this work
 * needs, such as its connection pool. Spring limits the wait to {@code spring.lifecycle.timeout-per-shutdown-phase}.
 */
final class KeyWorkShutdown implements SmartLifecycle {

    private final ObjectProvider<Holdfast> clients;
    private volatile boolean isRunning;

    KeyWorkShutdown(ObjectProvider<Holdfast> clients) {
        this.clients = clients;
    }

    /** This phase follows those that stop servers, schedulers and listeners, and precedes those of ordinary beans. */
    @Override
    public int getPhase() {
        return 1;
    }

    @Override
    public void start() {
        isRunning = true;
    }

    @Override
    public void stop() {
        stop(() -> {});
    }

    @Override
    public void stop(Runnable callback) {
        isRunning = false;
        CompletableFuture.allOf(clients.stream()
                        .map(client -> client.whenWorkUnderKeysHasEnded().toCompletableFuture())
                        .toArray(CompletableFuture<?>[]::new))
                .thenRun(callback);
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }
}
