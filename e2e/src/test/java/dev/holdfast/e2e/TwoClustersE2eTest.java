package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/**
 * The example two-clusters on three clusters of their own, 40 ms apart and with TLS. Each operator runs its node. Both
 * clusters have a pod {@code payments-0}. The tests run in order, and each begins where the last one left the lock.
 */
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three clusters; run e2e/gate as root")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@Tag("slice-clusters")
class TwoClustersE2eTest {

    private static final List<String> NAMES = List.of("fra", "dub", "ams");
    private static final int FIRST_MACHINE = 11;
    private static final String LOCK = "payments";
    private static final String POD = "payments-0";

    /** A holder that cannot renew its lease has stopped working after this time. */
    private static final Duration TAKEOVER = Workers.LEASE.plusSeconds(3);

    private final Measurements gaps = new Measurements();
    private final List<Region> regions = inParallel(List.of(0, 1, 2), i -> new Region(NAMES.get(i), FIRST_MACHINE + i));
    private final Region fra = regions.get(0);
    private final Region dub = regions.get(1);
    private final Region ams = regions.get(2);

    /** The clusters are gone when a person reads the report. */
    @RegisterExtension
    final TestExecutionExceptionHandler printState = (_, failure) -> {
        regions.forEach(TwoClustersE2eTest::print);
        throw failure;
    };

    private interface Step<T> {
        Region with(T input) throws IOException;
    }

    private static <T> List<Region> inParallel(List<T> inputs, Step<T> step) {
        List<FutureTask<Region>> tasks =
                inputs.stream().map(it -> new FutureTask<>(() -> step.with(it))).toList();
        tasks.forEach(Thread::startVirtualThread);
        return tasks.stream().map(task -> assertDoesNotThrow(() -> task.get())).toList();
    }

    private static void print(Region region) {
        Stream.of(
                        "get pods --all-namespaces",
                        "get distributedlocks,redisnodesets --output=jsonpath={.items[*].status}",
                        "logs --namespace=holdfast-system deployment/holdfast-operator --tail=20",
                        "logs payments-0 --container=holdfast --tail=20")
                .forEach(command -> System.out.println(region.name + ": "
                        + region.kubectl()
                                .run((command + " --request-timeout=3s").split(" "))
                                .output()));
    }

    /** The steps of docs/clusters.md. */
    @BeforeAll
    void install(@TempDir Path folder) {
        String key = folder.resolve("ca.key").toString();
        String authority = folder.resolve("ca.crt").toString();
        CommandLine.of(
                        ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:named_curve"
                                        + " -addext basicConstraints=critical,CA:TRUE -nodes -days 3650 -subj /CN=eu -keyout "
                                        + key + " -out " + authority)
                                .split(" "))
                .output();
        inParallel(regions, region -> install(region, key, authority));
    }

    private Region install(Region region, String key, String authority) throws IOException {
        region.install();
        region.kubectl()
                .run(
                        "create",
                        "secret",
                        "generic",
                        "redis-login",
                        "--from-literal=username=holdfast",
                        "--from-literal=password=b1946ac92492d2347c6235b4d2611184",
                        "--from-file=" + key,
                        "--from-file=" + authority)
                .orThrow();
        Example.named("two-clusters").applyTo(region.kube, this::withOurAddresses);
        return region;
    }

    /** These clusters have no load balancers. */
    private String withOurAddresses(String yaml) {
        String changed = yaml.replace("run: true", "run: true, serviceType: NodePort")
                .replace("  storage:", "  image: " + Images.redis().orElseThrow() + "\n  storage:");
        for (Region region : regions) {
            changed = changed.replace("redis." + region.name + ".example.com:6379", region.address());
        }
        return changed;
    }

    @AfterAll
    void stop() throws IOException {
        System.out.println(gaps);
        for (Region region : regions) {
            region.close();
        }
    }

    @Test
    @Order(1)
    void onePodOfBothClustersWorksAndItsNamesakeKnowsThat() {
        patiently("a configuration")
                .until(() -> !fra.kube
                        .resource("v1", "Secret", "holdfast-payments-lock")
                        .isMissingNode());
        deploy(fra);
        Leader holder = holder();
        deploy(dub);

        awaitShown(fra, dub);

        assertThat(holder()).isEqualTo(holder).extracting(Leader::pod).isEqualTo("payments-0.fra");
        assertThat(Kube.json(curl(fra, "127.0.0.1:4040/")).path("name").asText())
                .isEqualTo(POD);
        assertThat(Kube.json(curl(dub, "127.0.0.1:4040/")).path("name").asText())
                .isEqualTo("payments-0.fra");
        JsonNode passive = Kube.json(curl(dub, "127.0.0.1:4040/v1/locks/payments"));
        assertThat(Stream.of("/held", "/cluster", "/holder/pod", "/holder/cluster")
                        .map(it -> passive.at(it).asText()))
                .containsExactly("false", "dub", POD, "fra");
        awaitAllVote();
        assertThat(condition(ams.status("RedisNodeSet", "eu"), "Ready")).isEqualTo("Ready");
    }

    @Test
    @Order(2)
    void pluginShowsBothClustersAndFetchesTheLock(@TempDir Path folder) {
        Plugin plugin = Plugin.build(folder, dub.kubectl());
        assertThat(plugin.run("status", LOCK).orThrow()).contains("fra", "dub").doesNotContain("!!");
        Instant asked = Instant.now();

        plugin.run("hand-over", LOCK, "--to-cluster", "dub").orThrow();

        awaitTakeover(dub, asked, "hand-over to a cluster");
        awaitShown(dub, fra);
    }

    @Test
    @Order(3)
    void otherClusterTakesOverFromOneThatIsCutOffAndOutlastsARestartOfTheWitness() {
        Instant cut = Instant.now();
        dub.runMachineScript("cut");
        awaitTakeover(fra, cut, "cluster cut off");

        Instant restart = Instant.now();
        String before = witness();
        ams.kubectl()
                .run("delete", "pod", "--selector=holdfast.dev/node-set=eu")
                .orThrow();
        patiently("a new witness").ignoreExceptions().until(() -> !witness().equals(before));
        // Only a quorum with the witness can renew a lease that long.
        Instant later = Instant.now().plus(TAKEOVER);
        patiently("work with the new witness").until(() -> log().goesOnAfter(later));
        gaps.add("witness restarted meanwhile", log().since(restart).longestGap());

        Leader staying = holder();
        dub.runMachineScript("join");
        awaitShown(fra, dub);
        awaitAllVote();
        assertThat(holder()).isEqualTo(staying);
    }

    @Test
    @Order(4)
    void otherClusterTakesOverFromALostOneWhichFollowsWhenItIsBack() {
        Instant lost = Instant.now();
        fra.runMachineScript("lose");
        Leader holder = awaitTakeover(dub, lost, "cluster lost");
        patiently("a missing standby")
                .until(() -> condition(dub.status("DistributedLock", LOCK), "StandbyReady")
                        .equals("NoStandby"));

        fra.runMachineScript("start");

        awaitShown(dub, fra);
        awaitAllVote();
        assertThat(holder()).isEqualTo(holder);
    }

    private static void deploy(Region region) {
        region.kube.applyConfigMap("worker", Project.RESOURCES.resolve("worker.sh"));
        region.kube.apply("""
                apiVersion: apps/v1
                kind: StatefulSet
                metadata: {name: payments}
                spec:
                  selector: {matchLabels: {app: payments}}
                  template:
                    metadata:
                      labels: {app: payments, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: payments}
                    spec:
                      containers:
                        - name: app
                          image: %s
                          imagePullPolicy: IfNotPresent
                          command: [bash, /app/worker.sh, payments]
                          env: [{name: HEALTH, value: "1"}]
                          volumeMounts: [{name: app, mountPath: /app}, {name: steps, mountPath: /steps}]
                      volumes:
                        - {name: app, configMap: {name: worker}}
                        - {name: steps, hostPath: {path: %s/steps, type: DirectoryOrCreate}}
                """.formatted(Images.app(), NodeShell.FOLDER));
    }

    /** Fails if two pods have ever worked at once. */
    private WorkLog log() {
        WorkLog log = WorkLog.parse(Stream.concat(fra.workLogLines(), dub.workLogLines()), LOCK);
        assertThat(log.leaders().violations()).as(Leaders.VIOLATION_LABEL).isEmpty();
        return log;
    }

    /** The pod that does the next step. */
    private Leader holder() {
        Instant now = Instant.now();
        return patiently("work")
                .until(this::log, log -> log.goesOnAfter(now))
                .steps()
                .getLast()
                .leader();
    }

    private Leader awaitTakeover(Region by, Instant since, String event) {
        Leader holder = patiently("work in " + by.name)
                .until(this::holder, it -> it.pod().endsWith('.' + by.name));
        gaps.add(event, log().since(since).longestGap());
        return holder;
    }

    /** Waits until statuses, sidecars and Services of both clusters agree. A load balancer follows the last two. */
    private static void awaitShown(Region active, Region passive) {
        patiently(active.name + " is shown as active").ignoreExceptions().untilAsserted(() -> {
            JsonNode status = passive.status("DistributedLock", LOCK);
            assertThat(status.path("heldBy").asText()).isEqualTo(POD + '.' + active.name);
            assertThat(condition(status, "Held")).isEqualTo("HeldInAnotherCluster");
            assertThat(condition(status, "StandbyReady")).isEqualTo("StandbyReady");
            assertThat(active.status("DistributedLock", LOCK).path("heldBy").asText())
                    .isEqualTo(POD);
            assertThat(answers(active)).containsExactly("200", "200");
            assertThat(answers(passive)).containsExactly("423", "000");
        });
    }

    /** The statuses of {@code /here} on the port that load balancers reach, and of the lock's Service. */
    private static List<String> answers(Region region) {
        return Stream.of("127.0.0.1:4041/v1/locks/payments/here", LOCK)
                .map(url -> curl(region, "-o /dev/null -w %{http_code} " + url))
                .toList();
    }

    private static String curl(Region region, String arguments) {
        return region.kube.exec(POD, "app", "sh", "-c", "curl -s -m 3 " + arguments + " || true");
    }

    private void awaitAllVote() {
        patiently("three votes").ignoreExceptions().untilAsserted(() -> {
            for (Region region : List.of(fra, dub)) {
                JsonNode set = region.status("RedisNodeSet", "eu");
                assertThat(condition(set, "AllNodesVoting")).isEqualTo("AllVote");
                assertThat(condition(set, "ClustersAgree")).isEqualTo("SameServers");
            }
        });
    }

    /** The uid of the witness's pod. Throws while that does not run. */
    private String witness() {
        return ams.kube.pods("holdfast.dev/node-set", "eu").stream()
                .filter(pod -> pod.getStatus().getPhase().equals("Running"))
                .findAny()
                .orElseThrow()
                .getMetadata()
                .getUid();
    }

    /** Its reason; empty if it is absent. */
    private static String condition(JsonNode status, String type) {
        return status.path("conditions")
                .valueStream()
                .filter(condition -> condition.path("type").asText().equals(type))
                .map(condition -> condition.path("reason").asText())
                .findAny()
                .orElse("");
    }

    private static ConditionFactory patiently(String what) {
        return await(what).atMost(Duration.ofMinutes(3)).pollInterval(Duration.ofMillis(500));
    }
}
