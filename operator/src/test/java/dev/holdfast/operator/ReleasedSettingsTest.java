package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Secret;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The settings for idle holders, slow starts and long hand-overs keep their meaning in stored locks and their files. */
class ReleasedSettingsTest {

    private final Released version = Released.version("822b3278");

    @Test
    void filesSayWhenAPodIsIdle() {
        assertThat(file("payments").idleUntil()).hasValue(IdleUntil.Asked);
        assertThat(file("web").idleUntil()).hasValue(IdleUntil.Ready);
        assertThat(file("reports").idleUntil()).isEmpty();
    }

    @Test
    void filesHaveTheirTimeouts() {
        assertThat(file("payments").handOverTimeout()).hasValue(Duration.ofMinutes(5));
        assertThat(file("reports").appHealth().orElseThrow().startupTimeout()).hasMinutes(3);
    }

    @ParameterizedTest
    @ValueSource(strings = {"payments", "reports", "web"})
    void storedLockStillResultsInItsFile(String name) {
        LockFile stored = file(name);

        assertThat(version.object(DistributedLock.class, name)
                        .getSpec()
                        .file(name, stored.namespace(), stored.nodeSet()))
                .isEqualTo(stored);
    }

    /** Format 7 stores a default status until the operator has seen the lock. */
    @Test
    void defaultStatusCountsAsNone() {
        Released format7 = Released.version("c9a72772");

        assertThat(format7.text("resources/DistributedLock.unseen.json")).contains("\"observedGeneration\": -1");
        assertThat(format7.object(DistributedLock.class, "unseen").getStatus()).isNull();
    }

    private LockFile file(String lock) {
        Secret secret = version.object(Secret.class, PodContract.lockObject(lock));
        return LockFile.ofJson(new JsonObject(SecretStore.decodedValue(secret, lock + LockFile.SUFFIX)).getMap());
    }
}
