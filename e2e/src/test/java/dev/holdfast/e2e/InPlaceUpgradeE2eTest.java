package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandResult;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code kubectl holdfast upgrade} while two pods work under a Leader lock and a key. The tests run in this order. */
@OnCluster
@EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.27 or later on the PATH")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@Tag("slice-plugin")
class InPlaceUpgradeE2eTest {

    /** No image can have capitals in its name, so the kubelet gives up without asking a registry. */
    private static final String MISSING = "holdfast-e2e/MISSING";

    private final Kube kube;
    private final Workers workers;
    private final Plugin plugin;
    private final ImageTar injected = new ImageTar(Project.imageTar("sidecar"));
    private final ImageTar renamed;

    InPlaceUpgradeE2eTest(Installation installation, @TempDir Path scratch) {
        installation.install();
        kube = installation.namespace("in-place");
        workers = new Workers(NodeShell.start(kube, Images.app()), "payments", "orders");
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: payments}
                spec: {}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: orders}
                spec: {mode: Mutex, maxLeaseDuration: 1m}
                """);
        workers.apply(2);
        plugin = Plugin.build(scratch, installation, kube);
        renamed = injected.copyWithTag("renamed", scratch);
        installation.load(renamed.file());
    }

    @BeforeAll
    void awaitWork() {
        workers.awaitCandidates(2);
        await("the conditions of both pods")
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(workers.pods())
                        .map(pod -> Payments.condition(pod, "holdfast.dev/payments"))
                        .containsExactlyInAnyOrder("True", "False"));
    }

    @AfterEach
    void noApplicationHasRestartedAndNoCheckIsLeft() {
        assertThat(workers.pods())
                .flatMap(pod -> pod.getStatus().getContainerStatuses())
                .map(ContainerStatus::getRestartCount)
                .containsExactly(0, 0);
        assertThat(kube.pods("app.kubernetes.io/name", "holdfast-image-check"))
                .allMatch(pod -> pod.getMetadata().getDeletionTimestamp() != null);
    }

    @AfterAll
    void end() {
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void missingImageChangesNoPod() {
        List<String> sidecars = sidecars();

        CommandResult run = plugin.run("upgrade", "--image", MISSING);

        assertThat(run.code()).isEqualTo(1);
        assertThat(run.output()).contains("InvalidImageName", "No pod was changed");
        assertThat(sidecars()).isEqualTo(sidecars);
        assertImage(injected);
    }

    @Test
    @Order(2)
    void holderKeepsItsTokenWhileAllSidecarsAreReplaced() {
        List<String> sidecars = sidecars();
        Leader holder = workers.holder();
        JsonNode key = post(holder.pod(), "/v1/locks/orders/keys/kept/acquire", "{\"leaseDuration\":\"1m\"}");
        Instant began = Instant.now();

        String output = plugin.run("upgrade", "--image", renamed.name()).orThrow();

        JsonNode renewed =
                post(holder.pod(), "/v1/leases/" + key.required("leaseId").asText() + "/renew", "{}");
        assertThat(renewed.required("fencingToken")).isEqualTo(key.required("fencingToken"));
        assertImage(renamed);
        assertThat(sidecars()).doesNotContainAnyElementsOf(sidecars);
        assertThat(workers.pods())
                .allMatch(pod -> Payments.condition(pod, "Ready").equals("True"));
        assertThat(output.lines().filter(line -> line.startsWith("ok")))
                .hasSize(2)
                .last()
                .asString()
                .contains(holder.pod(), "still holds payments");
        WorkLog work = workers.awaitWork("payments").since(began);
        assertThat(work.steps()).map(WorkLog.Step::leader).containsOnly(holder);
        // The application works on under its last promise while its sidecar is away.
        assertThat(work.longestGap()).isLessThan(Workers.LEASE.dividedBy(5));
        workers.awaitWork("orders");
    }

    @Test
    @Order(3)
    void imageOfNewPodsIsTheDefault() {
        String output = plugin.run("upgrade", "--dry-run").orThrow();

        assertThat(output).contains("image: " + injected.name(), "it keeps payments");
        assertImage(renamed);
    }

    @Test
    @Order(4)
    void podThatDoesNotRecoverGetsItsImageBackAndTheHolderIsSpared() {
        Leader holder = workers.holder();
        String holdersSidecar = sidecar(workers.pod(holder));

        CommandResult run = plugin.run("upgrade", "--image", MISSING, "--skip-image-check");

        assertThat(run.code()).isEqualTo(1);
        assertThat(run.output()).contains("invalid reference format", "Its old sidecar runs again");
        assertImage(renamed);
        workers.awaitCandidates(2);
        assertThat(workers.holder()).isEqualTo(holder);
        assertThat(sidecar(workers.pod(holder))).isEqualTo(holdersSidecar);
    }

    private JsonNode post(String pod, String path, String body) {
        return Kube.json(kube.exec(pod, "app", "curl", "-sSf", "-d", body, "http://127.0.0.1:4040" + path));
    }

    private void assertImage(ImageTar image) {
        assertThat(workers.pods())
                .map(pod -> pod.getSpec().getInitContainers().getFirst().getImage())
                .containsExactly(image.name(), image.name());
    }

    private List<String> sidecars() {
        return workers.pods().stream().map(InPlaceUpgradeE2eTest::sidecar).toList();
    }

    /** Returns the id of the sidecar's container. It changes with each restart. */
    private static String sidecar(Pod pod) {
        return pod.getStatus().getInitContainerStatuses().getFirst().getContainerID();
    }
}
