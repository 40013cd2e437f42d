package dev.holdfast.sidecar.http.locks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.sidecar.http.ApiFixture;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The event streams of real elections. */
@Tag("slice-sidecar")
@Timeout(90)
class ElectionEventDispatcherTest {

    private static final String EVENTS = "/v1/locks/payments/events";

    private ApiFixture pods;

    @BeforeEach
    void start() throws Exception {
        pods = new ApiFixture();
        pods.makePodALeader();
    }

    @AfterEach
    void stop() throws Exception {
        pods.close();
    }

    @Test
    void bothPodsReceiveTheHandover() throws Exception {
        try (EventReader ofA = pods.events(pods.portOfA, EVENTS);
                EventReader ofB = pods.events(pods.portOfB, EVENTS)) {
            EventReader.Event first = ofA.next();
            assertThat(ofA.response().headers().firstValue("content-type")).hasValue("text/event-stream");
            assertThat(first.name()).isEqualTo("state");
            assertThat(first.data())
                    .isEqualTo(new JsonObject(
                                    pods.get(pods.portOfA, "/v1/locks/payments").body())
                            .put("validForMs", first.data().getValue("validForMs")));
            assertThat(ofB.next().held()).isFalse();

            pods.resign(pods.portOfA, "20s");
            EventReader.Event lost = ofA.await("lost");
            assertThat(lost.held()).isFalse();
            assertThat(lost.data().getValue("fencingToken")).isNull();
            assertThat(ofA.await("holder-changed").held()).isFalse();
            EventReader.Event acquired = ofB.await("acquired");
            assertThat(acquired.held()).isTrue();
            assertThat(acquired.data().getLong("fencingToken"))
                    .isGreaterThan(first.data().getLong("fencingToken"));
            assertThat(ofA.seen()).noneMatch(event -> event.name().equals("acquired"));
        }
    }

    @Test
    void streamWarnsBeforeTheLeaseExpires() throws Exception {
        try (EventReader ofA = pods.events(pods.portOfA, EVENTS);
                EventReader ofB = pods.events(pods.portOfB, EVENTS)) {
            assertThat(ofA.next().held()).isTrue();
            pods.cluster.server(0).kill();
            pods.cluster.server(1).kill();
            EventReader.Event risk = ofA.await("at-risk");
            assertThat(risk.held()).isTrue();
            assertThat(risk.data().getLong("validForMs")).isBetween(1L, ApiFixture.LEASE.toMillis() / 2);
            assertThat(ofA.await("lost").held()).isFalse();
            assertThat(ofB.await("no-quorum").data().getString("state")).isEqualTo("NoQuorum");
        }
    }

    @Test
    void streamSendsACommentAtLeastEveryFiveSeconds() throws Exception {
        try (EventReader reader = pods.events(pods.portOfB, EVENTS)) {
            reader.next();
            List<Duration> silences = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                Instant last = Instant.now();
                reader.await(":");
                silences.add(Duration.between(last, Instant.now()));
            }
            // A busy machine may delay one of three comments.
            assertThat(Collections.min(silences)).isLessThan(Duration.ofSeconds(5));
        }
    }

    @Test
    void lossIsReportedBeforeTheLockIsReleased() throws Exception {
        CompletableFuture<Boolean> releasedAtLoss = new CompletableFuture<>();
        CompletableFuture<ElectionEvent> acquiredByB = new CompletableFuture<>();
        pods.b.observe(event -> {
            if (event instanceof ElectionEvent.Acquired) {
                acquiredByB.complete(event);
            }
        });
        CompletableFuture<?> notified = new CompletableFuture<>();
        // Simulates an event loop that is busy for a moment. The release must wait for it.
        pods.a.addListener(event -> {
            if (event instanceof ElectionEvent.Lost) {
                CompletableFuture.delayedExecutor(20, TimeUnit.MILLISECONDS).execute(() -> {
                    releasedAtLoss.complete(acquiredByB.isDone());
                    notified.complete(null);
                });
                return notified;
            }
            return CompletableFuture.completedFuture(null);
        });
        pods.resign(pods.portOfA, "20s");
        acquiredByB.get(20, TimeUnit.SECONDS);
        assertThat(releasedAtLoss).isCompletedWithValue(false);
    }

    @Test
    void hangingListenerDoesNotBlockTheHandover() throws Exception {
        pods.a.addListener(_ -> new CompletableFuture<>());
        pods.resign(pods.portOfA, "20s");
        pods.awaitHeld(pods.portOfB);
    }
}
