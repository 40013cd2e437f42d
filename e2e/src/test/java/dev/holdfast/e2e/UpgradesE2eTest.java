package dev.holdfast.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Executables;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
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
 * Installs the last release, upgrades it to this build, rolls it back and upgrades it again, while pods work under three
 * Leader locks, on a key and on shards. HOLDFAST_E2E_RELEASED names another release. The tests run in this order.
 */
@OnCluster
@EnabledIf(value = "hasHelm", disabledReason = "needs helm on the PATH")
@Order(Order.DEFAULT + 3)
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class UpgradesE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final int SHARDS = 4;

    /** A lease that has lapsed causes a longer gap. */
    private static final Duration SHORT_GAP = Workers.LEASE.dividedBy(2);

    /** The plugin and all machines share few cores. With three restarts at once, one may outlast its lease. */
    private static final String ONE_AT_A_TIME = "--parallel=1";

    private final String commit = System.getenv().getOrDefault("HOLDFAST_E2E_RELEASED", Project.lastRelease());
    /** Format 0 has no Redis for the cluster, and other names for two values. */
    private final boolean isFormat0 = commit.equals("8c2a253");

    /** Shards and saved leases came with format 2. */
    private final boolean isBeforeFormat2 = isFormat0 || commit.equals("6b8e1d52");

    /** Its sidecars resume only from a volume, which the pods of later versions lack. */
    private final boolean isFormat2 = commit.equals("538a5c76");

    /** The record of the installation and the bounds of quarantines came with format 4. */
    private final boolean isBeforeFormat4 = isBeforeFormat2 || isFormat2 || commit.equals("fe749976");

    private final Measurements gaps = new Measurements();
    private final Version newer = Version.ofThisBuild();
    private final Version older;
    private final Installation installation;
    private final Kube kube;
    private final Kube operator;
    private final Volumes volumes;
    private final List<RedisPods> nodeSets;
    private final ExternalRedis external;
    private final List<Workers> workloads;

    UpgradesE2eTest(Installation installation, @TempDir Path scratch) throws IOException {
        this.installation = installation;
        older = Version.released(commit, scratch);
        kube = installation.namespace("upgrades");
        operator = installation.operator();
        NodeShell shell = NodeShell.start(kube, Images.app());
        volumes = Volumes.create(shell, 3);
        nodeSets = List.of(
                isFormat0 ? new RedisPods(kube, "default") : new RedisPods(operator, "cluster"),
                new RedisPods(kube, "vault"));
        external = new ExternalRedis(kube);
        Workers payments = new Workers(shell, "payments", "orders");
        workloads = List.of(
                isBeforeFormat2 ? payments : payments.withShards("parts", SHARDS),
                new Workers(shell, "ledger"),
                new Workers(shell, "billing"));
    }

    static boolean hasHelm() {
        return Executables.has("helm");
    }

    @BeforeAll
    void installTheRelease() {
        installation.removeEverything();
        Stream.of(older.operator(), older.sidecar(), newer.operator(), newer.sidecar())
                .map(ImageTar::file)
                .forEach(installation::load);
        install(older);
        applyTheLocks();
        nodeSets.forEach(RedisPods::awaitHealthy);
        changeThePassword();
        workloads.forEach(workers -> workers.apply(2));
        workloads.forEach(workers -> workers.awaitCandidates(2));
        workloads.forEach(Workers::awaitBalanced);
    }

    /** Every released version accepts these, except for the shards. */
    private void applyTheLocks() {
        external.apply(4);
        kube.apply(Images.substituteImages("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: vault}
                spec:
                  nodes: 3
                  maxLeaseDuration: 10s
                  tls: "On"
                  storage: {size: 64Mi, storageClassName: %s}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: ledger}
                spec: {nodeSet: vault, exposure: {readinessGate: Holder, service: {ports: [{port: 80}]}}}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: payments}
                spec: {exposure: {service: {ports: [{port: 80}]}}}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: billing}
                spec: {nodeSet: yours, exposure: {service: {ports: [{port: 80}]}}}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: orders}
                spec: {mode: Mutex}
                """.formatted(volumes.storageClass())));
        if (!isBeforeFormat2) {
            kube.apply("""
                    apiVersion: holdfast.dev/v1alpha1
                    kind: DistributedLock
                    metadata: {name: parts}
                    spec: {mode: Shards, shards: %d}
                    """.formatted(SHARDS));
        }
    }

    private void changeThePassword() {
        String before = password();
        kube.client()
                .genericKubernetesResources("holdfast.dev/v1alpha1", "RedisNodeSet")
                .inNamespace(kube.namespace())
                .withName("vault")
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"holdfast.dev/rotate-credentials\":\"once\"}}}");
        await("the Event PasswordChanged")
                .atMost(PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> !kube.client()
                        .v1()
                        .events()
                        .inNamespace(kube.namespace())
                        .withField("reason", "PasswordChanged")
                        .list()
                        .getItems()
                        .isEmpty());
        nodeSets.forEach(RedisPods::awaitHealthy);
        assertThat(password()).isNotEqualTo(before);
    }

    @AfterAll
    void uninstall() {
        System.out.printf(
                "%nlongest time without work, %s and this build; lease %s%n%s%n", commit, Workers.LEASE, gaps);
        helm("uninstall", "holdfast", "--ignore-not-found");
        volumes.close();
        kube.deleteNamespaceAsync();
        operator.close();
    }

    @Test
    @Order(1)
    void upgradeKeepsTheHolders() {
        assertHoldersStay("helm upgrade", this::upgrade);

        assertThat(operator.resource("coordination.k8s.io/v1", "Lease", "holdfast-installation")
                        .at("/metadata/annotations/holdfast.dev~1upgraded")
                        .asText())
                .isEqualTo(Boolean.toString(isBeforeFormat4));
    }

    /** Sidecars of format 1 do not know {@code suspend}, so only the nodes keep them from the lock. */
    @Test
    @Order(2)
    @EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.26 or later on the PATH")
    void releasedSidecarsObeyAPause(@TempDir Path scratch) {
        assumeFalse(isFormat0, "its sidecars are too old for the plugin");
        Workers workers = workloads.getFirst();
        assertThat(workers.pods()).allMatch(older.runsIn());

        Plugin.build(scratch, installation, kube).assertPauseStopsTheWork(workers);

        workers.awaitHolderPublished(workers.holder());
    }

    @Test
    @Order(3)
    void newPodsGetTheNewerSidecarAndTakeTheLocksOver() {
        assertWorkGoesOn("new pods, and a hand-over to them", () -> {
            workloads.forEach(workers -> workers.apply(3));
            for (Workers workers : workloads) {
                workers.awaitCandidates(3);
                assertThat(workers.pods()).filteredOn(older.runsIn()).hasSize(2);
            }
            handOverTo(newer);
            // So sidecars of both versions own shards during the rollback.
            workloads.forEach(Workers::awaitBalanced);
        });
    }

    @Test
    @Order(4)
    void statusNamesTheReleasedSidecarsThatIgnoreShardHandOverTimeout() {
        assumeFalse(isBeforeFormat2, "it has no shards");
        List<Pod> pods = workloads.getFirst().pods();
        List<String> released = names(pods.stream().filter(older.runsIn()));
        List<String> upgraded = names(pods.stream().filter(newer.runsIn()));

        patchShardsLock("{\"shardHandOverTimeout\":\"2m\"}");

        await("the condition HandOverTimeoutApplied")
                .atMost(PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> {
                    // A changed annotation makes the kubelet update the pod's files now, instead of within a minute.
                    names(pods.stream())
                            .forEach(pod -> kube.annotate(
                                    pod, "refreshed", Instant.now().toString()));
                    JsonNode condition = conditionOfShardsLock("HandOverTimeoutApplied");
                    assertThat(condition.path("status").asText()).isEqualTo("False");
                    assertThat(condition.path("reason").asText()).isEqualTo("SidecarsIgnoreIt");
                    assertThat(condition.path("message").asText())
                            .contains("shardHandOverTimeout")
                            .contains(released)
                            .doesNotContain(upgraded);
                });
    }

    @Test
    @Order(5)
    @Tag("slice-older-formats")
    void redisNodesRestartOneByOne() {
        assertHoldersStay("each Redis node restarts, and an external one is replaced", () -> {
            external.routeToServer(0, 3);
            kube.deleteWithGrace("redis-0");
            for (int slot = 0; slot < 3; slot++) {
                restart(slot);
            }
            await("the new external server votes")
                    .atMost(PATIENCE)
                    .pollInterval(Duration.ofSeconds(1))
                    .until(() -> external.hasLock(3, "billing"));
        });
    }

    /** An operator before format 4 would not raise the bounds of quarantines, so it must erase them. */
    @Test
    @Order(6)
    void rollbackKeepsTheHoldersAndOnlyBoundsThatTheOperatorKnows() {
        Kube fresh = installation.namespace("bounds");
        fresh.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: short}
                spec: {leaseDuration: 3s}
                """);
        List<String> bounded = await("a bound").atMost(PATIENCE).until(this::setsWithBounds, sets -> !sets.isEmpty());

        assertHoldersStay("helm rollback", () -> {
            helm("rollback", "holdfast", "--wait");
            awaitOperator(older);
            if (!isFormat0) { // Its operator cannot manage the sets of a later one; see compatibility/UPGRADING.md.
                nodeSets.forEach(RedisPods::awaitHealthy);
            }
            if (isBeforeFormat4 && !isFormat0) {
                await("no bounds").atMost(PATIENCE).until(() -> bounds().isMissingNode());
            }
        });
        if (!isBeforeFormat4) {
            assertThat(setsWithBounds()).containsAll(bounded);
        }
        fresh.deleteNamespaceAsync();
    }

    private JsonNode bounds() {
        return operator.resource("v1", "Secret", "holdfast-cluster-nodes").at("/data/lease-bounds");
    }

    /** Returns their uids. The first line is a header. */
    private List<String> setsWithBounds() {
        return new String(Base64.getDecoder().decode(bounds().asText()), UTF_8)
                .lines()
                .skip(1)
                .map(line -> line.substring(0, line.indexOf(' ')))
                .toList();
    }

    /** The rollback restores the released CRD, which must still accept edits of a lock that had the new field. */
    @Test
    @Order(7)
    void shardsLockThatHadShardHandOverTimeoutCanBePausedAndResumedAfterTheRollback() {
        assumeFalse(isBeforeFormat2 || isFormat2, "it cannot pause shards");
        Workers workers = workloads.getFirst();
        List<Leader> before = workers.owners();
        assertThat(shardsLock().path("spec").fieldNames()).toIterable().doesNotContain("shardHandOverTimeout");

        patchShardsLock("{\"suspend\":true}");
        try {
            await("the condition Suspended")
                    .atMost(PATIENCE)
                    .until(() -> conditionOfShardsLock("Suspended")
                            .path("status")
                            .asText()
                            .equals("True"));
        } finally {
            patchShardsLock("{\"suspend\":null}");
        }

        assertThat(workers.owners())
                .zipSatisfy(before, (owner, former) -> assertThat(owner.token()).isGreaterThan(former.token()));
        workers.awaitBalanced();
        workers.awaitOwnersInStatus();
    }

    private JsonNode shardsLock() {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", "parts");
    }

    /** Returns a missing node if the lock has no such condition. */
    private JsonNode conditionOfShardsLock(String type) {
        return shardsLock()
                .at("/status/conditions")
                .valueStream()
                .filter(condition -> condition.path("type").asText().equals(type))
                .findFirst()
                .orElseGet(MissingNode::getInstance);
    }

    private void patchShardsLock(String spec) {
        kube.client()
                .genericKubernetesResources("holdfast.dev/v1alpha1", "DistributedLock")
                .inNamespace(kube.namespace())
                .withName("parts")
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"spec\":" + spec + "}");
    }

    private static List<String> names(Stream<Pod> pods) {
        return pods.map(pod -> pod.getMetadata().getName()).toList();
    }

    @Test
    @Order(8)
    @Tag("slice-older-formats")
    void olderOperatorShowsTheHoldersOfBothVersions() {
        assertWorkGoesOn("hand-overs in both directions", () -> {
            handOverTo(older);
            handOverTo(newer);
        });
    }

    @Test
    @Order(9)
    @Tag("slice-older-formats")
    void secondUpgradeKeepsTheHolders() {
        assertHoldersStay("helm upgrade again", this::upgrade);
    }

    /** If the operator took the empty nodes for new ones, they would vote while their old leases are still valid. */
    @Test
    @Order(10)
    @Tag("slice-older-formats")
    void nodesThatAllLoseTheirMemoryWaitForTheOldLeases() {
        Instant began = Instant.now();

        restart(0, 1, 2);

        workloads.forEach(workers -> workers.awaitHolderPublished(workers.holder()));
        assertThat(workloads.getFirst().awaitWork("orders").since(began).longestGap())
                .as(Leaders.VIOLATION_LABEL)
                .isGreaterThan(Workers.LEASE);
        // An owner works on while its old lease is valid, and keeps its shard if the nodes return in that time.
        for (WorkLog shard : workloads.getFirst().awaitWorkOnShards()) {
            List<WorkLog.Step> steps = shard.since(began).steps();
            assertThat(steps)
                    .as(Leaders.VIOLATION_LABEL)
                    .isNotEmpty()
                    .filteredOn(step -> !step.leader().equals(steps.getFirst().leader()))
                    .allMatch(step -> step.at().isAfter(began.plus(Workers.LEASE)));
        }
        workloads.forEach(Workers::awaitBalanced);
    }

    @Test
    @Order(11)
    @Tag("slice-older-formats")
    @EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.26 or later on the PATH")
    void pluginUpgradesTheReleasedSidecarsAndRollsAllBack(@TempDir Path scratch) {
        assumeFalse(isFormat0, "its pods cannot run a later sidecar");
        Plugin plugin = Plugin.build(scratch, installation, kube);
        handOverTo(older);

        if (isBeforeFormat2) {
            replaceSidecarsThatCannotResume(plugin);
        } else {
            replaceSidecarsThatResume(plugin);
        }

        assertThat(workloads)
                .flatMap(Workers::pods)
                .allMatch(older.runsIn())
                .flatMap(pod -> pod.getStatus().getContainerStatuses())
                .map(ContainerStatus::getRestartCount)
                .containsOnly(0);
    }

    /** The holders run in pods of the release, and resume their leases with both images. */
    private void replaceSidecarsThatResume(Plugin plugin) {
        List<Leader> holders = workloads.stream().map(Workers::holder).toList();
        List<List<Leader>> owners = workloads.stream().map(Workers::owners).toList();
        // A worker cannot release its key while its sidecar is away. The next sidecar keeps it until its lease ends.
        Duration gapOfKeys = Workers.LEASE.plus(SHORT_GAP);

        assertWorkGoesOn(
                "kubectl holdfast upgrade",
                gapOfKeys,
                () -> assertThat(plugin.run("upgrade", "--keep-holders", ONE_AT_A_TIME)
                                .orThrow())
                        .contains("6 pods upgraded"));
        assertThat(workloads).flatMap(Workers::pods).allMatch(newer.runsIn());
        assertThat(workloads).map(Workers::holder).isEqualTo(holders);
        assertThat(workloads).map(Workers::owners).isEqualTo(owners);

        List<String> rollback = new ArrayList<>(List.of(
                "upgrade",
                "--keep-holders",
                ONE_AT_A_TIME,
                "--image=" + older.sidecar().name()));
        if (isFormat2) {
            rollback.add("--accept=keys");
        }
        assertWorkGoesOn(
                "kubectl holdfast upgrade to the release",
                gapOfKeys,
                () -> plugin.run(rollback.toArray(String[]::new)).orThrow());
        assertThat(workloads).map(Workers::holder).isEqualTo(holders);
        if (!isFormat2) {
            assertThat(workloads).map(Workers::owners).isEqualTo(owners);
        }
    }

    private void replaceSidecarsThatCannotResume(Plugin plugin) {
        Workers withKeys = workloads.getFirst();
        assertWorkGoesOn("kubectl holdfast upgrade", () -> {
            CommandResult run = plugin.run("upgrade");
            assertThat(run.code()).isEqualTo(3);
            assertThat(run.output()).contains("4 pods upgraded", "2 pods skipped", "--accept keys");
            assertThat(withKeys.pods()).filteredOn(older.runsIn()).hasSize(2);
            plugin.run("upgrade", "--accept=keys").orThrow();
        });
        assertThat(workloads).flatMap(Workers::pods).allMatch(newer.runsIn());

        assertWorkGoesOn(
                "kubectl holdfast upgrade to the release",
                () -> plugin.run(
                                "upgrade",
                                "--accept=keys",
                                "--image=" + older.sidecar().name())
                        .orThrow());
    }

    private void assertHoldersStay(String description, Runnable action) {
        List<Leader> holders = workloads.stream().map(Workers::holder).toList();
        List<List<Leader>> owners = workloads.stream().map(Workers::owners).toList();
        List<String> containers = containers();
        String password = password();

        assertWorkGoesOn(description, action);

        assertThat(workloads).map(Workers::holder).isEqualTo(holders);
        assertThat(workloads).map(Workers::owners).isEqualTo(owners);
        assertThat(containers()).isEqualTo(containers);
        assertThat(password()).isEqualTo(password);
    }

    /** No lease may lapse, two pods may never work at once, and Kubernetes must show the holders afterwards. */
    private void assertWorkGoesOn(String description, Runnable action) {
        assertWorkGoesOn(description, SHORT_GAP, action);
    }

    private void assertWorkGoesOn(String description, Duration gapOfKeys, Runnable action) {
        Instant began = Instant.now();
        action.run();
        for (Workers workers : workloads) {
            workers.awaitHolderPublished(workers.holder());
            for (String lock : workers.locks()) {
                Duration limit = lock.equals(workers.name()) ? SHORT_GAP : gapOfKeys;
                assertGap(description + ", " + lock, workers.awaitWork(lock).since(began), limit);
            }
            workers.awaitOwnersInStatus();
            List<WorkLog> shards = workers.awaitWorkOnShards();
            for (int shard = 0; shard < shards.size(); shard++) {
                assertGap(description + ", shard " + shard, shards.get(shard).since(began), SHORT_GAP);
            }
        }
    }

    private void assertGap(String description, WorkLog work, Duration limit) {
        gaps.add(description, work.longestGap());
        assertThat(work.longestGap()).as("time without work: " + description).isLessThan(limit);
    }

    private void handOverTo(Version version) {
        List<Leader> holders = workloads.stream()
                .gather(Gatherers.mapConcurrent(workloads.size(), workers -> workers.handOverTo(version.runsIn())))
                .toList();
        assertThat(workloads).zipSatisfy(holders, Workers::awaitHolderPublished);
    }

    private void restart(int... slots) {
        for (RedisPods nodes : nodeSets) {
            IntStream.of(slots)
                    .forEach(slot -> nodes.kube().deleteWithGrace("holdfast-" + nodes.set() + "-" + slot + "-0"));
        }
        nodeSets.forEach(RedisPods::awaitHealthy);
    }

    private void upgrade() {
        install(newer);
        nodeSets.forEach(RedisPods::awaitHealthy);
    }

    /** Both versions get the values that a user of the release has. Short times keep the test short. */
    private void install(Version version) {
        String nodes = isFormat0 ? "defaultNodeSet" : "clusterNodeSet";
        String values = String.join(
                ",",
                version.imageValues(),
                isFormat0 ? "operator.secretsArriveWithin=5s" : "operator.secretPropagationTimeout=5s",
                nodes + ".maxLeaseDuration=10s",
                Images.redis().map(image -> nodes + ".image=" + image).orElse(""));
        helm(
                "upgrade",
                "holdfast",
                version.chart().toString(),
                "--install",
                "--create-namespace",
                "--wait",
                "--set-string",
                values);
        awaitOperator(version);
    }

    /** Waits until only this version runs, and has led for a while. Before that, each status is that of the other one. */
    private void awaitOperator(Version version) {
        String image = version.operator().name();
        await("the operator " + image)
                .during(Duration.ofSeconds(5))
                .atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() -> {
                    String leader = operator.resource("coordination.k8s.io/v1", "Lease", "holdfast-operator")
                            .at("/spec/holderIdentity")
                            .asText();
                    assertThat(operator.pods("app.kubernetes.io/component", "operator"))
                            .allMatch(pod -> pod.getSpec()
                                    .getContainers()
                                    .getFirst()
                                    .getImage()
                                    .equals(image))
                            .anyMatch(pod -> leader.startsWith(pod.getMetadata().getName()));
                });
    }

    /** Runs the program, because the library of the other tests has no rollback. */
    private void helm(String... arguments) {
        CommandLine.of(
                        "helm",
                        "--kubeconfig=" + installation.kubeconfig(),
                        "--namespace=" + Installation.OPERATOR_NAMESPACE)
                .with(arguments)
                .output();
    }

    private String password() {
        return kube.resource("v1", "Secret", "holdfast-vault-credentials")
                .requiredAt("/data/password")
                .asText();
    }

    /** Returns the ids of all containers. They change with each restart. */
    private List<String> containers() {
        return workloads.stream()
                .flatMap(workers -> workers.pods().stream())
                .map(Pod::getStatus)
                .flatMap(status -> Stream.concat(
                        status.getInitContainerStatuses().stream(), status.getContainerStatuses().stream()))
                .map(ContainerStatus::getContainerID)
                .sorted()
                .toList();
    }
}
