package dev.holdfast.operator.leader;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class LeaderLivenessTest {

    private final LeaderLiveness pulse = new LeaderLiveness("me");

    private static Lease lease(String holder, int version, int seconds) {
        return new LeaseBuilder()
                .withNewMetadata()
                .withResourceVersion(Integer.toString(version))
                .endMetadata()
                .withNewSpec()
                .withHolderIdentity(holder)
                .withLeaseDurationSeconds(seconds)
                .endSpec()
                .build();
    }

    private static long at(int second) {
        return Duration.ofSeconds(second).toNanos();
    }

    private boolean isMissed(int second, @Nullable Lease lease) {
        pulse.observe(lease, at(second));
        return pulse.isLeaderAbsent();
    }

    @Test
    void leaderIsMissedAfterThreeSecondsWithoutARenewalAndUntilTheNext() {
        assertThat(isMissed(0, lease("other", 1, 15))).isFalse();
        assertThat(isMissed(2, lease("other", 2, 15))).isFalse();
        assertThat(isMissed(4, lease("other", 2, 15))).isFalse();
        assertThat(isMissed(5, lease("other", 2, 15))).isTrue();
        assertThat(isMissed(6, lease("other", 3, 15))).isFalse();
    }

    @Test
    void newReplicaDoubtsTheLeaderUntilItsFirstRenewal() {
        pulse.observe(lease("other", 1, 15), at(0));
        assertThat(pulse.mayLeaderBeDown()).isTrue();
        pulse.observe(lease("other", 2, 15), at(2));
        assertThat(pulse.mayLeaderBeDown()).isFalse();
        pulse.observe(lease("other", 2, 15), at(5));
        assertThat(pulse.mayLeaderBeDown()).isTrue();
    }

    @Test
    void leaderThatHasLeftIsMissedAtOnce() {
        assertThat(isMissed(0, lease("other", 1, LeaderElection.RELEASED_LEASE_DURATION_SECONDS)))
                .isTrue();
    }

    /** The leader could not renew either, and the caches may be behind. */
    @Test
    void outageOfTheApiServerIsNoSilence() {
        assertThat(isMissed(0, lease("other", 1, 15))).isFalse();
        assertThat(isMissed(5, null)).isFalse();
        assertThat(isMissed(10, lease("other", 1, 15))).isFalse();
        assertThat(isMissed(13, lease("other", 1, 15))).isTrue();
    }

    @Test
    void successorGetsHelpUntilItsLoopsHaveSeenTheRedisNodes() {
        assertThat(isMissed(0, lease("other", 1, 15))).isFalse();
        assertThat(isMissed(16, lease("me", 2, 15))).isTrue();
        assertThat(isMissed(30, lease("me", 9, 15))).isTrue();
        assertThat(pulse.isLeadingAndWarmedUp(at(30))).isFalse();
        assertThat(pulse.isLeadingAndWarmedUp(at(31))).isTrue();
    }

    @Test
    void firstLeaderGetsNoHelp() {
        assertThat(isMissed(0, null)).isFalse();
        assertThat(pulse.isLeadingAndWarmedUp(at(0))).isFalse();
        assertThat(isMissed(1, lease("me", 1, 15))).isFalse();
        assertThat(pulse.isLeadingAndWarmedUp(at(1))).isTrue();
    }
}
