package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.Released;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** {@code shardHandOverTimeout}, which is new in format 7, keeps its meaning in a lock, its file and a pod's report. */
class ReleasedShardsTest {

    private final Released version = Released.version("c9a72772");

    @Test
    void storedLockStillResultsInItsFile() {
        Secret secret = version.object(Secret.class, PodContract.lockObject("jobs"));
        LockFile stored = LockFile.ofJson(new JsonObject(SecretStore.decodedValue(secret, "jobs.json")).getMap());

        assertThat(stored.handOverTimeout()).hasValue(Duration.ofMinutes(5));
        assertThat(version.object(DistributedLock.class, "jobs")
                        .getSpec()
                        .file("jobs", stored.namespace(), stored.nodeSet()))
                .isEqualTo(stored);
    }

    @Test
    void ownerReportsItsShardsAndThatItAppliesTheTimeout() {
        Pod pod = version.object(Pod.class, "holder");

        assertThat(LockHolders.reportedTokens("jobs", pod)).containsOnlyKeys(0, 1, 2, 3);
        assertThat(PodReports.conditionMessage("jobs", pod).flags()).containsExactly(Flag.HAND_OVER_TIMEOUT);
    }
}
