package dev.holdfast.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.Executables;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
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
 * Leader locks, on a key and on shards. Two further locks stay paused meanwhile. The tests run in this order.
 */
@OnCluster
@EnabledIf(value = "hasHelm", disabledReason = "needs helm on the PATH")
@Order(Order.DEFAULT + 3)
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class UpgradesE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final int SHARDS = 4;
    private static final List<String> PAUSED_LOCKS = List.of("reports", "rows");

    /** A lease that has lapsed causes a longer gap. */
    private static final Duration SHORT_GAP = Workers.LEASE.dividedBy(2);

    /** The plugin and all machines share few cores. With three restarts at once, one may outlast its lease. */
    private static final String ONE_AT_A_TIME = "--parallel=1";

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
    private final Workers paused;
    private final Workers onNewerSet;
    private final HelmProgram helm;
    private Instant pausedSince = Instant.MAX;

    UpgradesE2eTest(Installation installation, @TempDir Path scratch) throws IOException {
        this.installation = installation;
        older = Version.released(Project.lastRelease(), scratch);
        kube = installation.namespace("upgrades");
        operator = installation.operator();
        NodeShell shell = NodeShell.start(kube, Images.app());
        volumes = Volumes.create(shell, 3);
        nodeSets = List.of(new RedisPods(operator, "cluster"), new RedisPods(kube, "vault"));
        external = new ExternalRedis(kube);
        workloads = List.of(
                new Workers(shell, "payments", "orders").withShards("parts", SHARDS),
                new Workers(shell, "ledger"),
                new Workers(shell, "billing"));
        paused = new Workers(shell, "reports").withShards("rows", 2);
        onNewerSet = new Workers(shell, "audit");
        helm = new HelmProgram(installation);
    }

    static boolean hasHelm() {
        return Executables.has("helm");
    }

    @BeforeAll
    void installTheRelease() {
        installation.removeEverything();
        older.loadInto(installation);
        newer.loadInto(installation);
        install(older);
        applyTheLocks();
        nodeSets.forEach(RedisPods::awaitHealthy);
        changeThePassword();
        workloads.forEach(workers -> workers.apply(2));
        paused.apply(1);
        workloads.forEach(workers -> workers.awaitCandidates(2));
        workloads.forEach(Workers::awaitBalanced);
        paused.holder();
        paused.owners();
        setSuspend(true);
        await("the condition Suspended").atMost(PATIENCE).untilAsserted(this::assertSuspended);
        pausedSince = Instant.now();
    }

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
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: parts}
                spec: {mode: Shards, shards: %d}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: reports}
                spec: {}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: rows}
                spec: {mode: Shards, shards: 2}
                """.formatted(volumes.storageClass(), SHARDS)));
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
                "%nlongest time without work, %s and this build; lease %s%n%s%n",
                Project.lastRelease(), Workers.LEASE, gaps);
        helm.uninstall();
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
                .isEqualTo("false");
        assertThat(operator.resource("holdfast.dev/v1alpha1", "RedisNodeSet", "cluster")
                        .at("/spec/tls")
                        .asText())
                .isEqualTo("Off");
        await("the Mutex lock keeps the limit of its node set")
                .atMost(PATIENCE)
                .until(() -> kube.resource("holdfast.dev/v1alpha1", "DistributedLock", "orders")
                        .at("/status/conditions")
                        .findValuesAsText("type")
                        .contains("LeaseLimitInherited"));
        assertSuspended();
    }

    @Test
    @Order(2)
    @EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.27 or later on the PATH")
    void releasedSidecarsObeyAPause(@TempDir Path scratch) {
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
    @Tag("slice-upgrades")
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

    @Test
    @Order(5)
    void rollbackKeepsTheHoldersAndTheBoundsOfQuarantines() {
        Kube fresh = installation.namespace("bounds");
        createSetWithTheNewDefaults();
        fresh.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: short}
                spec: {leaseDuration: 3s}
                """);
        List<String> bounded = await("a bound").atMost(PATIENCE).until(this::setsWithBounds, sets -> !sets.isEmpty());

        assertHoldersStay("helm rollback", () -> {
            helm.run("rollback", "holdfast", "--wait").orThrow();
            helm.awaitOperator(older);
            nodeSets.forEach(RedisPods::awaitHealthy);
        });
        assertThat(setsWithBounds()).containsAll(bounded);
        fresh.deleteNamespaceAsync();
    }

    private void createSetWithTheNewDefaults() {
        kube.apply(Images.substituteImages("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: newer}
                spec:
                  nodes: 1
                  maxLeaseDuration: 10s
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: audit}
                spec: {nodeSet: newer, exposure: {service: {ports: [{port: 80}]}}}
                """));
        new RedisPods(kube, "newer").awaitVotes(1);
    }

    @Test
    @Order(6)
    void releasedSidecarsUseASetThatHasTlsByDefault() {
        onNewerSet.apply(1);

        onNewerSet.awaitHolderPublished(onNewerSet.holder());

        assertThat(onNewerSet.pods()).singleElement().matches(older.runsIn());
        assertThat(kube.resource("holdfast.dev/v1alpha1", "RedisNodeSet", "newer")
                        .at("/spec/tls")
                        .asText())
                .isEqualTo("Enabled");
        onNewerSet.apply(0);
        await("the end of its pod")
                .atMost(PATIENCE)
                .until(() -> kube.pods("app", "audit").isEmpty());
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

    @Test
    @Order(7)
    void pausedLocksHadNoWorkerAndResumeAfterTheRollback() {
        assertSuspended();
        Instant resumed = Instant.now();

        setSuspend(false);

        for (WorkLog work : List.of(
                paused.awaitWork(paused.name()), paused.awaitWorkOnShards().getFirst())) {
            assertThat(work.steps())
                    .as("%s: work during a pause", Leaders.VIOLATION_LABEL)
                    .noneMatch(
                            step -> step.at().isAfter(pausedSince) && step.at().isBefore(resumed));
            assertThat(work.steps().getLast().leader().token())
                    .isGreaterThan(work.steps().getFirst().leader().token());
        }
        paused.apply(0);
    }

    private void setSuspend(boolean isSuspended) {
        for (String lock : PAUSED_LOCKS) {
            kube.client()
                    .genericKubernetesResources("holdfast.dev/v1alpha1", "DistributedLock")
                    .inNamespace(kube.namespace())
                    .withName(lock)
                    .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"spec\":{\"suspend\":" + isSuspended + "}}");
        }
    }

    private void assertSuspended() {
        assertThat(PAUSED_LOCKS)
                .allSatisfy(lock -> assertThat(kube.resource("holdfast.dev/v1alpha1", "DistributedLock", lock)
                                .at("/status/conditions"))
                        .filteredOn(condition -> condition.path("type").asText().equals("Suspended"))
                        .map(condition -> condition.path("status").asText())
                        .containsExactly("True"));
    }

    @Test
    @Order(8)
    @Tag("slice-upgrades")
    void olderOperatorShowsTheHoldersOfBothVersions() {
        assertWorkGoesOn("hand-overs in both directions", () -> {
            handOverTo(older);
            handOverTo(newer);
        });
    }

    @Test
    @Order(9)
    @Tag("slice-upgrades")
    void secondUpgradeKeepsTheHolders() {
        assertHoldersStay("helm upgrade again", this::upgrade);
    }

    /** If the operator took the empty nodes for new ones, they would vote while their old leases are still valid. */
    @Test
    @Order(10)
    @Tag("slice-upgrades")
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
    @Tag("slice-upgrades")
    @EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.27 or later on the PATH")
    void pluginUpgradesTheReleasedSidecarsAndRollsAllBack(@TempDir Path scratch) {
        Plugin plugin = Plugin.build(scratch, installation, kube);
        handOverTo(older);

        replaceSidecars(plugin);

        assertThat(workloads)
                .flatMap(Workers::pods)
                .allMatch(older.runsIn())
                .flatMap(pod -> pod.getStatus().getContainerStatuses())
                .map(ContainerStatus::getRestartCount)
                .containsOnly(0);
    }

    /** The holders run in pods of the release, and resume their leases with both images. */
    private void replaceSidecars(Plugin plugin) {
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

        assertWorkGoesOn(
                "kubectl holdfast upgrade to the release",
                gapOfKeys,
                () -> plugin.run(
                                "upgrade",
                                "--keep-holders",
                                ONE_AT_A_TIME,
                                "--image=" + older.sidecar().name())
                        .orThrow());
        assertThat(workloads).map(Workers::holder).isEqualTo(holders);
        assertThat(workloads).map(Workers::owners).isEqualTo(owners);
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

    private void install(Version version) {
        helm.install(version).orThrow();
        helm.awaitOperator(version);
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
