package dev.holdfast.redlock.internal.election;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership.Leading;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.redlock.internal.store.SavedLeases;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A leader's process ends without a hand-over, and the next one goes on with its term. Uses a real node. */
@EnabledOnOs(OS.LINUX)
@Timeout(60)
class RestartTest {

    private static final Duration LEASE = Duration.ofSeconds(60);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final RedisCluster cluster = new RedisCluster(1, LEASE);
    private final Path directory;
    private final List<Sidecar> sidecars = new ArrayList<>();

    RestartTest(@TempDir Path directory) throws Exception {
        this.directory = directory;
    }

    @AfterEach
    void stop() {
        sidecars.forEach(Sidecar::die);
        cluster.close();
    }

    /** One process of the leader's pod. */
    private final class Sidecar {
        final SavedLeases saved = SavedLeases.open(directory).orElseThrow();
        final InternalRedlock redlock = RedisEngines.open(
                        cluster.set(), Optional.empty(), "pod-a", new SystemEnvironment(), RedlockObserver.NONE)
                .keepIn(saved, cluster.set().uid());
        final List<ElectionEvent> events = new CopyOnWriteArrayList<>();
        final InternalElection election;

        Sidecar(Lock lock) {
            election = new InternalElection(redlock, lock);
            election.observe(events::add);
            sidecars.add(this);
        }

        Leading lead() {
            redlock.start();
            election.start();
            await().atMost(PATIENCE).until(() -> events.stream().anyMatch(ElectionEvent.Acquired.class::isInstance));
            return leading();
        }

        Leading leading() {
            return (Leading) election.leadership();
        }

        /** Nothing that follows the first step reaches the file, or releases the lease. */
        void die() {
            saved.close();
            redlock.close();
            election.stop();
        }

        void awaitEvent(ElectionEvent event) {
            await().atMost(PATIENCE).until(() -> events.contains(event));
        }
    }

    @ParameterizedTest
    @CsvSource({"true", "false"})
    void nextProcessKnowsWhetherTheApplicationEverGotValidity(boolean hasAsked) {
        Sidecar first = new Sidecar(LOCK);
        first.lead();
        if (hasAsked) {
            first.election.promise(Duration.ofMillis(100));
        }
        await().atMost(PATIENCE).until(() -> first.election.promisedFor().isZero());
        first.die();

        InternalElection next = new Sidecar(LOCK).election;
        next.resume().join();

        assertThat(next.term().map(ActiveTerm::hasGrantedValidity)).contains(hasAsked);
    }

    @Test
    void termGoesOnWithItsTokenAndItsBeginning() {
        Sidecar first = new Sidecar(LOCK);
        assertThat(first.election.resume().join()).isFalse();
        Leading before = first.lead();
        first.die();

        Sidecar next = new Sidecar(LOCK);
        assertThat(next.election.resume().join()).isTrue();

        assertThat(next.election.promise())
                .usingRecursiveComparison()
                .ignoringFields("validFor")
                .isEqualTo(before);
        assertThat(next.events).isEmpty();
        next.lead();
        assertThat(next.election
                        .resign(before.fencingToken(), Optional.of(LEASE))
                        .join())
                .isTrue();
        assertThat(next.events)
                .startsWith(
                        new ElectionEvent.Acquired(before.fencingToken()),
                        new ElectionEvent.Lost(before.fencingToken(), Reason.RESIGNED));
    }

    @Test
    void handOverGoesOnAndKeepsThePromise() {
        Sidecar first = new Sidecar(LOCK);
        long token = first.lead().fencingToken();
        first.redlock.promiseNoMoreThan(Duration.ofSeconds(3));
        long asked = System.nanoTime();
        Duration promised = ((Leading) first.election.promise()).validFor();
        first.election.handOver(token, "pod-b");
        await().until(() -> first.leading().handingOver());
        first.die();
        CompletableFuture<Long> nextBegan = new CompletableFuture<>();
        try (InternalElection follower = new InternalElection(cluster.client("pod-b"), LOCK)) {
            follower.observe(event -> {
                if (event instanceof ElectionEvent.Acquired) {
                    nextBegan.complete(System.nanoTime());
                }
            });
            follower.start();

            Sidecar next = new Sidecar(LOCK);
            assertThat(next.election.resume().join()).isTrue();

            assertThat(next.leading().handingOver()).isTrue();
            if (next.election.promise() instanceof Leading answer) {
                assertThat(answer.validFor()).isLessThan(promised);
            }
            next.redlock.start();
            next.election.start();
            next.awaitEvent(new ElectionEvent.Lost(token, Reason.HANDED_OVER));
            assertThat(nextBegan).succeedsWithin(PATIENCE);
            assertThat(nextBegan.join() - asked).isGreaterThan(promised.toNanos());
        }
    }

    @Test
    void termThatObserversSawEndIsNotResumed() {
        Sidecar first = new Sidecar(LOCK);
        first.election.observe(event -> {
            if (event instanceof ElectionEvent.Lost) {
                first.die();
            }
        });
        first.election.resign(first.lead().fencingToken(), Optional.empty()).join();

        assertThat(new Sidecar(LOCK).election.resume().join()).isFalse();
    }

    @Test
    void maxHoldThatIsOverBeginsAHandOver() {
        Sidecar first = new Sidecar(LOCK);
        long token = first.lead().fencingToken();
        first.die();
        Sidecar next = new Sidecar(new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofNanos(1)), true));

        next.election.resume().join();
        next.redlock.start();
        next.election.start();

        next.awaitEvent(new ElectionEvent.Lost(token, Reason.MAX_HOLD));
    }

    @Test
    void electionThatIsClosedBeforeItsStartReleasesAResumedLease() {
        Sidecar first = new Sidecar(LOCK);
        first.lead();
        first.die();
        Sidecar next = new Sidecar(LOCK);
        assertThat(next.election.resume().join()).isTrue();

        next.election.close();

        assertThat(next.redlock.drain()).succeedsWithin(PATIENCE);
    }

    @Test
    void noteHasTheWholeHandOver() {
        var savedTerm = new Term.SavedTerm(
                Instant.parse("2026-01-02T03:04:05.000006Z"),
                Optional.of(Reason.UNHEALTHY),
                Departure.VANISHED,
                Duration.ofSeconds(7),
                "pod b",
                "",
                Optional.empty(),
                Optional.empty(),
                0);
        String released = "term1 2026-01-02T03:04:05.000006Z UNHEALTHY VANISHED PT7S pod b";

        assertThat(savedTerm.toText()).isEqualTo(released);
        assertThat(Term.SavedTerm.parse(released)).contains(savedTerm);
        assertThat(List.of("", released.replace("term1", "term2"), released.replace("UNHEALTHY", "NEW_REASON")))
                .allMatch(text -> Term.SavedTerm.parse(text).isEmpty());
    }

    /** Version fe749976 reads the text before " shards=" as the successor, and refuses anything but a number after it. */
    @ParameterizedTest
    @CsvSource({"pod-b, 0, pod-b worker=w-1 leaving=1;2;-3", "'', 16, ' worker=w-1 leaving=1;2;-3 shards=16'"})
    void noteHasItsWorkerWhereOlderVersionsReadTheSuccessor(String successor, int shards, String end) {
        var savedTerm = new Term.SavedTerm(
                Instant.parse("2026-01-02T03:04:05Z"),
                Optional.of(Reason.HANDED_OVER),
                Departure.IN_ORDER,
                Duration.ofSeconds(1),
                successor,
                "w-1",
                Optional.of(new Tick(1, 2, -3)),
                Optional.empty(),
                shards);
        String text = "term1 2026-01-02T03:04:05Z HANDED_OVER IN_ORDER PT1S " + end.replace(';', ',');

        assertThat(savedTerm.toText()).isEqualTo(text);
        assertThat(Term.SavedTerm.parse(text)).contains(savedTerm);
    }

    /** The order of the fields is part of the note's format. */
    @Test
    void noteHasTheLastPollAfterTheBeginningOfTheHandOver() {
        String text = "term1 2026-01-02T03:04:05Z  IN_ORDER PT0S  worker=w-1 leaving= kept=1,2,3 shards=4";

        Term.SavedTerm savedTerm = Term.SavedTerm.parse(text).orElseThrow();

        assertThat(savedTerm.workerReservedAt()).contains(new Tick(1, 2, 3));
        assertThat(savedTerm.handOverStartedAt()).isEmpty();
        assertThat(savedTerm.toText()).isEqualTo(text);
        assertThat(Tick.parse(" kept=1,2,3")).isEmpty();
    }

    @Test
    void termGoesOnWithItsWorkerAndItsHandOverWithItsLimit() {
        Sidecar first = new Sidecar(LOCK);
        long token = first.lead().fencingToken();
        first.election.term().orElseThrow().assign("w1");
        first.election.term().orElseThrow().reserveForWorker();
        first.election.promise();
        first.election.handOver(token, "pod-b");
        await().until(() -> first.leading().handingOver());
        Tick afterBeginning = first.election.now();
        first.die();

        Sidecar next = new Sidecar(LOCK);
        assertThat(next.election.resume().join()).isTrue();

        ActiveTermHandle view = (ActiveTermHandle) next.election.term().orElseThrow();
        Duration promised = view.promisedFor();
        assertThat(view.worker()).isEqualTo("w1");
        assertThat(view.term().successor()).isEqualTo("pod-b");
        assertThat(view.term().handOverDuration(afterBeginning)).isPositive();
        assertThat(view.term().remainingWorkerReservation(afterBeginning))
                .isPositive()
                .isLessThan(LOCK.leaseDuration());
        assertThat(view.extendValidity()).isGreaterThan(promised);
    }

    @ParameterizedTest
    @CsvSource({"16, 16, true", "0, 16, true", "16, 32, false"})
    void shardIsNotResumedUnderAnotherNumber(int before, int now, boolean isResumed) {
        Sidecar first = new Sidecar(LOCK);
        first.election.setShardCount(before);
        first.lead();
        first.die();

        Sidecar next = new Sidecar(LOCK);
        next.election.setShardCount(now);

        assertThat(next.election.resume().join()).isEqualTo(isResumed);
    }
}
