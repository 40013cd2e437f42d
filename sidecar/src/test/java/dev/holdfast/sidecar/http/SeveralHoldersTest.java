package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The API for locks with two holders. */
@Timeout(60)
class SeveralHoldersTest {

    private ApiFixture pods;

    @BeforeEach
    void start() throws Exception {
        pods = new ApiFixture();
    }

    @AfterEach
    void stop() throws Exception {
        pods.close();
    }

    @Test
    void bothPodsLeadInDifferentSlots() throws Exception {
        JsonObject ofA = new JsonObject(
                pods.get(pods.portOfA, "/v1/locks/teams?until=held").body());
        JsonObject ofB = new JsonObject(
                pods.get(pods.portOfB, "/v1/locks/teams?until=held").body());

        assertThat(List.of(ofA.getBoolean("held"), ofB.getBoolean("held"))).containsOnly(true);
        assertThat(List.of(ofA.getInteger("slot"), ofB.getInteger("slot"))).containsExactlyInAnyOrder(0, 1);
    }

    /** The application uses a token of that slot until the hand-over is complete. */
    @Test
    void podShowsItsSlotDuringTheHandover() throws Exception {
        int port = slot(pods.portOfA) == 1 ? pods.portOfA : pods.portOfB;
        assertThat(slot(port)).isEqualTo(1);

        pods.teams.forEach(team -> team.change(Lock.named("teams", ApiFixture.LEASE)));

        JsonObject state = new JsonObject(pods.get(port, "/v1/locks/teams").body());
        assertThat(state.getBoolean("held")).isTrue();
        assertThat(state.getInteger("slot")).isEqualTo(1);
    }

    private int slot(int port) throws Exception {
        return new JsonObject(pods.get(port, "/v1/locks/teams?until=held").body()).getInteger("slot");
    }

    @Test
    void keyHasTwoHoldersAndRefusesTheThird() throws Exception {
        JsonObject first = pods.acquireKey(pods.portOfA, "shared", "crane", "");
        JsonObject second = pods.acquireKey(pods.portOfB, "shared", "crane", "");

        assertThat(Set.of(first.getInteger("slot"), second.getInteger("slot"))).containsExactlyInAnyOrder(0, 1);
        assertThat(pods.post(pods.portOfA, "/v1/locks/shared/keys/crane/acquire", "")
                        .statusCode())
                .isEqualTo(409);
        JsonObject state = new JsonObject(
                pods.get(pods.portOfB, "/v1/locks/shared/keys/crane").body());
        assertThat(state.getJsonArray("slots"))
                .extracting(slot -> ((JsonObject) slot).getJsonObject("holder").getString("pod"))
                .containsExactlyInAnyOrder("pod-a", "pod-b");

        pods.delete(pods.portOfA, "/v1/leases/" + first.getString("leaseId"));

        assertThat(pods.acquireKey(pods.portOfB, "shared", "crane", "").getInteger("slot"))
                .isEqualTo(first.getInteger("slot"));
    }

    /** On the nodes, the second slot of the key {@code crane} is {@code crane#1}. */
    @Test
    void keyIsNeverTheSlotOfAnotherKey() throws Exception {
        pods.acquireKey(pods.portOfA, "shared", "crane", "");
        pods.acquireKey(pods.portOfB, "shared", "crane", "");

        pods.acquireKey(pods.portOfA, "shared", "crane%231", "");
        pods.acquireKey(pods.portOfB, "shared", "crane%231", "");
    }

    @Test
    void keyInARemovedSlotIsReleased() throws Exception {
        Lock two = Lock.named("shared", ApiFixture.LEASE).withHolders(2);
        Mutex mutex = new Mutex(pods.cluster.client("pod-c"), two, pods.keyLeaseRegistry, LeaseTiming.MAX_LEASE);
        pods.acquireKey(pods.portOfA, "shared", "crane", "{\"autoRenew\":true}");
        pods.acquireKey(pods.portOfA, "shared", "crane", "{\"autoRenew\":true}");
        Map<Integer, KeyLease> bySlot = pods.keyLeaseRegistry.heldLeases().stream()
                .collect(Collectors.toMap(held -> held.slot().orElseThrow(), Function.identity()));

        mutex.applySettings(two.withHolders(1));

        KeyLease above = Objects.requireNonNull(bySlot.get(1));
        above.whenEnded().get(10, TimeUnit.SECONDS);
        assertThat(above.endReason()).contains(EndReason.FEWER_HOLDERS);
        assertThat(Objects.requireNonNull(bySlot.get(0)).endReason()).isEmpty();
    }
}
