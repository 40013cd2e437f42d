package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LockDependentDecisionsTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    holdfast-pay-lock | [{uid: now}]    | {conditions: []}                           | opted-in
    none              | []              | null                                       | opted-in
    holdfast-pay-lock | []              | {conditions: []}                           | restored-lock
    holdfast-pay-lock | [{uid: before}] | {conditions: []}                           | restored-lock
    holdfast-pay-lock | [{uid: now}]    | null                                       | restored-lock
    holdfast-pay-lock | [{uid: now}]    | {conditions: [{reason: ClusterNameTaken}]} | restored-lock
    """)
    void podOfASharedLockDoesNotStartWithASecretFromABackup(
            String secret, String owners, String status, String reason) {
        InjectionDecision injectionDecision = decide(
                "",
                lock("nodeSet: eu"),
                Serialization.unmarshal(
                        "metadata: {name: eu}\nspec: {external: {clusters: [fra, dub], endpoints: ['a:1']}}\nstatus: "
                                + status,
                        RedisNodeSet.class),
                Serialization.unmarshal(
                        "metadata: {name: %s, ownerReferences: %s}".formatted(secret, owners), Secret.class));

        assertThat(injectionDecision.reasonName()).isEqualTo(reason);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    [{uid: now}]    | team  | opted-in
    [{uid: before}] | team  | opted-in
    []              | team  | restored-lock
    [{uid: now}]    | other | restored-lock
    """)
    void podDoesNotStartBeforeARestoredSecretIsRewritten(String owners, String namespace, String reason) {
        Secret secret = Serialization.unmarshal(
                "metadata: {name: holdfast-pay-lock, ownerReferences: %s}".formatted(owners), Secret.class);
        secret.getMetadata().setLabels(Labels.ofLock("pay"));
        secret.getData().put("pay.json", SecretStore.encodeBase64("{\"namespace\":\"" + namespace + "\"}"));

        assertThat(decide("", lock(""), secret).reasonName()).isEqualTo(reason);
    }

    @ParameterizedTest
    @CsvSource({"64, 50m, 1", "64, 1, 0", "8, 50m, 0"})
    void cpuLimitThatIsTooLowForTheShardsGetsAWarning(int shards, String limit, int warnings) {
        var injection = (InjectionDecision.Inject)
                decide("holdfast.dev/sidecar-cpu-limit: '" + limit + "'", lock("mode: Shards, shards: " + shards));

        assertThat(injection.warnings()).hasSize(warnings).allMatch(text -> text.contains("CPU limit of 50m"));
    }

    private static DistributedLock lock(String spec) {
        return Serialization.unmarshal("metadata: {name: pay, uid: now}\nspec: {" + spec + "}", DistributedLock.class);
    }

    private static InjectionDecision decide(String annotation, HasMetadata... found) {
        Pod pod = Serialization.unmarshal("""
    metadata: {labels: {holdfast.dev/inject: "true"}, annotations: {holdfast.dev/locks: pay, %s}}
    spec: {containers: [{name: app, image: app}]}
    """.formatted(annotation), Pod.class);
        return new PodInjector(Scenario.SETTINGS, new YamlLockLookup(List.of(found))).decide(pod, "team");
    }
}
