package dev.holdfast.operator.access;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@ExtendWith(RealApiServer.class)
class WallClockRecoveryPolicyTest {

    private final String name = "set-" + UUID.randomUUID();
    private final RedisNodeSet set = Serialization.unmarshal(
            "metadata: {name: " + name + ", namespace: default}\nspec: {maxLeaseDuration: 1m}", RedisNodeSet.class);
    private KubernetesClient client;
    private KubernetesClient operator;
    private long nanos;

    @BeforeEach
    void createSecret(ApiServer server) {
        client = server.client();
        operator = server.operatorClient();
        client.resource(SecretStore.secretBuilder(name, "default", "holdfast-" + name + "-nodes", Map.of())
                        .build())
                .create();
    }

    private WallClockRecoveryPolicy replica(Duration later) {
        return new WallClockRecoveryPolicy(
                new LeaseBoundsStore(operator), Clock.offset(Clock.systemUTC(), later), () -> nanos);
    }

    private static List<Outcome<Duration>> offsets(String millis) {
        return Stream.of(millis.split(" ", -1))
                .<Outcome<Duration>>map(word -> word.equals("down")
                        ? new Outcome.Failed<>(word)
                        : new Outcome.Done<>(Duration.ofMillis(Long.parseLong(word))))
                .toList();
    }

    private boolean isAllowed(WallClockRecoveryPolicy replica, int watchedSeconds) {
        return replica.mayEndQuarantineEarly(set, ofSeconds(watchedSeconds), () -> offsets("0 0 0"));
    }

    @ParameterizedTest
    @CsvSource({
        "0 900 500, true",
        "-400 400 down, true",
        "-600 600 0, false",
        "1100 1100 1100, false",
        "0 down down, false"
    })
    void clocksOfTheOperatorAndOfAllRespondingNodesMustAgree(String millis, boolean isAllowed) {
        assertThat(replica(Duration.ZERO).mayEndQuarantineEarly(set, ofSeconds(10), () -> offsets(millis)))
                .isEqualTo(isAllowed);
    }

    @Test
    void oneLossInMaxLeaseDurationIsAllowedAcrossReplicas() {
        WallClockRecoveryPolicy first = replica(Duration.ZERO);
        assertThat(isAllowed(first, 10)).isTrue();
        nanos += ofSeconds(15).toNanos();

        assertThat(isAllowed(first, 20)).as("another node of the same loss").isTrue();
        assertThat(isAllowed(first, 10)).as("a later loss").isFalse();
        assertThat(isAllowed(replica(ofSeconds(20)), 10)).isFalse();
        assertThat(isAllowed(replica(ofSeconds(-100)), 10)).isFalse();
        assertThat(isAllowed(replica(ofSeconds(61)), 10)).isTrue();
    }

    @Test
    void nothingIsAllowedThatCannotBeRecorded() {
        client.secrets()
                .inNamespace("default")
                .withName("holdfast-" + name + "-nodes")
                .delete();

        assertThat(isAllowed(replica(Duration.ZERO), 10)).isFalse();
    }
}
