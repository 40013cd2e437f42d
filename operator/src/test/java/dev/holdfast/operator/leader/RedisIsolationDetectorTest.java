package dev.holdfast.operator.leader;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSetStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RedisIsolationDetectorTest {

    private static final long GRACE = RedisIsolationDetector.ISOLATION_TIME_BEFORE_RESIGNING.toNanos();

    @ParameterizedTest
    @CsvSource({"Unreachable, True, true", "Unreachable, False, false", "Quarantined, True, false"})
    void needsAQuorumOfReadyPodsThatDoNotRespond(String secondState, String isSecondReady, boolean isShown) {
        RedisNodeSetStatus status = Serialization.unmarshal("""
                quorum: 2
                nodes: [{name: a, state: Unreachable}, {name: b, state: %s}, {name: c, state: Voting}]
                """.formatted(secondState), RedisNodeSetStatus.class);
        List<Pod> pods = List.of(pod("a-0", "True"), pod("b-0", isSecondReady), pod("c-0", "True"));

        assertThat(RedisIsolationDetector.indicatesIsolation(status, pods)).isEqualTo(isShown);
    }

    @Test
    void leaderResignsOnceForEachIsolation() {
        RedisIsolationDetector isolation = new RedisIsolationDetector();
        for (long start : List.of(0L, 10 * GRACE)) {
            assertThat(isolation.shouldResign(false, start)).isFalse();
            assertThat(isolation.shouldResign(true, start)).isFalse();
            assertThat(isolation.shouldResign(true, start + GRACE - 1)).isFalse();
            assertThat(isolation.shouldResign(true, start + GRACE)).isTrue();
            assertThat(isolation.shouldResign(true, start + 5 * GRACE)).isFalse();
        }
    }

    private static Pod pod(String name, String isReady) {
        return Serialization.unmarshal("""
                metadata: {name: %s}
                status: {conditions: [{type: Ready, status: "%s"}]}
                """.formatted(name, isReady), Pod.class);
    }
}
