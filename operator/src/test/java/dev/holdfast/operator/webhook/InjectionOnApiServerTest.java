package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.certificates.RestrictedNamespace;
import dev.holdfast.operator.certificates.SelfManagedCertificate;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.LocalObjectReference;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.ServiceBuilder;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfigurationBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.vertx.core.Vertx;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** A real API server calls this webhook for new pods, by its Service's name and with its own CA. */
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("thorough")
class InjectionOnApiServerTest {
    private static final String OPERATOR_NAMESPACE = "holdfast-system";
    private static final String SERVICE = "holdfast-webhook";
    private static final String CONFIGURATION = "holdfast";

    private static final InjectionSettings SETTINGS = new InjectionSettings(
            "sidecar",
            "IfNotPresent",
            "",
            SidecarResourcesTest.OF_CHART,
            Set.of(),
            true,
            true,
            true,
            true,
            List.of("platform"));

    private final Vertx vertx = Vertx.vertx();
    private final List<String> counted = Collections.synchronizedList(new ArrayList<>());
    private final CompletableFuture<ChainAndKey> firstCertificate = new CompletableFuture<>();
    private final KubernetesClient client;
    private final KubernetesClient operator;
    private final AdmissionHandler handler;
    private final WebhookServer server;
    private final SelfManagedCertificate certificates;
    private FakeAutoscaler autoscaler;

    InjectionOnApiServerTest(ApiServer apiServer) {
        this.client = apiServer.client();
        this.operator = apiServer.operatorClient();
        this.handler = new AdmissionHandler(
                SETTINGS,
                new ApiServerLookup(operator, (_, _) -> false, () -> false),
                (decision, reason) -> counted.add(decision + ' ' + reason));
        this.server = new WebhookServer(vertx, 0, handler);
        this.certificates = certificates();
    }

    @BeforeAll
    void install() {
        RestrictedNamespace.create(client, OPERATOR_NAMESPACE);
        certificates.start();
        await().until(() -> certificates.notReadyReason().isEmpty());
        createService();
        ChainAndKey certificate = firstCertificate.join();
        autoscaler = new FakeAutoscaler(vertx, certificate.chain(), certificate.key());
        // First, so that it is in effect when Holdfast's webhook is.
        client.resource(autoscaler.configuration()).create();
        createConfiguration();
        awaitWebhook();
    }

    @AfterAll
    void uninstall() {
        client.admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName(CONFIGURATION)
                .delete();
        client.resource(autoscaler.configuration()).delete();
        certificates.close();
        server.close();
        vertx.close();
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.webhook.Scenario#injected")
    void podSecurityRestrictedAcceptsAnInjectedPod(Scenario scenario) {
        // Given
        String namespace = namespaceOf(scenario);
        counted.clear();

        // When
        Pod pod = client.resource(hardened(scenario)).inNamespace(namespace).create();

        // Then
        Container sidecar = pod.getSpec().getInitContainers().getFirst();
        assertThat(sidecar.getName()).isEqualTo("holdfast");
        assertThat(pod.getSpec().getContainers())
                .allSatisfy(container -> assertThat(container.getEnv())
                        .anyMatch(variable -> variable.getName().equals("HOLDFAST_URL")));
        // The second webhook of the configuration, and the first one again, found nothing to add.
        assertThat(counted).startsWith("inject opted-in").contains("skip already-injected");
        assertThat(counted.stream().filter("inject opted-in"::equals)).hasSize(1);
    }

    @ParameterizedTest
    @MethodSource("denied")
    void errorSaysWhyAPodIsDenied(Scenario scenario) {
        // Given
        String namespace = namespaceOf(scenario);

        // When
        KubernetesClientException failure = catchThrowableOfType(
                KubernetesClientException.class,
                () -> client.resource(hardened(scenario)).inNamespace(namespace).create());

        // Then
        assertThat(failure.getCode()).isEqualTo(403);
        assertThat(failure.getStatus().getMessage())
                .isEqualTo("admission webhook \"inject.holdfast.dev\" denied the request: "
                        + scenario.text("denied.txt").orElseThrow().replace("\"shop\"", '"' + namespace + '"'));
    }

    /** The API server gives a pod the pull secrets of its ServiceAccount only if the pod has none of its own. */
    @ParameterizedTest
    @CsvSource({"'', platform", "team, team platform", "platform team, platform team"})
    void aPodKeepsItsPullSecretsAndGetsThatOfTheSidecar(String own, String expected) {
        Scenario scenario = scenario("bare-pod");
        Pod pod = hardened(scenario);
        pod.getSpec()
                .setImagePullSecrets(Stream.of(own.split(" ", -1))
                        .filter(name -> !name.isEmpty())
                        .map(LocalObjectReference::new)
                        .toList());

        Pod created = client.resource(pod).inNamespace(namespaceOf(scenario)).create();

        assertThat(created.getSpec().getImagePullSecrets())
                .map(LocalObjectReference::getName)
                .containsExactly(expected.split(" ", -1));
    }

    static Stream<Scenario> denied() {
        return Scenario.all().filter(scenario -> scenario.has("denied.txt"));
    }

    /** The API server would refuse the chart's values in each case. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            min: {cpu: 100m, memory: 90Mi}                       |                  |
            min: {cpu: 50m, memory: 200Mi}                       |                  |
            max: {memory: 128Mi}                                 |                  |
            default: {cpu: 500m}, maxLimitRequestRatio: {cpu: 4} |                  |
            maxLimitRequestRatio: {cpu: 1100m, memory: 1}        |                  |
            maxLimitRequestRatio: {cpu: 4030m, memory: 1300m}    | @cpu-limit: 403m |
            maxLimitRequestRatio: {cpu: 4030m}                   | @cpu-request: 1  |
            min: {ephemeral-storage: 1Mi}                        |                  | resources: {limits: {cpu: 200m, memory: 1Gi}}
            """)
    void theSidecarFitsALimitRangeAndTheResourcesOfItsPod(
            String range, @Nullable String annotations, @Nullable String spec) {
        // Given
        String namespace = namespaceOf(scenario("bare-pod"));
        client.resource(SidecarResourcesTest.range(range))
                .inNamespace(namespace)
                .create();
        String container =
                "resources: {limits: {cpu: 200m, memory: %s}}".formatted(range.startsWith("max:") ? "128Mi" : "1Gi");

        // When
        Pod pod = client.resource(
                        hardened(TestPod.of(annotations, container, spec).model()))
                .inNamespace(namespace)
                .create();

        // Then
        assertThat(pod.getSpec().getInitContainers().getFirst().getResources())
                .isNotEqualTo(SETTINGS.sidecarResources());
    }

    /** The API server fills in the pod's requests before it calls the webhook. Results are CPU, then memory. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                                         | cpu: 850m, memory: 100Mi | limits: {memory: 1Gi}                       | 85m 96Mi  | 935m 196Mi
                                         | cpu: 850m                | limits: {memory: 1Gi}                       | 85m 96Mi  | 935m 1Gi
                                         | cpu: 850m, memory: 1000Mi | limits: {cpu: 900m, memory: 1Gi}           | 50m 24Mi  | 900m 1Gi
                                         | cpu: 850m, memory: 100Mi | requests: {cpu: 860m}, limits: {memory: 1Gi} | 10m 96Mi | 860m 196Mi
            @cpu-request: 300m           | cpu: 850m, memory: 100Mi | limits: {memory: 1Gi}                       | 300m 96Mi | 1150m 196Mi
            holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop | cpu: 850m, memory: 100Mi | limits: {memory: 1Gi}                       | 85m 96Mi  | 935m 196Mi
            holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop, @memory-request: 160Mi | cpu: 850m, memory: 100Mi | limits: {memory: 1Gi} | 85m 160Mi | 935m 320Mi
            """)
    void requestsThatTheApiServerGaveThePodGrowWithTheSidecar(
            @Nullable String annotations, String requests, String whole, String ofSidecar, String ofPod) {
        // Given
        TestPod given = TestPod.of(
                annotations,
                "resources: {requests: {" + requests + "}}",
                "restartPolicy: Never, terminationGracePeriodSeconds: 5, resources: {" + whole + "}");

        // When
        PodSpec pod = create(given.model()).getSpec();

        // Then
        assertThat(requests(pod.getInitContainers().getFirst().getResources())).isEqualTo(ofSidecar);
        assertThat(requests(pod.getResources())).isEqualTo(ofPod);
    }

    /** The application asks for 100m. The autoscaler's webhook sets its request, and perhaps the sidecar's. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                              | 850m |     | 85m
                              | 2    |     | 100m
                              | 50m  |     | 10m
                              | 2    | 25m | 25m
            @cpu-request: 10m | 2    |     | 10m
            @cpu-limit: 60m   | 2    |     | 60m
            """)
    void onlyAnAutomaticRequestFollowsAnAutoscaler(
            @Nullable String annotations, String ofApplication, @Nullable String ofSidecar, String result) {
        // Given
        Pod given = TestPod.of(annotations, "resources: {requests: {cpu: 100m}}", "")
                .model();
        FakeAutoscaler.recommend(given, ofApplication, ofSidecar);

        // When
        PodSpec pod = create(given).getSpec();

        // Then
        assertThat(pod.getContainers().getFirst().getResources().getRequests().get("cpu"))
                .hasToString(ofApplication);
        assertThat(requests(pod.getInitContainers().getFirst().getResources())).isEqualTo(result + " 96Mi");
    }

    /** The API server would log a warning for each pod. The copy has the sidecar from its creator. */
    @Test
    void onlyTheFirstReviewOfAPodHasAnAuditAnnotation() {
        Pod given = TestPod.of("", "resources: {requests: {cpu: 100m}}", "").model();
        FakeAutoscaler.recommend(given, "100m", null);

        Pod first = create(given);
        JsonNode second = AdmissionReviews.response(
                handler.handle(autoscaler.lastReview()).body());
        client.resource(copyOf(first)).create();
        JsonNode ofCopy = AdmissionReviews.response(
                handler.handle(autoscaler.lastReview()).body());

        assertThat(second.path("allowed").asBoolean()).isTrue();
        assertThat(second.has("auditAnnotations")).isFalse();
        assertThat(ofCopy.at("/auditAnnotations/decision").asText()).isEqualTo("skip already-injected");
    }

    private static Pod copyOf(Pod pod) {
        return new PodBuilder(pod)
                .editMetadata()
                .withName("copy")
                .withResourceVersion(null)
                .withUid(null)
                .endMetadata()
                .withStatus(null)
                .build();
    }

    private Pod create(Pod pod) {
        return client.resource(hardened(pod))
                .inNamespace(namespaceOf(scenario("bare-pod")))
                .create();
    }

    private static String requests(ResourceRequirements resources) {
        return resources.getRequests().get("cpu") + " "
                + resources.getRequests().get("memory");
    }

    @Test
    void copyOfAnInjectedPodIsNotChanged() {
        // Given
        Scenario scenario = scenario("deployment-pod");
        String namespace = namespaceOf(scenario);
        Pod first = client.resource(hardened(scenario)).inNamespace(namespace).create();

        // When
        Pod copy = client.resource(copyOf(first)).create();

        // Then
        assertThat(copy.getSpec()).isEqualTo(first.getSpec());
    }

    @Test
    void dryRunIsInjectedAndCreatesNothing() {
        // Given
        Scenario scenario = scenario("mutex");
        String namespace = namespaceOf(scenario);

        // When
        Pod pod = client.resource(hardened(scenario))
                .inNamespace(namespace)
                .dryRun()
                .create();

        // Then
        assertThat(pod.getSpec().getInitContainers()).hasSize(1);
        assertThat(client.pods().inNamespace(namespace).list().getItems()).isEmpty();
    }

    @Test
    void podThatOptedOutIsNotChanged() {
        // Given
        Scenario scenario = scenario("opted-out");

        // When
        Pod pod = client.resource(hardened(scenario))
                .inNamespace(namespaceOf(scenario))
                .create();

        // Then
        assertThat(pod.getSpec().getInitContainers()).isEmpty();
    }

    @Test
    void newAuthorityIsTrustedAfterTheSecretWasDamaged() {
        // Given
        Scenario scenario = scenario("deployment-pod");
        String namespace = namespaceOf(scenario);
        var secret = client.secrets().inNamespace(OPERATOR_NAMESPACE).withName("holdfast-webhook-certificate");
        client.resource(new SecretBuilder(secret.require())
                        .addToData("ca.key", "")
                        .build())
                .update();

        // When
        try (SelfManagedCertificate restarted = certificates()) {
            restarted.start();
            await().until(() -> restarted.notReadyReason().isEmpty());

            // Then
            await().atMost(Duration.ofSeconds(20))
                    .ignoreExceptions()
                    .untilAsserted(() -> assertThat(client.resource(hardened(scenario))
                                    .inNamespace(namespace)
                                    .create()
                                    .getSpec()
                                    .getInitContainers())
                            .hasSize(1));
        }
    }

    private SelfManagedCertificate certificates() {
        return new SelfManagedCertificate(
                operator,
                new SelfManagedCertificate.WebhookNames(OPERATOR_NAMESPACE, SERVICE, CONFIGURATION),
                InstantSource.system(),
                certificate -> {
                    server.setCertificate(certificate.chain(), certificate.key());
                    firstCertificate.complete(certificate);
                });
    }

    /** The API server reaches this process under the name in the certificate. */
    private void createService() {
        client.resource(new ServiceBuilder()
                        .withNewMetadata()
                        .withNamespace(OPERATOR_NAMESPACE)
                        .withName(SERVICE)
                        .endMetadata()
                        .withNewSpec()
                        .withType("ExternalName")
                        .withExternalName("localhost")
                        .endSpec()
                        .build())
                .create();
    }

    /** Two webhooks, so that each pod is reviewed again after it was injected. */
    private void createConfiguration() {
        var configuration = new MutatingWebhookConfigurationBuilder()
                .withNewMetadata()
                .withName(CONFIGURATION)
                .endMetadata();
        for (String name : List.of("inject.holdfast.dev", "second.holdfast.dev")) {
            configuration
                    .addNewWebhook()
                    .withName(name)
                    .withAdmissionReviewVersions("v1")
                    .withSideEffects("None")
                    .withFailurePolicy("Fail")
                    .withReinvocationPolicy("IfNeeded")
                    .withTimeoutSeconds(5)
                    .withNewObjectSelector()
                    .addToMatchLabels("holdfast.dev/inject", "true")
                    .endObjectSelector()
                    .addNewRule()
                    .withApiGroups("")
                    .withApiVersions("v1")
                    .withOperations("CREATE")
                    .withResources("pods")
                    .endRule()
                    .withNewClientConfig()
                    .withNewService()
                    .withNamespace(OPERATOR_NAMESPACE)
                    .withName(SERVICE)
                    .withPort(server.port())
                    .withPath("/mutate")
                    .endService()
                    .endClientConfig()
                    .endWebhook();
        }
        client.resource(configuration.build()).create();
    }

    private void awaitWebhook() {
        Scenario scenario = scenario("bare-pod");
        String namespace = namespaceOf(scenario);
        await().atMost(Duration.ofSeconds(30))
                .ignoreExceptions()
                .until(() -> !client.resource(hardened(scenario))
                        .inNamespace(namespace)
                        .dryRun()
                        .create()
                        .getSpec()
                        .getInitContainers()
                        .isEmpty());
    }

    private static Scenario scenario(String name) {
        return new Scenario(Scenario.FOLDERS.resolve(name));
    }

    /** Creates a namespace with the scenario's resources. */
    private String namespaceOf(Scenario scenario) {
        String namespace = scenario + "-" + UUID.randomUUID().toString().substring(0, 8);
        RestrictedNamespace.create(client, namespace);
        // Not as objects, which would add default values.
        String resources = scenario.text("locks.yaml").orElseThrow();
        if (!resources.isEmpty()) {
            client.load(new ByteArrayInputStream(resources.getBytes(StandardCharsets.UTF_8)))
                    .inNamespace(namespace)
                    .create();
        }
        return namespace;
    }

    /** The scenario's pod, changed so that the user's own part is restricted. */
    private static Pod hardened(Scenario scenario) {
        return hardened(Objects.requireNonNull(AdmissionReviews.JSON.convertValue(scenario.pod(), Pod.class)));
    }

    private static Pod hardened(Pod pod) {
        return new PodBuilder(pod)
                .editSpec()
                // The API server's own admission would set it, but is off in these tests.
                .withServiceAccountName(Objects.requireNonNullElse(pod.getSpec().getServiceAccountName(), "default"))
                .withContainers(pod.getSpec().getContainers().stream()
                        .map(InjectionOnApiServerTest::hardened)
                        .toList())
                .withInitContainers(pod.getSpec().getInitContainers().stream()
                        .map(InjectionOnApiServerTest::hardened)
                        .toList())
                .editOrNewSecurityContext()
                .withRunAsNonRoot(true)
                .editOrNewSeccompProfile()
                .withType("RuntimeDefault")
                .withLocalhostProfile(null)
                .endSeccompProfile()
                .endSecurityContext()
                .endSpec()
                .build();
    }

    private static Container hardened(Container container) {
        return new ContainerBuilder(container)
                .editOrNewSecurityContext()
                .withAllowPrivilegeEscalation(false)
                .editOrNewCapabilities()
                .withDrop("ALL")
                .endCapabilities()
                .endSecurityContext()
                .build();
    }
}
