package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;

/**
 * The namespace of one {@code AlertsE2eTest} scenario, with helpers that create locks and pods there and inject faults.
 */
record AlertNamespace(Installation installation, Kube kube) implements AutoCloseable {

    /** A script that keeps a container running. */
    static final String IDLE_SCRIPT = "sleep infinity";

    private static final Duration TIMEOUT = Duration.ofMinutes(4);

    static AlertNamespace create(Installation installation, String name) {
        return new AlertNamespace(installation, installation.namespace("alerts-" + name));
    }

    String name() {
        return kube.namespace();
    }

    /** Runs kubectl with these arguments, which are separated by spaces. */
    String kubectl(String arguments) {
        return kubectl().output(arguments.split(" "));
    }

    Kubectl kubectl() {
        return Kubectl.find(installation.kubeconfig(), name()).orElseThrow();
    }

    void applyLock(String name, String spec) {
        applyResource("DistributedLock", name, spec);
    }

    void applyNodeSet(String name, String spec) {
        applyResource("RedisNodeSet", name, spec);
    }

    private void applyResource(String kind, String name, String spec) {
        kube.apply("apiVersion: holdfast.dev/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}"
                .formatted(kind, name, spec));
    }

    /** Applies a Deployment of one pod that names these locks, and runs a bash script. */
    void applyApp(String name, String locks, String script) {
        applyApp(name, locks, script, "");
    }

    /**
     * Like {@link #applyApp(String, String, String)}, with more lines for the pod. The script finds the URL of the locks in
     * {@code $LOCKS}, and a folder that survives restarts in {@code /state}.
     *
     * @param podSpec lines of the pod's spec, right after its containers
     */
    void applyApp(String name, String locks, String script, String podSpec) {
        kube.apply("""
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: %1$s}
                spec:
                  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}
                  selector: {matchLabels: {app: %1$s}}
                  template:
                    metadata:
                      labels: {app: %1$s, holdfast.dev/inject: "true"}
                      annotations:
                        holdfast.dev/locks: %2$s
                    spec:
                      volumes: [{name: state, emptyDir: {}}]
                      containers:
                        - name: app
                          image: %3$s
                          env: [{name: LOCKS, value: $(HOLDFAST_URL)/v1/locks}]
                          volumeMounts: [{name: state, mountPath: /state}]
                          command:
                            - bash
                            - -c
                            - |
                              trap exit TERM
                              {
                %4$s
                              } &
                              wait
                %5$s
                """.formatted(name, locks, Images.app(), script.indent(16), podSpec.indent(6)));
    }

    /** Starts a pod with independent Redis servers on the ports from 6380 up, behind a Service of the same name. */
    void startRedis(String name, int servers) {
        var ports = new StringBuilder();
        for (int port = 6380; port < 6380 + servers; port++) {
            ports.append("{name: redis-%1$d, port: %1$d}, ".formatted(port));
        }
        kube.apply("""
                apiVersion: v1
                kind: Service
                metadata: {name: %1$s}
                spec: {selector: {app: %1$s}, ports: [%2$s]}
                ---
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: %1$s}
                spec:
                  selector: {matchLabels: {app: %1$s}}
                  template:
                    metadata: {labels: {app: %1$s}}
                    spec:
                      terminationGracePeriodSeconds: 0
                      containers:
                        - name: app
                          image: %3$s
                          workingDir: /tmp
                          command: [sh, -c, 'for port in $(seq 6380 %4$d); do redis-server --port $port --save "" --protected-mode no & done; wait']
                """.formatted(name, ports, Images.redis().orElseThrow(), 6379 + servers));
        awaitPod(name);
    }

    /** Applies a node set on these ports of the servers that {@link #startRedis} has started with the name {@code redis}. */
    void applyExternalNodeSet(String name, Duration maxLease, int... ports) {
        var endpoints = new StringBuilder();
        for (int port : ports) {
            endpoints.append("\"redis.%s.svc:%d\", ".formatted(name(), port));
        }
        applyNodeSet(
                name, "maxLeaseDuration: %ds, external: {endpoints: [%s]}".formatted(maxLease.toSeconds(), endpoints));
    }

    /** Applies an admission policy that refuses the updates of a resource in this namespace, if they match a CEL expression. */
    void refuseUpdates(String group, String resource, String expression) {
        kube.apply("""
                apiVersion: admissionregistration.k8s.io/v1
                kind: ValidatingAdmissionPolicy
                metadata: {name: %1$s}
                spec:
                  matchConstraints:
                    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %1$s}}
                    resourceRules: [{apiGroups: ["%2$s"], apiVersions: ["*"], operations: [UPDATE], resources: [%3$s]}]
                  validations: [{expression: "!(%4$s)"}]
                ---
                apiVersion: admissionregistration.k8s.io/v1
                kind: ValidatingAdmissionPolicyBinding
                metadata: {name: %1$s}
                spec: {policyName: %1$s, validationActions: [Deny]}
                """.formatted(name(), group, resource, expression));
    }

    /** Waits until an app has a Ready pod, and returns that pod. */
    Pod awaitPod(String app) {
        return await("a Ready pod of " + app + " in " + name())
                .atMost(TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> readyPods(app), pods -> !pods.isEmpty())
                .getFirst();
    }

    private List<Pod> readyPods(String app) {
        return kube.pods("app", app).stream()
                .filter(pod -> Payments.condition(pod, "Ready").equals("True"))
                .toList();
    }

    /** Runs a shell script in the pod of an app. */
    void exec(String app, String script) {
        kube.exec(awaitPod(app).getMetadata().getName(), "app", "sh", "-c", script);
    }

    /** Returns a selector for the series of a metric from this namespace. */
    String seriesSelector(String metric) {
        return metric + "{namespace=\"" + name() + "\"}";
    }

    /** Drops the packets that a pod sends to a TCP port. */
    static void dropPackets(Pod pod, int port) {
        runMachineScript("cut-pod", pod.getSpec().getNodeName(), pod.getStatus().getPodIP(), Integer.toString(port));
    }

    /** Runs {@code e2e/cluster/machine}. */
    static void runMachineScript(String... arguments) {
        CommandLine.of(System.getenv("HOLDFAST_E2E_MACHINE")).with(arguments).output();
    }

    /** Also deletes the policies and webhooks that have the namespace's name. */
    @Override
    public void close() {
        kubectl("delete validatingadmissionpolicybinding,validatingadmissionpolicy,validatingwebhookconfiguration "
                + name() + " --ignore-not-found");
        kube.deleteNamespaceAsync();
    }
}
