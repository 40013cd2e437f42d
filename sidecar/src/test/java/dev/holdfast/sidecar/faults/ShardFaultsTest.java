package dev.holdfast.sidecar.faults;

import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.faults.PollingApplication.ShardTerm;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real sidecars divide shards. After each test, no two promises for a shard have overlapped, and its tokens have risen. */
@Tag("slice-shards")
@Timeout(180)
class ShardFaultsTest {

    private static final int SHARDS = 16;
    private static final Duration LEASE = Duration.ofSeconds(5);

    /** Longer than a start on a busy machine. */
    private static final Duration LONG_LEASE = Duration.ofSeconds(40);

    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private final List<PollingApplication> workers = new ArrayList<>();
    private final List<FaultProxy> proxies = new ArrayList<>();
    private RedisCluster cluster;

    @TempDir
    private Path folder;

    @BeforeEach
    void startNodes() throws Exception {
        cluster = new RedisCluster(3, LONG_LEASE);
    }

    @AfterEach
    void stopAndCheckThePromises() throws Exception {
        workers.forEach(PollingApplication::close);
        for (FaultProxy proxy : proxies) {
            proxy.close();
        }
        cluster.close();
        Map<Integer, List<ShardTerm>> byShard = workers.stream()
                .flatMap(worker -> worker.terms().stream())
                // An answer that arrives after its promise has ended allows no work.
                .filter(shardTerm -> shardTerm.until() - shardTerm.from() > 0)
                .sorted(Comparator.comparingLong(ShardTerm::from))
                .collect(groupingBy(ShardTerm::shard));
        assertThat(byShard).hasSizeGreaterThanOrEqualTo(SHARDS);
        byShard.values().forEach(turns -> {
            for (int i = 1; i < turns.size(); i++) {
                assertThat(turns.get(i).token())
                        .as("%s", turns)
                        .isGreaterThan(turns.get(i - 1).token());
                assertThat(turns.get(i).from())
                        .as("%s", turns)
                        .isGreaterThanOrEqualTo(turns.get(i - 1).until());
            }
        });
    }

    private PollingApplication start(String pod) throws IOException {
        return start(pod, SHARDS, LEASE, cluster.set().nodes());
    }

    private PollingApplication start(String pod, int shards, Duration lease, List<Endpoint> nodes) throws IOException {
        Path config = folder.resolve(pod);
        JsonObject lock = SidecarProcess.config("jobs", "Shards", lease, cluster.set(), nodes)
                .put("shards", shards);
        Files.writeString(Files.createDirectories(config.resolve("locks")).resolve("jobs.json"), lock.encode());
        Map<String, String> environment = Map.of(
                "HOLDFAST_CONFIG", config.toString(),
                "HOLDFAST_SHARED_MEMORY",
                        Files.createDirectories(config.resolve("state")).toString(),
                "HOLDFAST_MACHINE", "machine-of-" + pod);
        workers.add(new PollingApplication(
                new SidecarProcess(pod, "jobs", lease, cluster.set(), nodes, environment, List.of())));
        return workers.getLast();
    }

    private static ConditionFactory await() {
        return Awaitility.await().atMost(PATIENCE).pollInterval(Duration.ofMillis(50));
    }

    /** Waits until these applications have all shards, and differ by one at most. Returns the token of each shard. */
    private static Map<Integer, Long> awaitEven(PollingApplication... among) {
        Map<Integer, Long> all = new HashMap<>();
        await().untilAsserted(() -> {
            all.clear();
            for (PollingApplication worker : among) {
                Map<Integer, Long> own = worker.tokens();
                assertThat(own)
                        .as(worker.sidecar.log())
                        .hasSizeBetween(SHARDS / among.length, Math.ceilDiv(SHARDS, among.length));
                all.putAll(own);
            }
            assertThat(all).hasSize(SHARDS);
        });
        return all;
    }

    private long turns() {
        return workers.stream().mapToLong(worker -> worker.terms().size()).sum();
    }

    @Test
    void threeSidecarsDivideTheShardsAndOutliveAStopAndACrash() throws Exception {
        PollingApplication a = start("pod-a");
        PollingApplication b = start("pod-b");
        PollingApplication c = start("pod-c");
        awaitEven(a, b, c);
        // Four looks at the roster. Before a pod has seen the last moves there, it may name other standbys.
        Thread.sleep(LEASE.dividedBy(2));
        awaitEven(a, b, c);
        long turnsBefore = turns();
        int ofA = a.tokens().size();

        assertThat(a.sidecar.terminate()).isZero();
        awaitEven(b, c);
        // Each shard went straight to its standby, and no other shard moved.
        assertThat(turns() - turnsBefore).isEqualTo(ofA);
        assertThat(a.sidecar.log()).contains("shard acquired", "shard given up", "STOPPED");

        Map<Integer, Long> ofC = c.tokens();
        b.sidecar.kill();
        assertThat(awaitEven(c)).containsAllEntriesOf(ofC);
    }

    @Test
    void frozenAndCutOffSidecarsLoseTheirShardsAndGetOthersAfterTheirReturn() throws Exception {
        for (Endpoint node : cluster.set().nodes()) {
            proxies.add(new FaultProxy(node));
        }
        PollingApplication a = start(
                "pod-a",
                SHARDS,
                LEASE,
                proxies.stream().map(FaultProxy::endpoint).toList());
        PollingApplication b = start("pod-b");
        awaitEven(a, b);

        a.sidecar.signal("STOP");
        awaitEven(b);
        a.sidecar.signal("CONT");
        awaitEven(a, b);

        proxies.forEach(FaultProxy::dropAllData);
        awaitEven(b);
        assertThat(a.sidecar.state().orElseThrow().getJsonArray("shards")).isEmpty();
        proxies.forEach(FaultProxy::heal);
        awaitEven(a, b);
    }

    @Test
    void applicationThatStopsAskingLosesItsShardsAlthoughItsPodIsProbedAndListed() throws Exception {
        PollingApplication a = start("pod-a");
        PollingApplication b = start("pod-b");
        awaitEven(a, b);

        a.stopPolling();

        await().until(() -> {
            a.sidecar.apiGet("/v1/locks");
            a.sidecar.metrics();
            return b.tokens().size() == SHARDS;
        });
        assertThat(a.sidecar.log()).contains("this pod takes no part in the shards");
    }

    @Test
    void podWithAnotherNumberTakesNothingUntilTheOldPodHasChangedToo() throws Exception {
        PollingApplication old = start("pod-a");
        Map<Integer, Long> tokens = awaitEven(old);

        PollingApplication next = start("pod-b", 32, LEASE, cluster.set().nodes());

        next.sidecar.await(PATIENCE, state -> state.getString("state").equals("OtherShardCount"));
        await().during(LEASE.multipliedBy(2)).until(() -> next.terms().isEmpty());
        assertThat(old.tokens()).isEqualTo(tokens);

        old.sidecar.changeSettings(lock -> lock.put("shards", 32));
        await().until(() -> next.tokens().size() == 16 && old.tokens().size() == 16);
        // The shards of two numbers divide the same work, so none of them may overlap.
        long lastPromise = old.terms().stream()
                .filter(shardTerm -> tokens.containsValue(shardTerm.token()))
                .mapToLong(ShardTerm::until)
                .max()
                .orElseThrow();
        assertThat(next.terms()).allMatch(shardTerm -> shardTerm.from() - lastPromise >= 0);
    }

    @Test
    void restartedSidecarKeepsItsShardsAndTokens() throws Exception {
        PollingApplication a = start("pod-a", SHARDS, LONG_LEASE, cluster.set().nodes());
        PollingApplication b = start("pod-b", SHARDS, LONG_LEASE, cluster.set().nodes());
        Map<Integer, Long> tokens = awaitEven(a, b);

        a.sidecar.kill();
        a.sidecar.restart();

        assertThat(a.sidecar.await(PATIENCE, _ -> true).getJsonArray("shards")).hasSize(SHARDS / 2);
        await().until(() -> a.sidecar.log().contains("this pod takes part in the shards"));
        // Longer than the pods wait before they level out.
        Thread.sleep(Duration.ofSeconds(8));
        assertThat(awaitEven(a, b)).isEqualTo(tokens);
    }
}
