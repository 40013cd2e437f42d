package dev.holdfast.operator.lock.pods;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import io.fabric8.kubernetes.api.model.NamespaceBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.time.Clock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(RealApiServer.class)
class PodPatchesTest {

    private static final String NAMESPACE = "pod-patches";
    private static final String DELETION_COST = "controller.kubernetes.io/pod-deletion-cost";

    private final KubernetesClient client;
    private final PodPatches patches;

    PodPatchesTest(ApiServer server) {
        this.client = server.client();
        this.patches = new PodPatches(server.operatorClient(), Clock.systemUTC());
        client.resource(new NamespaceBuilder()
                        .withNewMetadata()
                        .withName(NAMESPACE)
                        .endMetadata()
                        .build())
                .serverSideApply();
    }

    /** The cache still shows the old pod. */
    @Test
    void patchesForADeletedPodDoNotChangeANewOne() {
        Pod before = create("app-1");
        client.resource(before).withGracePeriod(0).delete();
        Pod later = create("app-1");

        patches.updateHolderLabelAndDeletionCost("payments", before, true);
        patches.markPodAsNotHolding("payments", before);

        assertThat(client.resource(later).get()).isEqualTo(later);

        patches.updateHolderLabelAndDeletionCost("payments", later, true);

        assertThat(client.resource(later).get().getMetadata().getLabels())
                .containsEntry(PodContract.holderLabel("payments"), "true");
    }

    /** The locks are reconciled at the same time, so each sees the label of the other. */
    @Test
    void aPodThatLosesTwoLocksAtOnceLosesItsDeletionCostToo() {
        Pod pod = create("app-2");
        patches.updateHolderLabelAndDeletionCost("orders", pod, true);
        patches.updateHolderLabelAndDeletionCost("payments", pod, true);
        Pod holder = now(pod);
        assertThat(holder.getMetadata().getAnnotations()).containsKey(DELETION_COST);

        patches.updateHolderLabelAndDeletionCost("orders", holder, false);
        patches.updateHolderLabelAndDeletionCost("payments", holder, false);
        patches.updateHolderLabelAndDeletionCost("payments", now(pod), false);

        assertThat(now(pod).getMetadata().getLabels()).isNullOrEmpty();
        assertThat(now(pod).getMetadata().getAnnotations()).isNullOrEmpty();
    }

    @Test
    void aPodThatTakesOneLockWhileItLosesAnotherKeepsItsDeletionCost() {
        Pod pod = create("app-3");
        patches.updateHolderLabelAndDeletionCost("orders", pod, true);
        Pod holder = now(pod);

        patches.updateHolderLabelAndDeletionCost("orders", holder, false);
        patches.updateHolderLabelAndDeletionCost("payments", holder, true);
        patches.updateHolderLabelAndDeletionCost("payments", now(pod), true);

        assertThat(now(pod).getMetadata().getAnnotations()).containsKey(DELETION_COST);
    }

    private Pod now(Pod pod) {
        return client.resource(pod).get();
    }

    private Pod create(String name) {
        return client.resource(new PodBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .withNamespace(NAMESPACE)
                        .endMetadata()
                        .withNewSpec()
                        .addNewContainer()
                        .withName("app")
                        .withImage("app")
                        .endContainer()
                        .endSpec()
                        .build())
                .create();
    }
}
