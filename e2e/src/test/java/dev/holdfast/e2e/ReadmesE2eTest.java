package dev.holdfast.e2e;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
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

/**
 * Runs the commands of today's README, and of the last release's, against this build. Only public images are replaced. The
 * tests run in this order.
 */
@OnCluster
@EnabledIf(value = "dev.holdfast.e2e.UpgradesE2eTest#hasHelm", disabledReason = "needs helm on the PATH")
@Order(Order.DEFAULT + 4)
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@Tag("slice-examples")
class ReadmesE2eTest {

    private static final int PODS = 12;
    private static final String HOLDS = "this pod holds";

    private final Readme today = Readme.ofWorkingTree();
    private final Map<Readme, Kube> namespaces = new LinkedHashMap<>();
    private final Installation installation;
    private final Path scratch;
    private String installedBy = "";

    ReadmesE2eTest(Installation installation, @TempDir Path scratch) {
        this.installation = installation;
        this.scratch = scratch;
        Stream.of(today, Readme.ofRelease(Project.lastRelease()))
                .forEach(readme -> namespaces.put(readme, installation.namespace("readme-" + readme.version())));
    }

    @BeforeAll
    void beginWithoutHoldfast() throws IOException {
        installation.removeEverything();
        installation.load(Project.imageTar("operator"));
        installation.load(Project.imageTar("sidecar"));
        Files.copy(installation.kubeconfig(), scratch.resolve("kubeconfig"));
        Files.createSymbolicLink(scratch.resolve("helm"), Project.ROOT.resolve("helm"));
    }

    @AfterAll
    void cleanUp() {
        uninstall();
        namespaces.values().forEach(Kube::deleteNamespaceAsync);
    }

    /** {@code LauncherTest} and {@code TutorialTest} run today's commands of the launcher, and the build is this run. */
    @Test
    @Order(1)
    void commandsThatNeedNoClusterAreThoseOfToday() {
        Stream<String> others = namespaces.keySet().stream()
                .flatMap(readme -> readme.commands().stream())
                .filter(command -> !command.matches("(helm|kubectl|curl) .*"));

        assertThat(others).isNotEmpty().allMatch(today.text()::contains, "is in " + today);
    }

    @Test
    @Order(2)
    void firstCallOfEveryPodIsAnsweredAndThenOnePodHolds() {
        int replicas = Math.ceilDiv(PODS, namespaces.size());
        namespaces.forEach((readme, kube) -> {
            install(readme);
            readme.manifests().forEach(kube::apply);
            kube.apply(deployment(readme, replicas));
        });

        List<String> firstStatuses = new ArrayList<>();
        namespaces.forEach((readme, kube) -> firstStatuses.addAll(Site.eventually("the first calls of " + readme)
                .ignoreExceptions()
                .until(() -> firstStatuses(kube), statuses -> statuses.size() == replicas)));
        // An application waits for its sidecar, but not for a quorum, so 503 is a response too. Without one, curl
        // prints 000.
        assertThat(firstStatuses).hasSizeGreaterThanOrEqualTo(PODS).isSubsetOf("200", "423", "503");
        namespaces.keySet().forEach(this::awaitHolder);
    }

    @Test
    @Order(3)
    void podAcquiresAKey() {
        Kube kube = requireNonNull(namespaces.get(today));
        assertThat(today.commands("curl")).hasSize(2);

        String output =
                inPod(kube, pods(kube).getFirst(), today.commands("curl").getLast());

        JsonNode lease = Kube.json(output);
        assertThat(lease.path("leaseId").asText()).as(output).isNotEmpty();
        assertThat(lease.at("/fencingTokens/order-7").asLong()).isPositive();
        assertThat(lease.path("validForMs").asLong()).isPositive();
    }

    @Test
    @Order(4)
    void plainDrainMovesTheLock() {
        Kube kube = requireNonNull(namespaces.get(today));
        assumeTrue(kube.client().nodes().list().getItems().size() > 1, "needs several machines");
        // A plain drain refuses the bare pods and DaemonSets of earlier classes.
        kube.client().namespaces().list().getItems().stream()
                .map(namespace -> namespace.getMetadata().getName())
                .filter(name -> name.startsWith("holdfast-e2e") && !name.equals(kube.namespace()))
                .forEach(name -> kube.client().namespaces().withName(name).delete());
        // The dry run covers the machines of the operator and of Redis.
        Site.eventually("no machine is refused")
                .untilAsserted(() -> assertSucceeds(shell("kubectl drain -l kubernetes.io/os=linux --dry-run=client")));
        String machine = Site.machineOf(awaitHolder(today));

        try {
            assertSucceeds(shell("kubectl drain " + machine));

            assertThat(Site.machineOf(awaitHolder(today))).isNotEqualTo(machine);
        } finally {
            kube.setSchedulable(true);
        }
    }

    @Test
    @Order(5)
    void quickStartRunsOnACluster() throws IOException {
        uninstall();
        String page = Project.read(Project.ROOT.resolve("docs/first-steps.md"));
        Readme steps = new Readme(
                "today",
                page.substring(page.indexOf("### Install Holdfast"), page.indexOf("### Clean up the cluster")));
        Path example = Files.createDirectories(scratch.resolve("examples/leader-election"));
        for (String file : List.of("lock.yaml", "deployment.yaml")) {
            Files.writeString(
                    example.resolve(file),
                    Images.substituteImages(Project.read(
                            Example.named("leader-election").folder().resolve(file))));
        }
        Kube kube = installation.namespace("quick-start");
        try {
            CommandResult run =
                    shell("set -e; kubectl config set-context --current --namespace " + kube.namespace() + '\n'
                            + String.join("\n", steps.commands())
                                    .replace(
                                            "--create-namespace",
                                            "--create-namespace"
                                                    + Images.redis()
                                                            .map(" --set clusterNodeSet.image="::concat)
                                                            .orElse("")));

            assertThat(run.orThrow()).contains("HandOverRequested");
            assertThat(Pattern.compile("\"leads\":true,\"fencingToken\":(\\d+)")
                            .matcher(run.output())
                            .results()
                            .map(token -> Long.valueOf(token.group(1))))
                    .as(run.output())
                    .hasSize(2)
                    .doesNotHaveDuplicates()
                    .isSorted();
        } finally {
            kube.deleteNamespaceAsync();
        }
    }

    /** Runs the README's command, unless the same one has installed the chart already. */
    private void install(Readme readme) {
        String command = String.join(" && ", readme.commands("helm"));
        assertThat(command).startsWith("helm install ");
        if (!command.equals(installedBy)) {
            uninstall();
            assertSucceeds(shell(command
                    + Images.redis().map(" --set clusterNodeSet.image="::concat).orElse("")));
            installedBy = command;
        }
    }

    private void uninstall() {
        assertSucceeds(shell("helm uninstall holdfast --namespace holdfast-system --ignore-not-found"));
    }

    /** The first act of each pod is the README's first curl. The function only prints the status of the response. */
    private static String deployment(Readme readme, int replicas) {
        return """
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: app}
                spec:
                  replicas: %d
                  selector: {matchLabels: {holdfast.dev/inject: "true"}}
                %s    spec:
                      containers:
                        - name: app
                          image: %s
                          imagePullPolicy: IfNotPresent
                          command:
                            - sh
                            - -c
                            - |
                              curl() { command curl -o /dev/null -w '%%{http_code}\\n' "$@"; }
                              %s
                              trap exit TERM; sleep infinity & wait
                """.formatted(
                        replicas,
                        readme.podTemplate(),
                        Images.app(),
                        readme.commands("curl").getFirst());
    }

    private static List<String> firstStatuses(Kube kube) {
        return pods(kube).stream()
                .map(pod ->
                        kube.client().pods().resource(pod).inContainer("app").getLog())
                .flatMap(log -> log.lines().limit(1))
                .toList();
    }

    /** Waits until the README's first curl says in exactly one pod that it holds. */
    private Pod awaitHolder(Readme readme) {
        Kube kube = requireNonNull(namespaces.get(readme));
        String command = readme.commands("curl").getFirst() + "; true";
        return Site.eventually("a holder for " + readme)
                .ignoreExceptions()
                .until(
                        () -> pods(kube).stream()
                                .filter(pod -> inPod(kube, pod, command).contains(HOLDS))
                                .toList(),
                        holders -> holders.size() == 1)
                .getFirst();
    }

    private static List<Pod> pods(Kube kube) {
        return kube.pods("holdfast.dev/inject", "true");
    }

    private static String inPod(Kube kube, Pod pod, String command) {
        return kube.exec(pod.getMetadata().getName(), "app", "sh", "-c", command);
    }

    private CommandResult shell(String command) {
        String prelude = "cd \"$0\"; export KUBECONFIG=$0/kubeconfig PATH=$PATH${KUBE_BIN:+:$KUBE_BIN}; ";
        return CommandLine.of("sh", "-c", prelude + command, scratch.toString()).run();
    }

    private static void assertSucceeds(CommandResult run) {
        assertThat(run.code()).as(run.output()).isZero();
    }
}
