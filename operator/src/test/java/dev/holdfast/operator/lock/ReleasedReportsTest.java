package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.Released;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Some messages of conditions and turns carry data. Today's operator must find it in the words of a released version. */
class ReleasedReportsTest {

    private final Released version = Released.version("bfff8980");
    private final DistributedLock lock = version.object(DistributedLock.class, "web");

    @Test
    void claimThatTheHistoryRecordsAsContradictedDoesNotCount() {
        LockHolders pods = LockHolders.of("web", List.of(pod("stale-claim")));

        assertThat(pods.leases()).hasSize(1);
        assertThat(ClaimVerifier.applyRedisCheckResultsFromStatus(lock, pods).leases())
                .isEmpty();
    }

    @Test
    void podWithAWithdrawnClaimStillNeedsARestart() {
        assertThat(LockHolders.of("web", List.of(pod("withdrawn-claim"))).podNamesContradictedByRedis())
                .containsExactly("web-1");
    }

    @Test
    void statusListsTheDegradedPods() {
        DistributedLock withoutGates = Released.version("822b3278").object(DistributedLock.class, "web");

        assertThat(withoutGates.getStatus().degradedPods()).containsExactly("web-1", "web-2");
    }

    @Test
    void podWithoutAQuorumSaysWhatItHasSeen() {
        assertThat(PodReports.conditionMessage("solo", pod("without-quorum")).connectionFailure())
                .hasValue(ConnectionFailure.CONNECTION_REFUSED);
    }

    private Pod pod(String file) {
        return Serialization.unmarshal(version.text("pods/" + file + ".json"), Pod.class);
    }
}
