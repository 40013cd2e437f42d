package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.TrimAnnotations;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The operator's own objects still work after a user has made them larger than what the operator keeps. */
@ExtendWith(RealApiServer.class)
@Tag("slice-tenants")
class InflatedObjectsTest {

    private static final String LONG = "x".repeat(200_000);
    private static final String METADATA = """
            {"metadata":{"annotations":{"note":"%s"},"labels":{"team":"shop"}}}""".formatted(LONG);

    private final ApiServer server;
    private final TestNamespace namespace;
    private final TestReconcileLoops loops;

    InflatedObjectsTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
        this.loops = TestReconcileLoops.start(server, namespace);
    }

    @BeforeEach
    void createALock() {
        namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80}]}}}");
        namespace.bringUpNodes();
        namespace.awaitLock("payments", "Ready", "Ready");
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    @Test
    void secretsKeepTheirPasswordAndWhatOthersAdded() {
        String password = SecretStore.decodedValue(secret("holdfast-default-credentials"), "password");

        patch(Secret.class, "holdfast-payments-lock", METADATA);
        patch(Secret.class, "holdfast-default-credentials", METADATA);
        patch(Secret.class, "holdfast-default-credentials", "{\"data\":{\"a\":\"" + LONG + "\"}}");
        patch(DistributedLock.class, "payments", "{\"spec\":{\"leaseDuration\":\"7s\"}}");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> String.valueOf(namespace.configuration("payments")).contains("\"7s\""));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> !secret("holdfast-default-credentials").getData().containsKey("a"));
        assertThat(SecretStore.decodedValue(secret("holdfast-default-credentials"), "password"))
                .isEqualTo(password);
        for (String name : List.of("holdfast-payments-lock", "holdfast-default-credentials")) {
            assertThat(secret(name).getMetadata().getAnnotations())
                    .containsEntry("note", LONG)
                    .doesNotContainKey(TrimAnnotations.TRUNCATED);
            assertThat(secret(name).getMetadata().getLabels()).containsEntry("team", "shop");
        }
    }

    @Test
    void objectsThatAreTooLargeToCompareAreRepairedOnce() {
        patch(Service.class, "payments", """
                {"metadata":{"annotations":{"holdfast.dev/note":"%s"}},"spec":{"ports":[{"port":80,"targetPort":81}]}}""".formatted(LONG));
        patch(StatefulSet.class, "holdfast-default-0", """
                {"spec":{"replicas":2,"template":{"metadata":{"annotations":{"note":"%s"}}}}}""".formatted(LONG));

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> get(Service.class, "payments")
                                .getSpec()
                                .getPorts()
                                .getFirst()
                                .getTargetPort()
                                .getIntVal()
                        == 80);
        await().atMost(AWAIT_TIMEOUT)
                .until(() ->
                        get(StatefulSet.class, "holdfast-default-0").getSpec().getReplicas() == 1);
        for (int i = 0; i < 3; i++) {
            int before = loops.nodes.reconciliationsOf("default");
            patch(
                    RedisNodeSet.class,
                    "default",
                    "{\"metadata\":{\"annotations\":{\"holdfast.dev/applied\":\"" + i + "\"}}}");
            await().atMost(AWAIT_TIMEOUT).until(() -> loops.nodes.reconciliationsOf("default") > before);
        }
        // Once to create it, and once to repair it.
        assertThat(loops.calls())
                .filteredOn(call -> call.isWrite()
                        && call.resource().equals("statefulsets")
                        && call.name().equals("holdfast-default-0"))
                .hasSize(2);
    }

    /** The cache forgets the former owner, and tells it. */
    @ParameterizedTest
    @ValueSource(strings = {"""
            [{"apiVersion":"v1","kind":"ConfigMap","name":"other","uid":"1"}]""", """
            [{"apiVersion":"holdfast.dev/v1alpha1","kind":"DistributedLock","name":"other","uid":"1"}]"""})
    void aServiceWithAnotherOwnerIsForeign(String owners) {
        patch(Service.class, "payments", "{\"metadata\":{\"ownerReferences\":" + owners + "}}");

        namespace.awaitLock("payments", "Ready", "ObjectRefused");
    }

    private Secret secret(String name) {
        return get(Secret.class, name);
    }

    private <T extends HasMetadata> T get(Class<T> kind, String name) {
        return server.client()
                .resources(kind)
                .inNamespace(namespace.name())
                .withName(name)
                .get();
    }

    private void patch(Class<? extends HasMetadata> kind, String name, String patch) {
        server.client()
                .resources(kind)
                .inNamespace(namespace.name())
                .withName(name)
                .patch(PatchContext.of(PatchType.JSON_MERGE), patch);
    }
}
