package dev.holdfast.operator.lock.handover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Clock;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A rollout must not overload the API server. */
@ExtendWith(RealApiServer.class)
class HandoverCallsTest {

    private final List<String> calls = Collections.synchronizedList(new ArrayList<>());

    @Test
    void eachOwnerIsReadOnceForAllHolders(ApiServer server) {
        List<Pod> pods = IntStream.range(0, 10)
                .mapToObj(slot -> holder(slot, slot < 5 ? "old" : "new"))
                .toList();
        DistributedLock lock = new DistributedLock();
        lock.setSpec(Serialization.unmarshal("exposure: {readinessGate: Holder}", DistributedLockSpec.class));

        try (KubernetesClient client = recording(server.operatorClient())) {
            Clock clock = Clock.systemUTC();
            HandoverRequester handoverRequester = new HandoverRequester(
                    client,
                    new LiveReads(client),
                    new PodPatches(client, clock),
                    new EventRecorder(client, clock),
                    _ -> CordonState.NONE,
                    clock);
            Succession plan = handoverRequester.plan(lock, LockHolders.of("payments", pods), new ApplyErrors());
            handoverRequester.request(lock, plan);
            handoverRequester.successors(plan);
        }

        assertThat(calls)
                .hasSize(2)
                .anyMatch(path -> path.endsWith("/replicasets/old"))
                .anyMatch(path -> path.endsWith("/replicasets/new"));
    }

    private KubernetesClient recording(KubernetesClient client) {
        Interceptor recorder = new Interceptor() {
            @Override
            public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
                calls.add(request.uri().getPath());
            }
        };
        return new KubernetesClientBuilder()
                .withConfig(client.getConfiguration())
                .withHttpClientBuilderConsumer(http -> http.addOrReplaceInterceptor("recorder", recorder))
                .build();
    }

    private static Pod holder(int slot, String replicaSet) {
        return new PodBuilder()
                .withNewMetadata()
                .withName("app-" + slot)
                .withNamespace("default")
                .withUid("app-" + slot)
                .addToAnnotations(PodContract.fencingTokenAnnotation("payments"), "100 " + slot)
                .addNewOwnerReference()
                .withKind("ReplicaSet")
                .withName(replicaSet)
                .withUid(replicaSet)
                .withController(true)
                .endOwnerReference()
                .endMetadata()
                .withNewSpec()
                .endSpec()
                .withNewStatus()
                .withPhase("Running")
                .addNewCondition()
                .withType(PodContract.conditionType("payments"))
                .withStatus("True")
                .endCondition()
                .endStatus()
                .build();
    }
}
