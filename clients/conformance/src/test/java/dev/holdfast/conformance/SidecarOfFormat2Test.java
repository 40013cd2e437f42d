package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Pod a runs the sidecar of 538a5c76, which takes one key at a time. One slice of CI starts this test by its name. */
@Tag("alone")
class SidecarOfFormat2Test extends ClientContract {
    @Override
    List<String> sidecarOptions(Path scratch) throws Exception {
        return Released.sidecar("538a5c76", scratch);
    }

    @Override
    public List<String> keyKinds() {
        return List.of("key");
    }

    @Test
    void severalKeysAreRefusedThereButExcludeItsKeys() {
        bed.run(each -> {
            assertThat(each.inA("keys", "return", ZERO, "x", "y").result()).isEqualTo("refused");
            Call old = each.inA("key", "hold", LONG_TIMEOUT, "y");
            old.await("start", 1);
            assertThat(each.inB("keys", "return", ZERO, "x", "y").result()).isEqualTo("held");
            old.cancel();
            each.inB("keys", "hold", LONG_TIMEOUT, "x", "y").await("start", 2);
            assertThat(each.inA("key", "return", ZERO, "y").result()).isEqualTo("held");
        });
    }

    /** Each engine stands for a new pod. Far back in such a queue it only polls, while the released sidecar stays subscribed. */
    @Test
    void releasedAndNewWaitersShareALongQueue() throws Exception {
        Lock key = Lock.key("lasting/queue", LONG_TIMEOUT);
        String acquire = "/v1/locks/lasting/keys/queue/acquire";
        List<Long> tokens = new CopyOnWriteArrayList<>();
        List<Future<?>> waiters = new ArrayList<>();
        ExecutorService threads = Executors.newCachedThreadPool();
        try (Redlock first = bed.nodes.set().open("first")) {
            Lease held = ((Acquired) first.acquire(key, LONG_TIMEOUT)).lease();
            assertThat(bed.a.send("POST", acquire, "{}").get().statusCode()).isEqualTo(409);
            for (int i = 0; i < 40; i++) {
                String pod = "new-" + i;
                waiters.add(
                        i % 5 == 0
                                ? threads.submit(() -> {
                                    JsonObject lease = new JsonObject(bed.a
                                            .send("POST", acquire, "{\"wait\":\"30s\"}")
                                            .get()
                                            .body());
                                    tokens.add(lease.getLong("fencingToken"));
                                    return bed.a
                                            .send("DELETE", "/v1/leases/" + lease.getString("leaseId"), "")
                                            .get();
                                })
                                : threads.submit(() -> {
                                    try (Redlock engine = bed.nodes.set().open(pod)) {
                                        try (Lease lease = ((Acquired) engine.acquire(key, LONG_TIMEOUT)).lease()) {
                                            tokens.add(lease.fencingToken());
                                        }
                                        return engine.drain().get(); // As a sidecar does before it ends.
                                    }
                                }));
                Thread.sleep(50); // The two kinds alternate in the queue.
            }
            assertThat(tokens).isEmpty();
            held.close();
            for (Future<?> waiter : waiters) {
                waiter.get();
            }
        } finally {
            threads.shutdownNow();
        }
        assertThat(tokens)
                .hasSize(40)
                .doesNotContainNull()
                .doesNotHaveDuplicates()
                .isSorted();
    }
}
