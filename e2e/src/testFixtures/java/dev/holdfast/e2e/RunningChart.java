package dev.holdfast.e2e;

import static dev.holdfast.e2e.Installation.OPERATOR_NAMESPACE;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Kubectl;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;

/**
 * An installation of the chart with a few locks, and the queries with which {@link ValueChanges} observes the effect of
 * a value. The objects that the chart does not create are in {@code chart-changes.yaml}.
 */
final class RunningChart implements AutoCloseable {

    /** Has the lock {@code pay} on the cluster's Redis, and its holder. */
    static final String SHOP_NAMESPACE = "holdfast-e2e-values";
    /** Asks for its own Redis nodes. */
    static final String OWN_NODES_NAMESPACE = SHOP_NAMESPACE + "-own";
    /** Has an external node set without servers, and a lock on it. */
    private static final String EXTERNAL_SET_NAMESPACE = SHOP_NAMESPACE + "-sets";
    /** Has a lock, and is not among {@link #WATCHED_NAMESPACES}. */
    private static final String UNWATCHED_NAMESPACE = SHOP_NAMESPACE + "-dropped";

    static final List<String> WATCHED_NAMESPACES = List.of(SHOP_NAMESPACE, OWN_NODES_NAMESPACE, EXTERNAL_SET_NAMESPACE);
    static final String NODE_LABEL = "holdfast-e2e/pool";
    static final String PRIORITY_CLASS = "holdfast-e2e-values";
    static final String CERTIFICATE_SECRET = "own-certificate";
    /** In values, this stands for the PEM of the certificate in the Secret {@link #CERTIFICATE_SECRET}. */
    static final String CA_PLACEHOLDER = "OWN_AUTHORITY";

    private static final Path OBJECTS = Project.RESOURCES.resolve("chart-changes.yaml");
    private static final String OPERATOR_SELECTOR = "--selector=app.kubernetes.io/component=operator";
    private static final String REDIS_SELECTOR = "--selector=holdfast.dev/node-set=cluster";
    private static final String INJECT_LABEL = "holdfast.dev/inject: 'true'";

    private final Installation installation;
    private final Path folder;
    private final Kubectl kubectl;
    private final Plugin plugin;
    private boolean hasRequestedPassword;

    /** @param folder for the plugin and the certificate */
    RunningChart(Installation installation, Path folder) {
        this.installation = installation;
        this.folder = folder;
        this.kubectl = Kubectl.find(installation.kubeconfig(), SHOP_NAMESPACE).orElseThrow();
        this.plugin = Plugin.build(folder, kubectl);
    }

    /** Replaces any installation with a new one, and creates the other objects except for the holder. */
    void install(JsonNode values) {
        installation.removeEverything();
        installation.load(Project.imageTar("operator"));
        installation.load(Project.imageTar("sidecar"));
        CommandLine.of(("openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=own -keyout tls.key -out tls.crt"
                                + " -addext subjectAltName=DNS:holdfast-webhook." + OPERATOR_NAMESPACE + ".svc")
                        .split(" "))
                .in(folder)
                .output();
        upgrade(values, "--install", "--create-namespace", "--wait");
        kubectl("", "label nodes --all --overwrite " + NODE_LABEL + "=all").orThrow();
        kubectlInOperatorNamespace("create secret tls %s --cert=%s/tls.crt --key=%2$s/tls.key"
                        .formatted(CERTIFICATE_SECRET, folder))
                .orThrow();
        kubectl(Project.read(OBJECTS), "apply -f -").orThrow();
    }

    /** Runs {@code helm upgrade} with these values and no others. It does not wait for the rollout. */
    void upgrade(JsonNode values, String... options) {
        String pem = authority().replace("\n", "\\n");
        helm("upgrade", "holdfast", Project.CHART.toString(), "--values=-")
                .with(options)
                .input(values.toString().replace(CA_PLACEHOLDER, pem))
                .output();
    }

    boolean hasHelm4() {
        return !helm("version", "--short").output().startsWith("v3");
    }

    CommandResult createHolder() {
        return kubectl(pod("holder", INJECT_LABEL, ""), "create -n " + SHOP_NAMESPACE + " -f -");
    }

    boolean isHeld() {
        return json("get dlock pay -n " + SHOP_NAMESPACE)
                .at("/status/holder/pod")
                .asText()
                .equals("holder");
    }

    /** Whether only the operator's new replicas exist, and all are ready. */
    boolean isRolledOut() {
        JsonNode deployment = json("get deployment holdfast-operator -n " + OPERATOR_NAMESPACE);
        int replicas = deployment.at("/spec/replicas").asInt();
        return deployment.at("/status/observedGeneration").equals(deployment.at("/metadata/generation"))
                && deployment.at("/status/updatedReplicas").asInt() == replicas
                && deployment.at("/status/readyReplicas").asInt() == replicas
                && operatorPods().size() == replicas;
    }

    /** Returns the faults that {@code kubectl holdfast check} prints for {@link #SHOP_NAMESPACE}, each with its advice. */
    List<String> checkProblems() {
        return checkProblems(SHOP_NAMESPACE);
    }

    private List<String> checkProblems(String namespace) {
        CommandResult check = plugin.run("check", "--namespace=" + namespace);
        return check.succeeded()
                ? List.of()
                : Stream.of(check.output().split("\n(?=\\S)"))
                        .filter(finding -> finding.startsWith("!!"))
                        .toList();
    }

    List<JsonNode> operatorPods() {
        return items("get pods " + OPERATOR_SELECTOR);
    }

    List<JsonNode> redisPods() {
        List<JsonNode> pods = items("get pods " + REDIS_SELECTOR);
        // While a pod is being replaced, the others prove nothing.
        return pods.size() == 3 ? pods : List.of();
    }

    /** Returns a pod as the API server admits it in a dry run, or nothing if it refuses the pod. */
    List<JsonNode> newPod() {
        return admit(SHOP_NAMESPACE, pod("new", INJECT_LABEL, ""));
    }

    /** Like {@link #newPod}, for a pod with the start policy {@code WhenHeld}. */
    List<JsonNode> newWhenHeldPod() {
        return admit(EXTERNAL_SET_NAMESPACE, """
                apiVersion: v1
                kind: Pod
                metadata:
                  name: new
                  labels: {%s}
                  annotations: {holdfast.dev/locks: gated, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}
                spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2, containers: [{name: app, image: app}]}
                """.formatted(INJECT_LABEL));
    }

    private List<JsonNode> admit(String namespace, String pod) {
        CommandResult run = dryRun(namespace, pod, " -o json");
        // Warnings come before the object.
        return run.succeeded()
                ? List.of(Kube.json(run.output().substring(run.output().indexOf("{\n"))))
                : List.of();
    }

    List<JsonNode> webhooks() {
        return json("get mutatingwebhookconfiguration holdfast")
                .path("webhooks")
                .valueStream()
                .toList();
    }

    /** Returns an object of the operator's namespace as compact JSON, or the error of kubectl. */
    String object(String kind, String name) {
        CommandResult run = kubectlInOperatorNamespace("get " + kind + " " + name + " -o json");
        return run.succeeded() ? Kube.json(run.output()).toString() : run.output();
    }

    static List<String> valuesAt(List<JsonNode> objects, String pointer) {
        return objects.stream().map(object -> object.at(pointer).toString()).toList();
    }

    String operatorLog() {
        return kubectlInOperatorNamespace("logs --tail=-1 " + OPERATOR_SELECTOR).orThrow();
    }

    List<String> operatorLogLevels() {
        return List.of(operatorLog().contains("\"INFO\"") ? "has INFO" : "no INFO");
    }

    List<String> operatorReplicas() {
        return List.of(operatorPods().size() + (isRolledOut() ? " ready" : " in a rollout"));
    }

    List<String> operatorAddresses() {
        return operatorPods().stream()
                .map(pod -> pod.at("/status/podIP").equals(pod.at("/status/hostIP")) ? "address of the host" : "own")
                .toList();
    }

    List<String> operatorMetrics(int port) {
        return operatorPods().stream()
                .map(pod -> "/api/v1/namespaces/%s/pods/%s:%d/proxy/metrics"
                        .formatted(OPERATOR_NAMESPACE, pod.at("/metadata/name").asText(), port))
                .map(path ->
                        kubectl("", "get --request-timeout=10s --raw " + path).output())
                .toList();
    }

    /** Returns the images of the operator's pods, if {@code check} fails and names the value. */
    List<String> blockedOperatorImage() {
        return checkProblems().stream()
                .filter(fault -> fault.matches("(?s).*rollout is stuck.* not in effect: [^;]*operator\\.image.*"))
                .map(_ -> valuesAt(operatorPods(), "/spec/containers/0/image").toString())
                .toList();
    }

    List<String> webhookEndpoints() {
        return valuesAt(items("get endpointslices --selector=kubernetes.io/service-name=holdfast-webhook"), "/ports");
    }

    List<String> webhookCertificate() {
        String own = Base64.getEncoder().encodeToString(authority().getBytes(StandardCharsets.UTF_8));
        String trust = newPod().isEmpty() ? "not trusted" : "trusted";
        return valuesAt(webhooks(), "/clientConfig/caBundle").stream()
                .map(bundle -> (bundle.contains(own) ? "own CA, " : "other CA, ") + trust)
                .toList();
    }

    List<String> networkPolicies() {
        return List.of(valuesAt(items("get networkpolicies"), "/spec").toString());
    }

    List<String> redisBudgets() {
        List<String> budgets = valuesAt(items("get pdb " + REDIS_SELECTOR), "/metadata/name");
        return budgets.isEmpty() ? List.of("none") : budgets;
    }

    /** Returns one text with all images, because a broken image stops the replacement at the first pod. */
    List<String> redisImages() {
        return List.of(valuesAt(redisPods(), "/spec/containers/0/image").toString());
    }

    /** The operator enforces {@code spread: Required} only if the cluster has a Kubernetes node for each Redis node. */
    List<String> spread() {
        boolean isEnforced = valuesAt(redisPods(), "/spec/topologySpreadConstraints/0/whenUnsatisfiable")
                .toString()
                .contains("DoNotSchedule");
        List<String> faults = checkProblems();
        return isEnforced || faults.toString().contains("clusterNodeSet.scheduling.spread")
                ? List.of("enforced or reported")
                : faults;
    }

    /** The first call requests a new password. The change is complete when the Redis nodes refuse the old one. */
    List<String> passwordChange() {
        if (!hasRequestedPassword) {
            hasRequestedPassword = true;
            kubectlInOperatorNamespace("annotate rns cluster holdfast.dev/rotate-credentials=once")
                    .orThrow();
            kubectlInOperatorNamespace("wait rns cluster --timeout=1m --for=condition=UpToDate=False")
                    .orThrow();
        }
        String set = object("rns", "cluster");
        String secret = kubectl("", "get secret holdfast-cluster -o yaml -n " + SHOP_NAMESPACE)
                .output();
        boolean isComplete = secret.contains("rotate-credentials: once") && set.contains("AllReplaced");
        return List.of(isComplete ? "complete" : set);
    }

    List<String> crdOwnership() {
        String name = "distributedlocks.holdfast.dev";
        kubectl("", "get crd " + name).orThrow();
        return List.of(
                helm("get", "manifest", "holdfast").output().contains("name: " + name)
                        ? "in the release"
                        : "kept outside the release");
    }

    List<String> viewerListsLocks() {
        return List.of(kubectl("", "get dlock --as=viewer -n " + SHOP_NAMESPACE).output());
    }

    List<String> droppedNamespace() {
        boolean isRefused =
                !dryRun(UNWATCHED_NAMESPACE, pod("new", INJECT_LABEL, ""), "").succeeded();
        boolean isNamed = checkProblems(UNWATCHED_NAMESPACE).toString().contains("watchNamespaces");
        return List.of((isRefused ? "refused" : "admitted") + (isNamed ? ", and check names watchNamespaces" : ""));
    }

    List<String> sharedSet() {
        return List.of(json("get rns shared -n " + EXTERNAL_SET_NAMESPACE)
                .path("status")
                .toString());
    }

    List<String> dashboard() {
        return valuesAt(items("get configmaps -A --field-selector=metadata.name=holdfast-dashboard"), "/metadata");
    }

    List<String> workloadPatchesStatus() {
        String patch = "patch pod holder --subresource=status --dry-run=server -p {\"status\":{\"message\":\"a\"}}";
        return List.of(kubectl(
                        "",
                        patch + " -n " + SHOP_NAMESPACE + " --as=system:serviceaccount:" + SHOP_NAMESPACE + ":default")
                .output());
    }

    List<String> applyOfBlockedRollout() {
        return List.of(
                dryRun(EXTERNAL_SET_NAMESPACE, """
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: blocked}
                spec:
                  replicas: 3
                  selector: {matchLabels: {%1$s}}
                  template:
                    metadata:
                      labels: {%1$s}
                      annotations: {holdfast.dev/locks: gated}
                    spec: {containers: [{name: app, image: app}]}
                """.formatted(INJECT_LABEL), "").output());
    }

    List<String> setWithForeignSecret() {
        return List.of(dryRun(EXTERNAL_SET_NAMESPACE, """
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: foreign}
                spec: {external: {endpoints: ["redis.%s.svc:6379"], credentialsSecret: login}}
                """.formatted(EXTERNAL_SET_NAMESPACE), " --as=author")
                .output());
    }

    List<String> deletionOfUsedSet() {
        return List.of(kubectl("", "delete rns shared --dry-run=server -n " + EXTERNAL_SET_NAMESPACE)
                .output());
    }

    List<String> podWithoutLabel() {
        return List.of(dryRun(SHOP_NAMESPACE, pod("unlabelled", "", ""), "").output());
    }

    /** Creates the first lock of {@link #OWN_NODES_NAMESPACE} if there is none, and returns the spec of the set that it gets. */
    JsonNode ownNodeSet() {
        kubectl(
                "apiVersion: holdfast.dev/v1alpha1\nkind: DistributedLock\nmetadata: {name: pay}\nspec: {}",
                "apply -f - -n " + OWN_NODES_NAMESPACE);
        return json("get rns own -n " + OWN_NODES_NAMESPACE).path("spec");
    }

    @Override
    public void close() {
        helm("uninstall", "holdfast").run();
        kubectl(Project.read(OBJECTS), "delete --ignore-not-found --wait=false -f -");
        kubectl("", "label nodes --all " + NODE_LABEL + "-");
        installation.removeEverything();
    }

    private String authority() {
        return Project.read(folder.resolve("tls.crt"));
    }

    private static String pod(String name, String label, String annotation) {
        return """
                apiVersion: v1
                kind: Pod
                metadata: {name: %s, labels: {%s}, annotations: {holdfast.dev/locks: pay, %s}}
                spec:
                  terminationGracePeriodSeconds: 1
                  containers: [{name: app, image: "%s", imagePullPolicy: IfNotPresent, command: [sleep, infinity]}]
                """.formatted(name, label, annotation, Images.app());
    }

    private CommandResult dryRun(String namespace, String manifest, String options) {
        return kubectl(manifest, "create --dry-run=server --validate=false -f - -n " + namespace + options);
    }

    private List<JsonNode> items(String line) {
        return json(line + " -n " + OPERATOR_NAMESPACE)
                .path("items")
                .valueStream()
                .toList();
    }

    private JsonNode json(String line) {
        return Kube.json(kubectl("", line + " -o json").orThrow());
    }

    private CommandResult kubectlInOperatorNamespace(String line) {
        return kubectl("", line + " -n " + OPERATOR_NAMESPACE);
    }

    private CommandResult kubectl(String input, String line) {
        return CommandLine.of(kubectl.program().toString(), "--kubeconfig=" + kubectl.kubeconfig())
                .with(line.split(" "))
                .input(input)
                .run();
    }

    private CommandLine helm(String... arguments) {
        return CommandLine.of("helm", "--kubeconfig=" + kubectl.kubeconfig(), "--namespace=" + OPERATOR_NAMESPACE)
                .with(arguments);
    }
}
