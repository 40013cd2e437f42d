package dev.holdfast.client;

import static dev.holdfast.client.ScriptedShardSidecar.shard;
import static dev.holdfast.client.ScriptedShardSidecar.state;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What the client does with each answer of a sidecar, also with those that a real one gives only after a fault. */
@Timeout(60)
class ShardedLockTest {

    private final Logger logger = Logger.getLogger(ShardedLock.class.getName());
    private final List<String> log = new CopyOnWriteArrayList<>();
    private final BlockingQueue<Shard> started = new LinkedBlockingQueue<>();
    private final BlockingQueue<Shard> interrupted = new LinkedBlockingQueue<>();
    private final CompletableFuture<Boolean> mayEnd = new CompletableFuture<>();
    private ScriptedShardSidecar sidecar;
    private Holdfast holdfast;
    private final List<Thread> callers = new ArrayList<>();

    @BeforeEach
    void start() throws IOException {
        logger.setFilter(entry -> !log.add(entry.getLevel() + " " + entry.getMessage()));
        sidecar = new ScriptedShardSidecar();
        holdfast = Holdfast.connect(sidecar.address()).exitOnOverrun(false); // Some work here outlives its lease.
    }

    @AfterEach
    void stop() throws InterruptedException {
        mayEnd.complete(true);
        sidecar.isUnavailable = false;
        holdfast.close();
        for (Thread caller : callers) {
            caller.join();
        }
        sidecar.close();
        logger.setFilter(null);
    }

    private FutureTask<String> run(ShardWork work) {
        FutureTask<String> run = new FutureTask<>(() -> {
            holdfast.shards("orders").run(work);
            return "never";
        });
        callers.add(Thread.ofPlatform().daemon().start(run));
        return run;
    }

    /** Works until it is interrupted, and then until the test lets it end. */
    private void linger(Shard shard) {
        started.add(shard);
        try {
            new CountDownLatch(1).await();
        } catch (InterruptedException _) {
            interrupted.add(shard);
        }
        mayEnd.join();
    }

    private static void soon(ThrowingRunnable check) {
        Awaitility.await()
                .pollInterval(Duration.ofMillis(5))
                .atMost(Duration.ofSeconds(30))
                .untilAsserted(check);
    }

    private static String resignation(int shard, long token) {
        return "{\"shard\":" + shard + ",\"fencingToken\":" + token + "}";
    }

    @Test
    void leavingShardIsResignedOnlyWhenItsWorkHasEnded() throws Exception {
        sidecar.setOwnedShards(shard(3, 30));
        run(this::linger);
        Shard three = started.take();
        sidecar.setOwnedShards(shard(0, 40), shard(3, 30));
        Shard zero = started.take();
        assertThat(List.of(
                        three.number(),
                        three.of(),
                        three.fencingToken(),
                        three.selector(),
                        three.fence(),
                        zero.fence()))
                .isEqualTo(List.of(3, 16, 30L, "shardRange(uid, '3')", "orders#3", "orders"));

        sidecar.setResponse(state(16, shard(0, 40), shard(3, 30)));

        assertThat(interrupted.take()).isSameAs(three);
        sidecar.awaitResponseHandled();
        assertThat(three.isHeld()).isFalse();
        assertThat(sidecar.resignRequestBodies()).isEmpty();
        mayEnd.complete(true);
        soon(() -> assertThat(sidecar.resignRequestBodies()).containsOnly(resignation(3, 30)));
        assertThat(zero.isHeld()).isTrue();
        assertThat(sidecar.requests).noneMatch(request -> request.contains("finished"));
    }

    @Test
    void shardThatIsLeavingAtFirstSightStartsNoWork() {
        sidecar.setResponse(state(16, "", shard(3, 30)));
        run(this::linger);

        soon(() -> assertThat(sidecar.resignRequestBodies()).contains(resignation(3, 30)));
        assertThat(started).isEmpty();
    }

    @Test
    void shardThatComesBackWaitsForItsOldWork() throws Exception {
        sidecar.setOwnedShards(shard(3, 30));
        run(this::linger);
        Shard old = started.take();
        sidecar.setOwnedShards();
        assertThat(interrupted.take()).isSameAs(old);

        sidecar.setOwnedShards(shard(3, 31));

        sidecar.awaitResponseHandled();
        assertThat(started).isEmpty();
        mayEnd.complete(true);
        assertThat(started.take().fencingToken()).isEqualTo(31);
        assertThat(sidecar.resignRequestBodies()).containsExactly(resignation(3, 30));
    }

    @Test
    void anotherNumberOfShardsWaitsForAllOldWork() throws Exception {
        sidecar.setOwnedShards(shard(3, 30));
        run(this::linger);
        started.take();

        sidecar.setResponse(state(32, shard(19, 31), ""));

        sidecar.awaitResponseHandled();
        assertThat(started).isEmpty();
        mayEnd.complete(true);
        assertThat(started.take().of()).isEqualTo(32);
    }

    @Test
    void eachShardEndsByItsOwnDeadlineWhileTheSidecarIsAway() throws Exception {
        sidecar.setOwnedShards(shard(5, 50));
        run(this::linger);
        Shard lasting = started.take();
        sidecar.setOwnedShards(shard(3, 30, 1500), shard(5, 50));
        Shard brief = started.take();

        sidecar.isUnavailable = true;

        assertThat(interrupted.take()).isSameAs(brief);
        soon(() ->
                assertThat(log).anyMatch(line -> line.startsWith("WARNING the work of shard 3 of orders still runs")));
        sidecar.isUnavailable = false;
        sidecar.setOwnedShards(shard(5, 50), shard(7, 70));
        assertThat(started.take().number()).isEqualTo(7);
        assertThat(lasting.isHeld()).isTrue();
    }

    @Test
    void workThatThrowsGivesUpOnlyItsShardAndNeverUsesThatTokenAgain() throws Exception {
        List<Long> tokens = new CopyOnWriteArrayList<>();
        List<Long> times = new CopyOnWriteArrayList<>();
        sidecar.setOwnedShards(shard(3, 30), shard(5, 50));
        run(shard -> {
            if (shard.number() == 3) {
                times.add(System.nanoTime());
                tokens.add(shard.fencingToken());
                throw new StackOverflowError("poison");
            }
            linger(shard);
        });
        Shard healthy = started.take();

        // The sidecar still lists the token, as if the resignation were on its way.
        soon(() -> {
            sidecar.awaitResponseHandled();
            assertThat(sidecar.resignRequestBodies()).hasSizeGreaterThan(1).containsOnly(resignation(3, 30));
        });
        sidecar.setOwnedShards(shard(3, 31), shard(5, 50));

        soon(() -> assertThat(tokens).containsExactly(30L, 31L));
        assertThat(Duration.ofNanos(times.get(1) - times.get(0))).isGreaterThan(Duration.ofMillis(990));
        assertThat(log).anyMatch(line -> line.startsWith("SEVERE the work of shard 3 of orders has failed"));
        assertThat(healthy.isHeld()).isTrue();
    }

    @Test
    void workThatReturnsKeepsItsShardAndRunsAgain() throws Exception {
        sidecar.setOwnedShards(shard(3, 30));
        run(started::add);

        assertThat(started.take()).isSameAs(started.take());
        assertThat(sidecar.resignRequestBodies()).isEmpty();
    }

    @Test
    void closedClientLeavesBeforeItResigns() throws Exception {
        mayEnd.complete(true);
        sidecar.setOwnedShards(shard(3, 30));
        FutureTask<String> run = run(this::linger);
        started.take();

        holdfast.close();

        assertThatThrownBy(run::get)
                .cause()
                .isInstanceOf(HoldfastException.class)
                .hasMessageContaining("closed");
        assertThat(sidecar.resignRequestBodies()).startsWith("{}").containsOnly("{}", resignation(3, 30));
    }

    @Test
    void interruptedRunWaitsForItsWork() throws Exception {
        sidecar.setOwnedShards(shard(3, 30));
        FutureTask<String> run = run(this::linger);
        started.take();
        assertThatThrownBy(() -> holdfast.shards("orders").run(this::linger)).isInstanceOf(IllegalStateException.class);

        callers.getFirst().interrupt();

        interrupted.take();
        sidecar.setOwnedShards(); // A poll that still listed the shard after its work would cause a second resignation.
        soon(() -> assertThat(sidecar.resignRequestBodies()).containsExactly("{}"));
        soon(() -> assertThat(sidecar.requests).contains("GET ?more=false"));
        assertThat(run).isNotDone();
        mayEnd.complete(true);
        assertThatThrownBy(run::get).hasCauseInstanceOf(InterruptedException.class);
        assertThat(sidecar.resignRequestBodies()).containsExactly("{}", resignation(3, 30));
    }

    @Test
    void eachQuestionSaysWhetherThePodTakesMore() throws Exception {
        holdfast.shards("orders").takeMore(false);
        holdfast.shards("orders").join();
        assertThat(sidecar.requests).containsExactly("GET ?more=false");
        run(this::linger);
        sidecar.awaitResponseHandled();
        assertThat(sidecar.requests).doesNotContain("GET ");

        holdfast.shards("orders").takeMore(true);

        soon(() -> assertThat(sidecar.requests).contains("GET "));
    }

    @Test
    void obstacleIsLoggedOnce() throws Exception {
        sidecar.setResponse(state(16, "", "").replace("\"Serving\"", "\"OtherShardCount\",\"message\":\"b has 32\""));
        run(this::linger);
        sidecar.awaitResponseHandled();

        assertThat(log).filteredOn(line -> line.startsWith("WARNING")).hasSize(1);
    }

    @Test
    void lockOfAnotherModeIsRefusedAndKeepsItsLeader() {
        sidecar.setResponse("{\"lock\":\"orders\",\"mode\":\"Leader\",\"held\":true,\"fencingToken\":7}");

        assertThatThrownBy(() -> holdfast.shards("orders").run(this::linger))
                .isInstanceOf(HoldfastException.class)
                .hasMessageContaining("mode: Shards");
        assertThat(sidecar.requests).containsExactly("GET ");
    }

    @Test
    void tokenOfAShardIsNoLeadership() {
        sidecar.setOwnedShards(shard(3, 30));

        assertThatThrownBy(() -> holdfast.leader("orders").run(_ -> {}))
                .isInstanceOf(HoldfastException.class)
                .hasMessageContaining("has mode Shards");
    }
}
