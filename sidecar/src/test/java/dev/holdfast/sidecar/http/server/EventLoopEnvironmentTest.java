package dev.holdfast.sidecar.http.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import io.vertx.core.Vertx;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class EventLoopEnvironmentTest {

    private final Environment environment = new EventLoopEnvironment(new SystemEnvironment(Runnable::run));
    private final List<String> steps = new CopyOnWriteArrayList<>();

    @Test
    void eventLoopRunsTasksAfterItsPresentWork() throws Exception {
        Vertx vertx = Vertx.vertx();
        try {
            CompletableFuture<Boolean> done = new CompletableFuture<>();
            vertx.runOnContext(_ -> {
                environment.work(() -> done.complete(steps.add("tasks")));
                steps.add("next call");
            });
            done.get(20, TimeUnit.SECONDS);

            assertThat(steps).containsExactly("next call", "tasks");
        } finally {
            vertx.close().await();
        }
    }

    @Test
    void otherThreadsRunTasksAtOnce() {
        environment.work(() -> steps.add("tasks"));

        assertThat(steps).containsExactly("tasks");
    }
}
