package dev.holdfast.e2e;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandResult;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.UnaryOperator;
import org.awaitility.core.ConditionFactory;

/**
 * Deploys web servers behind locks in one namespace, and verifies their routing with real requests and with
 * {@code kubectl holdfast check}. Thread-safe.
 */
final class ExposedLocks {

    private static final String API_VERSION = "holdfast.dev/v1alpha1";
    private static final String KIND = "DistributedLock";
    private static final String NO_RESPONSE = "no response";

    private final Kube kube;
    private final Plugin plugin;

    /** The first message of the condition Degraded of each lock that has ever had one. */
    private final Map<String, String> degradedMessages = new ConcurrentHashMap<>();

    /** Many sidecars that start at once would starve each other on a small cluster. */
    private final Semaphore startPermits = new Semaphore(2, true);

    ExposedLocks(Kube kube, Plugin plugin) {
        this.kube = kube;
        this.plugin = plugin;
        kube.applyConfigMap("server", Project.ROOT.resolve("e2e/src/test/resources/dev/holdfast/e2e/name-server.pl"));
        kube.apply("""
                apiVersion: v1
                kind: Pod
                metadata: {name: client}
                spec:
                  terminationGracePeriodSeconds: 1
                  containers: [{name: app, image: "%s", imagePullPolicy: IfNotPresent, command: [perl, -e, sleep]}]
                """.formatted(Images.app()));
        plugin.kubectl().output("wait", "pod/client", "--for=condition=Ready", "--timeout=2m");
        kube.client()
                .genericKubernetesResources(API_VERSION, KIND)
                .inNamespace(kube.namespace())
                .inform(new DegradedRecorder());
    }

    /** Creates or changes a lock. */
    void applyLock(String name, String spec) {
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %1$s, labels: {lock: %1$s}}
                spec: {%2$s}
                """.formatted(name, spec));
        eventually("the status of " + name).until(() -> status(name).has("conditions"));
    }

    /** Creates a user's Service for all pods of an application. */
    void createService(String name, String app) {
        kube.apply("""
                apiVersion: v1
                kind: Service
                metadata: {name: %s}
                spec: {selector: {app: %s}, ports: [{port: 80, targetPort: http}]}
                """.formatted(name, app));
    }

    /** Creates or changes a Deployment of servers, and waits until its pods have started. */
    void deploy(String app, int replicas, String locks, UnaryOperator<String> edit) {
        startPermits.acquireUninterruptibly();
        try {
            kube.apply(edit.apply("""
                    apiVersion: apps/v1
                    kind: Deployment
                    metadata: {name: %1$s}
                    spec:
                      replicas: %2$d
                      selector: {matchLabels: {app: %1$s}}
                      template:
                        metadata:
                          labels: {app: %1$s, holdfast.dev/inject: "true"}
                          annotations: {holdfast.dev/locks: "%3$s"}
                        spec:
                          readinessGates: []
                          initContainers: []
                          volumes: [{name: server, configMap: {name: server}}, {name: tmp, emptyDir: {}}]
                          containers:
                            - name: app
                              image: %4$s
                              imagePullPolicy: IfNotPresent
                              command: [perl, /server/name-server.pl]
                              env: []
                              ports: [{name: http, containerPort: 8080}]
                              readinessProbe: {httpGet: {port: http}, periodSeconds: 2, timeoutSeconds: 5}
                              volumeMounts: [{name: server, mountPath: /server}, {name: tmp, mountPath: /tmp}]
                    """.formatted(app, replicas, locks, Images.app())));
            eventually("the pods of " + app)
                    .until(() -> kube.pods("app", app).stream()
                                    .filter(ExposedLocks::hasStarted)
                                    .count()
                            >= replicas);
        } finally {
            startPermits.release();
        }
    }

    private static boolean hasStarted(Pod pod) {
        return pod.getStatus().getPhase().equals("Running")
                || pod.getStatus().getConditions().stream().anyMatch(it -> "Campaigning".equals(it.getReason()));
    }

    /** The pods of an application in which this condition is true, except those that terminate. */
    List<String> pods(String app, String condition) {
        return kube.pods("app", app).stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .filter(pod -> Payments.condition(pod, condition).equals("True"))
                .map(pod -> pod.getMetadata().getName())
                .sorted()
                .toList();
    }

    List<String> awaitTwoServers(String app) {
        return eventually("two servers of " + app).until(() -> pods(app, "ContainersReady"), pods -> pods.size() == 2);
    }

    String holder(String lock) {
        return eventually("a holder of " + lock)
                .until(() -> status(lock).at("/holder/pod").asText(), pod -> !pod.isEmpty());
    }

    void handOver(String lock, String pod) {
        if (!holder(lock).equals(pod)) {
            // A standby delays its reports by up to two seconds, so its containers may be ready first. The plugin also
            // refuses a standby whose sidecar has lacked CPU in the last 30 s, as it may while other pods start.
            eventually(pod + " campaigns with enough CPU").until(() -> isCampaigningWithEnoughCpu(lock, pod));
            plugin.run("hand-over", lock, pod).orThrow();
        }
        eventually(pod + " holds " + lock).until(() -> holder(lock).equals(pod));
    }

    private boolean isCampaigningWithEnoughCpu(String lock, String name) {
        Pod pod = kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(name)
                .require();
        return pod.getStatus().getConditions().stream()
                .filter(it -> it.getType().equals("holdfast.dev/" + lock) && "Campaigning".equals(it.getReason()))
                .anyMatch(it -> !it.getMessage().contains("short of CPU"));
    }

    /** Waits until the holder no longer counts as warming up. */
    void awaitWarmUpEnd(String lock) {
        holder(lock);
        Instant end = Instant.parse(status(lock).at("/holder/since").asText()).plusSeconds(62);
        eventually("the first minute of " + lock).until(() -> Instant.now().isAfter(end));
    }

    void removeLabel(String pod) {
        plugin.kubectl().output("label", "pod", pod, "holdfast.dev/inject-");
    }

    void setReady(String pod, boolean isReady) {
        kube.exec(pod, "app", "perl", "-e", isReady ? "unlink '/tmp/unready'" : "open F, '>/tmp/unready' or die");
    }

    /** Waits until exactly these pods respond at an address, and no request fails. */
    void assertServedBy(String address, List<String> pods) {
        eventually("requests to " + address)
                .untilAsserted(() -> assertThat(responders(address)).containsExactlyInAnyOrderElementsOf(pods));
    }

    void assertLeadsNowhere(String address) {
        assertServedBy(address, List.of(NO_RESPONSE));
    }

    private Set<String> responders(String address) {
        String requests = "curl -sf -m 2 --fail-early 'http://%s/[1-12]' || echo %s".formatted(address, NO_RESPONSE);
        return kube.exec("client", "app", "sh", "-c", requests)
                .lines()
                .filter(line -> !line.startsWith("--_curl_--"))
                .collect(toSet());
    }

    /** Waits until the lock is Degraded for this reason, and {@code check} fails with these words. */
    void assertDegraded(String lock, String reason, String... words) {
        eventually(lock + " is Degraded")
                .untilAsserted(
                        () -> assertThat(degraded(status(lock)).path("reason").asText())
                                .isEqualTo(reason));
        assertCheck(lock, 1, words);
    }

    /** Waits until {@code check} has this exit code and these words for one lock. */
    void assertCheck(String lock, int code, String... words) {
        eventually("check of " + lock).pollInterval(Duration.ofSeconds(8)).untilAsserted(() -> {
            CommandResult check = plugin.run("check", "-l", "lock=" + lock);
            assertThat(check.output()).contains(words);
            assertThat(check.code()).as(check.output()).isEqualTo(code);
        });
    }

    /** Only the holder responds at the Service of the lock's name, and {@code check} agrees. */
    void assertOnlyHolderServes(String lock) {
        eventually("the holder of " + lock + " responds")
                .untilAsserted(() -> assertThat(responders(lock)).containsExactly(holder(lock)));
        assertCheck(lock, 0, "Everything is in order");
    }

    void assertNeverDegraded(String lock) {
        assertThat(degradedMessages.get(lock))
                .as("the condition Degraded of " + lock)
                .isNull();
    }

    static ConditionFactory eventually(String what) {
        return await(what)
                .dontCatchUncaughtExceptions()
                .pollInSameThread()
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofSeconds(2))
                .atMost(Duration.ofMinutes(2));
    }

    private JsonNode status(String lock) {
        return kube.resource(API_VERSION, KIND, lock).path("status");
    }

    private static JsonNode degraded(JsonNode status) {
        return status.path("conditions")
                .valueStream()
                .filter(condition -> condition.path("type").asText().equals("Degraded"))
                .findAny()
                .orElseGet(() -> Kube.json("{}"));
    }

    private final class DegradedRecorder implements ResourceEventHandler<GenericKubernetesResource> {
        @Override
        public void onAdd(GenericKubernetesResource lock) {
            JsonNode condition = degraded(Kube.json(Serialization.asJson(lock)).path("status"));
            if (!condition.isEmpty()) {
                degradedMessages.putIfAbsent(
                        lock.getMetadata().getName(), condition.path("message").asText());
            }
        }

        @Override
        public void onUpdate(GenericKubernetesResource before, GenericKubernetesResource lock) {
            onAdd(lock);
        }

        @Override
        public void onDelete(GenericKubernetesResource lock, boolean isStateUnknown) {}
    }
}
