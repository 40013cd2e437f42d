package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.Status;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidatingAdmissionPolicy;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.http.HttpClient;
import io.fabric8.kubernetes.client.http.HttpResponse;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The chart's policies refuse a pod that would work without its lock, and warn about its workload. No operator runs. A
 * pod with the right label gets a stand-in for its sidecar, or is the webhook's result of a scenario.
 */
@ExtendWith(RealApiServer.class)
@TestInstance(Lifecycle.PER_CLASS)
@Tag("thorough")
class PodMistakesTest {

    static final List<String> KINDS = List.of("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob");

    private static final Path SCENARIOS = Path.of("src/test/resources/dev/holdfast/operator/webhook/scenarios");
    private static final String LABEL = "holdfast.dev/inject: 'true'";
    private static final String LOCKS = "holdfast.dev/locks: reports";
    private static final String NO_LABEL = "but no label holdfast.dev/inject";

    private final ApiServer server;
    private final Chart chart = new Chart(Chart.render().objects().stream()
            .filter(object -> object.getKind().startsWith("ValidatingAdmissionPolicy"))
            .toList());
    private final TestNamespace namespace;
    private int names;

    PodMistakesTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
    }

    @BeforeAll
    void install() {
        // The policies of the last test class may still apply.
        await().atMost(AWAIT_TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> namespace.apply(pod("earlier", "", LOCKS)));
        // An error in an expression becomes a warning, so that "no warning" also means "no error".
        chart.ofKind(ValidatingAdmissionPolicy.class).stream()
                .filter(policy -> policy.getMetadata().getName().endsWith("-warnings"))
                .forEach(policy -> policy.getSpec().setFailurePolicy("Fail"));
        chart.install(server.client());
        // The API server loads a policy with a delay.
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> {
            assertThat(refusal(applyPod("", LOCKS))).contains(NO_LABEL);
            assertThat(warnings(applyPod("", "holdfast.dev/new: a"))).isNotEmpty();
            assertThat(warnings(apply("Job", "", "", LOCKS))).isNotEmpty();
        });
    }

    @AfterAll
    void uninstall() {
        chart.uninstall(server.client());
        await().atMost(AWAIT_TIMEOUT).until(() -> applyPod("", LOCKS).isSuccessful());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            holdfast.dev/inject: 'True'  | holdfast.dev/locks: a, holdfast.dev/start: WhenHeld | "True"; write "true"
            holdfast.dev/inject: enabled | holdfast.dev/locks: a, holdfast.dev/start: WhenHeld | "enabled"; write "true"
            holdfast.dev/inject: enabled |                                                     | "enabled"; write "true"
            holdfast.dev/inject: ''      | holdfast.dev/locks: a                               | holdfast.dev/locks but no label
                                         | holdfast.dev/locks: a, holdfast.dev/start: WhenHeld | holdfast.dev/locks but no label
                                         | holdfast.dev/start: WhenHeld                        | holdfast.dev/start but no label
                                         | holdfast.dev/locks: a, holdfast.dev/inject: 'true'  | write the label holdfast.dev/inject
            holdfast.io/inject: 'true'   | holdfast.io/locks: a                                | the label holdfast.io/inject, which
            holdfast.dev/Inject: 'true'  |                                                     | write the label holdfast.dev/inject
            holdfast.dev/injection: 'on' |                                                     | write the label holdfast.dev/inject
                                         | sidecar.holdfast.dev/inject: 'true'                 | write the label holdfast.dev/inject
            holdfast.dev/locks: a        |                                                     | write the annotation holdfast.dev/locks
                                         | holdfast.dev/lock: a                                | write the annotation holdfast.dev/locks
                                         | holdfast.dev/lokcs: a                               | write the annotation holdfast.dev/locks
                                         | Holdfast.Dev/LOCKS: a                               | write the annotation holdfast.dev/locks
                                         | holdfast/locks: a                                   | write the annotation holdfast.dev/locks
                                         | holdfast.dev.locks: a                               | write the annotation holdfast.dev/locks
                                         | holdfats.dev/locks: a                               | write the annotation holdfast.dev/locks
                                         | hold-fast.dev/locks: a                              | write the annotation holdfast.dev/locks
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.dev/lock: b         | write the annotation holdfast.dev/locks
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.dev/Start: WhenHeld | write the annotation holdfast.dev/start
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.dev/strat: held     | write the annotation holdfast.dev/start
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.dev/run: when-held  | write the annotation holdfast.dev/start
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.io/start: WhenHeld  | write the annotation holdfast.dev/start
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.dev/onLost: Stop    | write the annotation holdfast.dev/on-lost
            holdfast.dev/inject: 'true'  | holdfast.dev/locks: a, holdfast.io/on-loss: stop    | write the annotation holdfast.dev/on-lost
            holdfast.dev/inject: 'true', holdfast.dev/on-lost: Stop   | holdfast.dev/locks: a  | write the annotation holdfast.dev/on-lost
            holdfast.dev/inject: 'true', holdfast.dev/start: WhenHeld | holdfast.dev/locks: a  | write the annotation holdfast.dev/start
            """)
    void aMistakeStopsThePodAndWarnsAboutItsWorkload(
            @Nullable String labels, @Nullable String annotations, String reason) {
        assertThat(refusal(applyPod(labels, annotations))).contains("this pod has the ", reason);
        assertThat(warnings(apply("Deployment", "", labels, annotations)))
                .singleElement()
                .asString()
                .contains("pods will be refused: the pod template of Deployment ", reason);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                                          |                                                              |
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop |
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/sidecar-port: ' 7070', holdfast.dev/sidecar-health-port: '' |
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/sidecar-cpu-request: '.5', holdfast.dev/sidecar-cpu-limit: 500m |
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/sidecar-memory-request: 1Gi, holdfast.dev/sidecar-memory-limit: '2e9' |
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/sidecar-Port: '7070'     | annotation holdfast.dev/sidecar-Port, which this version
            holdfast.dev/inject: 'false'  | holdfast.dev/locks: a                                        |
            holdfast.dev/inject: Disabled | holdfast.dev/locks: a                                        |
                                          | holdfast.dev/locks: '', holdfast.dev/start: Always           |
            holdfast.io/team: a           | holdfast.example.com/locks: a, example.com/start: WhenHeld   |
            holdfast.dev/inject: 'true', holder.holdfast.dev/lock: 'true' | holdfast.dev/locks: lock, resign.holdfast.dev/lock: 1 a |
            holdfast.dev/inject: 'true' | holdfast.dev/locks: lock, shards.holdfast.dev/lock: '2 0:7:1', holdfast.dev/shard-counts: lock=2 |
            holdfast.dev/inject: 'false'  | holdfast.dev/locks: a, holdfast.dev/start: WhenHeld          | works without the lock
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/start-timeout: 1m        | annotation holdfast.dev/start-timeout, which this version
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, weight.holdfast.dev/a: '1'            | annotation weight.holdfast.dev/a, which this version
            holdfast.dev/state: a         |                                                              | label holdfast.dev/state, which this version
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/inject: 'true'           | annotation holdfast.dev/inject, which this version
            holdfast.dev/inject: 'true'   | holdfast.dev/locks: a, holdfast.dev/Start: Always            | annotation holdfast.dev/Start, which this version
            holdfast.dev/inject: 'true', holdfast.dev/lock: b | holdfast.dev/locks: 'a, b'               | label holdfast.dev/lock, which this version
            """)
    void whatDoesNoHarmIsAtMostAWarning(
            @Nullable String labels, @Nullable String annotations, @Nullable String warning) {
        for (var response : List.of(applyPod(labels, annotations), apply("CronJob", "", labels, annotations))) {
            if (warning == null) {
                assertThat(warnings(response)).isEmpty();
            } else {
                assertThat(warnings(response)).singleElement().asString().contains(warning);
            }
        }
    }

    @Test
    void anAnnotationDoesNotOptOut() {
        assertThat(refusal(applyPod("", LOCKS + ", holdfast.dev/inject: 'false'")))
                .contains(NO_LABEL);
    }

    @ParameterizedTest
    @FieldSource("KINDS")
    void keysOutsideTheTemplateCauseAWarningOrARefusal(String kind) {
        String template = kind.equals("CronJob") ? "spec.jobTemplate.spec.template.metadata" : "spec.template.metadata";
        String both = "labels: {" + LABEL + "}, annotations: {" + LOCKS + "}";

        assertThat(warnings(apply(kind, "labels: {" + LABEL + "}", "", LOCKS)))
                .satisfiesExactlyInAnyOrder(
                        first -> assertThat(first).contains("pods will be refused", NO_LABEL),
                        second -> assertThat(second)
                                .contains("label holdfast.dev/inject outside its pod template", template));
        assertThat(refusal(apply(kind, both, "", ""))).contains("annotation holdfast.dev/locks outside", template);
        String start = "annotations: {holdfast.dev/start: WhenHeld}";
        assertThat(refusal(apply(kind, start, LABEL, LOCKS))).contains("annotation holdfast.dev/start outside");
        String controller = ", ownerReferences: [{apiVersion: v1, kind: Older, name: older, uid: u, controller: true}]";
        assertThat(warnings(apply(kind, start + controller, LABEL, LOCKS)))
                .singleElement()
                .asString()
                .contains("annotation holdfast.dev/start outside");
        assertThat(warnings(apply(kind, both, LABEL, LOCKS))).isEmpty();
    }

    @Test
    void keysOnTheJobTemplateOfACronJobAreRefused() {
        String yaml = workload("CronJob", "nightly", "", "", "")
                .replace("jobTemplate: {", "jobTemplate: {metadata: {annotations: {" + LOCKS + "}}, ");

        assertThat(refusal(send("CronJob", "nightly", yaml)))
                .contains("CronJob nightly has the annotation holdfast.dev/locks outside");
    }

    @Test
    void whatTheWebhookWillRefuseCausesAWarning() {
        assertThat(warnings(apply("Job", "", LABEL, "")))
                .singleElement()
                .asString()
                .contains("names no lock");
        assertThat(warnings(apply("Job", "", LABEL, LOCKS + ", holdfast.dev/start: whenHeld")))
                .singleElement()
                .asString()
                .contains("write Always, Immediately or WhenHeld");
        assertThat(warnings(apply("Job", "", LABEL, LOCKS + ", holdfast.dev/on-lost: Continue")))
                .singleElement()
                .asString()
                .contains("unsupported value in holdfast.dev/on-lost");
        assertThat(warnings(apply("Deployment", "", LABEL, LOCKS + ", holdfast.dev/start: WhenHeld")))
                .singleElement()
                .asString()
                .contains("without holdfast.dev/on-lost: Stop", "holdfast-run LOCK -- COMMAND");
        assertThat(warnings(apply(
                        "Deployment", "", LABEL, LOCKS + ", holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop")))
                .singleElement()
                .asString()
                .contains("restartPolicy: Never", "holdfast-run LOCK -- COMMAND");
    }

    @ParameterizedTest
    @CsvSource({
        "port, 80, one number from 1024",
        "health-port, auto, one number from 1024",
        "cpu-request, 100 m, a quantity",
        "memory-limit, 256MB, a quantity"
    })
    void aWrongValueForTheSidecarCausesAWarning(String name, String value, String advice) {
        String key = "holdfast.dev/sidecar-" + name;

        assertThat(warnings(apply("Deployment", "", LABEL, LOCKS + ", " + key + ": '" + value + "'")))
                .singleElement()
                .asString()
                .contains("pods will be refused", key + "; write " + advice);
    }

    @Test
    void aChangeOfAWorkloadCausesAWarningToo() {
        namespace.apply(workload("Deployment", "changed", "", LABEL, LOCKS));

        assertThat(warnings(send(
                        "Deployment",
                        "changed",
                        workload("Deployment", "changed", "", "holdfast.dev/inject: enabled", LOCKS))))
                .singleElement()
                .asString()
                .contains("\"enabled\"; write");
    }

    @Test
    void aPodFromBeforeTheInstallationCanBeChanged() {
        assertThat(warnings(send("Pod", "earlier", pod("earlier", "team: shop", LOCKS))))
                .isEmpty();
    }

    @Test
    void aContainerOfThePodIsNotTakenForTheSidecar() {
        String own = pod("own", LABEL, LOCKS);

        assertThat(refusal(send("Pod", "own", own.replace(", restartPolicy: Always", ""))))
                .contains("no Holdfast sidecar");
        assertThat(refusal(send(
                        "Pod", "own", own.replaceAll("initContainers: .*", "").replace("name: app", "name: holdfast"))))
                .contains("no Holdfast sidecar");
    }

    @Test
    void thousandsOfKeysDoNotStopAForeignPod() {
        String keys = IntStream.range(0, 5000)
                .mapToObj(i -> "example.com/key-" + i + ": a")
                .collect(Collectors.joining(", "));

        assertThat(applyPod("", keys).code()).isEqualTo(201);
    }

    @Test
    void hundredsOfKeysDoNotHideAMistake() {
        String keys = IntStream.range(0, 300)
                .mapToObj(i -> "example.com/key-" + i + ": a")
                .collect(Collectors.joining(", "));

        assertThat(refusal(applyPod(keys, LOCKS))).contains(NO_LABEL);
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.Released#versions")
    void podsOfAReleasedVersionCauseNoWarning(Released version) {
        assertThat(version.list(Pod.class))
                .isNotEmpty()
                .allSatisfy(pod -> assertThat(warnings(send(pod))).isEmpty());
    }

    @Test
    void redisNodesOfReleasedVersionsCauseNoWarning() {
        Stream<StatefulSet> nodes = Released.versions().flatMap(version -> version.list(StatefulSet.class).stream());

        assertThat(nodes).isNotEmpty().allSatisfy(node -> {
            node.getSpec().getTemplate().getMetadata().getAnnotations().put("holdfast.dev/of-a-newer-operator", "a");
            Pod pod = new PodBuilder()
                    .withMetadata(node.getSpec().getTemplate().getMetadata())
                    .withNewSpec()
                    .addNewContainer()
                    .withName("redis")
                    .withImage("redis")
                    .endContainer()
                    .endSpec()
                    .build();
            assertThat(warnings(send(node))).isEmpty();
            assertThat(warnings(send(pod))).isEmpty();
        });
    }

    /** The profile legacy keeps the annotations, and the others drop them. */
    @ParameterizedTest
    @CsvSource({"--profile=legacy", "--profile=restricted", "--profile=general --keep-annotations"})
    void aDebugCopyIsCreatedWithAWarning(String options) throws Exception {
        assertThat(debug(injected("deployment-pod"), options))
                .contains("so it takes no lock")
                .doesNotContain("never start");
        assertThat(debug(injected("stop-on-loss"), options)).contains("its containers never start");
    }

    @Test
    void onlyACopyThatNeedsNoLockMayDropItsSidecar() throws Exception {
        String options = "--profile=general --keep-init-containers=false";

        assertThat(debug(injected("deployment-pod"), options)).doesNotContain("holdfast");
        assertThatThrownBy(() -> debug(injected("stop-on-loss"), options))
                .hasMessageContaining("has no sidecar, so it would work without the lock");
    }

    @ParameterizedTest
    @CsvSource({"8c2a253", "6b8e1d52"})
    void aDebugCopyWithASidecarThatWouldTakeTheLockIsRefused(String commit) {
        Pod pod = Released.version(commit).list(Pod.class).getFirst();

        assertThatThrownBy(() -> debug(pod, "--profile=general")).hasMessageContaining("sidecar of an older version");
    }

    @ParameterizedTest
    @CsvSource({"538a5c76", "fe749976", "eaf571bc"})
    void aDebugCopyWithASidecarSinceFormat2IsCreated(String commit) throws Exception {
        Pod pod = Released.version(commit).list(Pod.class).getFirst();

        assertThat(debug(pod, "--profile=general")).contains("so it takes no lock");
    }

    @ParameterizedTest
    @CsvSource({"holdfast.dev/start, WhenHeld", "holdfast.dev/locks, other"})
    void aCopiedSidecarMustMatchTheAnnotations(String key, String value) throws IOException {
        Pod pod = injected("deployment-pod");
        assertThat(warnings(send(pod))).isEmpty();

        pod.getMetadata().getAnnotations().put(key, value);

        assertThat(refusal(send(pod))).contains("copied sidecar that does not match");
    }

    /** Another webhook may add the annotation after the injection. */
    @Test
    void aPodThatWantsToBeStoppedNeedsASidecarThatKnowsIt() throws IOException {
        assertThat(warnings(send(injected("stop-on-loss")))).isEmpty();
        Pod pod = injected("stop-on-loss");

        pod.getSpec()
                .getInitContainers()
                .getFirst()
                .getEnv()
                .removeIf(it -> it.getName().equals("HOLDFAST_STOP_WITHIN"));

        assertThat(refusal(send(pod))).contains("a sidecar that would not stop it");
    }

    private static Pod injected(String scenario) throws IOException {
        return Serialization.unmarshal(
                Files.readString(SCENARIOS.resolve(scenario).resolve("expected.yaml")), Pod.class);
    }

    /** Creates the pod, and returns what kubectl prints when it copies it. */
    private String debug(Pod pod, String options) throws IOException, InterruptedException {
        String name =
                server.client().resource(asNew(pod)).create().getMetadata().getName();
        return server.kubectl("debug -n %s %s --copy-to=%s-copy --image=shell %s"
                .formatted(namespace.name(), name, name, options)
                .split(" ", -1));
    }

    /** Leaves only the labels and annotations of the metadata. */
    private <T extends HasMetadata> T asNew(T object) {
        object.setMetadata(new ObjectMetaBuilder()
                .withName("object-" + ++names)
                .withNamespace(namespace.name())
                .withLabels(object.getMetadata().getLabels())
                .withAnnotations(object.getMetadata().getAnnotations())
                .build());
        if (object instanceof Pod pod) {
            // The API server's own admission would set it, but is off in these tests.
            pod.getSpec().setServiceAccountName("default");
        }
        return object;
    }

    private static String pod(String name, @Nullable String labels, @Nullable String annotations) {
        boolean isInjected = labels != null && labels.contains(LABEL);
        return """
                apiVersion: v1
                kind: Pod
                metadata: {name: %s, labels: {%s}, annotations: {%s}}
                spec:
                  containers: [{name: app, image: app}]
                  initContainers: [%s]
                """.formatted(
                        name,
                        Objects.toString(labels, ""),
                        Objects.toString(annotations, ""),
                        isInjected ? "{name: holdfast, image: sidecar, restartPolicy: Always}" : "");
    }

    /** @param metadata fields of the workload's own metadata */
    private static String workload(
            String kind, String name, String metadata, @Nullable String labels, @Nullable String annotations) {
        boolean isJob = kind.endsWith("Job");
        String template =
                "template: {metadata: {labels: {app: a, %s}, annotations: {%s}}, spec: {restartPolicy: %s, containers: [{name: app, image: app}]}}"
                        .formatted(
                                Objects.toString(labels, ""),
                                Objects.toString(annotations, ""),
                                isJob ? "Never" : "Always");
        String spec = switch (kind) {
            case "CronJob" -> "schedule: '@daily', jobTemplate: {spec: {" + template + "}}";
            case "Job" -> template;
            case "StatefulSet" -> "serviceName: a, selector: {matchLabels: {app: a}}, " + template;
            default -> "selector: {matchLabels: {app: a}}, " + template;
        };
        return """
                apiVersion: %s/v1
                kind: %s
                metadata: {name: %s, %s}
                spec: {%s}
                """.formatted(isJob ? "batch" : "apps", kind, name, metadata, spec);
    }

    private HttpResponse<String> applyPod(@Nullable String labels, @Nullable String annotations) {
        return send("Pod", "new", pod("new", labels, annotations));
    }

    private HttpResponse<String> apply(
            String kind, String metadata, @Nullable String labels, @Nullable String annotations) {
        return send(kind, "new", workload(kind, "new", metadata, labels, annotations));
    }

    private HttpResponse<String> send(HasMetadata object) {
        return send(object.getKind(), asNew(object).getMetadata().getName(), Serialization.asJson(object));
    }

    /** Applies the object as a dry run. */
    private HttpResponse<String> send(String kind, String name, String yaml) {
        String api = kind.equals("Pod") ? "api" : kind.endsWith("Job") ? "apis/batch" : "apis/apps";
        HttpClient http = server.client().getHttpClient();
        return http.sendAsync(
                        http.newHttpRequestBuilder()
                                .uri("%s%s/v1/namespaces/%s/%ss/%s?fieldManager=test&force=true&dryRun=All"
                                        .formatted(
                                                server.client().getMasterUrl(),
                                                api,
                                                namespace.name(),
                                                kind.toLowerCase(Locale.ROOT),
                                                name))
                                .method("PATCH", "application/apply-patch+yaml", yaml)
                                .build(),
                        String.class)
                .join();
    }

    private static String refusal(HttpResponse<String> response) {
        assertThat(response.code()).as(response.body()).isEqualTo(403);
        return Serialization.unmarshal(response.body(), Status.class).getMessage();
    }

    /** The warnings of policies, as kubectl prints them. */
    private static List<String> warnings(HttpResponse<String> response) {
        assertThat(response.isSuccessful()).as(response.body()).isTrue();
        return response.headers("Warning").stream()
                .filter(warning -> warning.contains("ValidatingAdmissionPolicy"))
                .map(warning -> warning.replace("\\\"", "\""))
                .toList();
    }

    @Test
    void aWorkloadThatHasTheMistakeAlreadyCanStillBeChanged() {
        String start = "annotations: {holdfast.dev/start: WhenHeld}";
        namespace.apply(workload("Deployment", "older", start, "holdfast.dev/inject: 'false'", LOCKS));

        assertThat(warnings(send("Deployment", "older", workload("Deployment", "older", start, LABEL, LOCKS))))
                .hasSize(1);
    }
}
