package dev.holdfast.sidecar.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.history.Checker.LockSettings;
import dev.holdfast.sidecar.history.Checker.Rule;
import dev.holdfast.sidecar.history.Checker.Violation;
import dev.holdfast.sidecar.history.Nemesis.Mode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks what applications observe while sidecars, nodes and connections fail and locks are handed over, as Jepsen
 * does. The applications use only the HTTP API.
 *
 * <p>{@code -Dhistory.seeds=…} sets the seeds, {@code -Dhistory.seconds=…} the shortest duration of each, and
 * {@code -Dhistory.mode=…} the {@link Mode}. The test writes the history to {@code target/history.txt}, which starts
 * with the broken rules.
 */
@Tag("thorough")
class HistoryTest {

    private static final Duration LEASE = Duration.ofSeconds(1);
    private static final Duration LONG_LEASE = Duration.ofSeconds(7);
    private static final Duration DELAY = Duration.ofMillis(500);
    private static final Duration HOLD = Duration.ofSeconds(2);

    private static final Map<String, LockSettings> LOCKS = Map.of(
            "boss",
            new LockSettings("Leader", LEASE, Duration.ZERO, HOLD, 1),
            Pod.HANDOVER_LOCK,
            new LockSettings("Leader", LEASE, DELAY, Duration.ZERO, 1),
            Pod.MULTI_WORKER_LOCK,
            new LockSettings("Leader", LEASE, Duration.ZERO, Duration.ZERO, 1),
            "tasks",
            new LockSettings("Mutex", LEASE, Duration.ZERO, HOLD, 1),
            "rooms",
            new LockSettings("Mutex", LEASE, DELAY, Duration.ZERO, 1),
            "crew",
            new LockSettings("Leader", LEASE, Duration.ZERO, HOLD, 2),
            "tools",
            new LockSettings("Mutex", LEASE, Duration.ZERO, Duration.ZERO, 2),
            Pod.LONG_LEASE_LEADER_LOCK,
            new LockSettings("Leader", LONG_LEASE, Duration.ZERO, Duration.ZERO, 1),
            Pod.LONG_LEASE_MUTEX_LOCK,
            new LockSettings("Mutex", LONG_LEASE, Duration.ZERO, Duration.ZERO, 1));

    @TempDir
    private Path directory;

    private static final Mode MODE = Mode.valueOf(System.getProperty("history.mode", "MINORITY"));

    @Test
    void applicationsObserveNoBrokenRule() throws Exception {
        String seeds = System.getProperty(
                "history.seeds",
                SampleSize.of("1", "1," + ThreadLocalRandom.current().nextInt(1_000_000)));
        History history = new History();
        run(history, Stream.of(seeds.split(",")).mapToLong(Long::parseLong).toArray());
        List<Violation> violations = Checker.check(LOCKS, history.events());
        Files.writeString(Path.of("target", "history.txt"), text(violations) + history);
        System.out.println("history of seeds " + seeds + ": " + history.events().size() + " events; broken: "
                + violations.stream().collect(Collectors.groupingBy(Violation::rule, Collectors.counting())));
        assertThat(text(violations.stream().filter(HistoryTest::isUnexpected).toList()))
                .as("-Dhistory.seeds=%s repeats a similar history", seeds)
                .isEmpty();
        assertThat(history.events().stream()
                        .flatMap(
                                event -> event instanceof History.Held held ? Stream.of(held.client()) : Stream.empty())
                        .filter(History.Client::isWorker)
                        .distinct())
                .as("the workers that have led")
                .hasSizeGreaterThan(1);
    }

    private static String text(List<Violation> violations) {
        return violations.stream().map(Violation::toString).collect(Collectors.joining("\n"));
    }

    /** After a majority of nodes has lost its memory, the nodes do not know that a holder vanished. */
    private static boolean isUnexpected(Violation violation) {
        return MODE != Mode.MAJORITY || violation.rule() != Rule.DELAY_AFTER_LOSS;
    }

    private void run(History history, long... seeds) throws Exception {
        List<Pod> pods = new ArrayList<>();
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                RedisCluster ofLongLeases = new RedisCluster(1, LONG_LEASE)) {
            for (String name : List.of("pod-0", "pod-1", "pod-2")) {
                pods.add(new Pod(name, cluster.set(), ofLongLeases.set(), directory.resolve(name), LOCKS));
            }
            try (Applications applications = new Applications(history, pods, LEASE, LONG_LEASE, seeds[0])) {
                applications.start();
                Nemesis nemesis = new Nemesis(history, pods, cluster, MODE);
                for (long seed : seeds) {
                    nemesis.run(seed, Duration.ofSeconds(Long.getLong("history.seconds", 0)));
                }
                if (MODE != Mode.HANDOVERS) {
                    assertThat(nemesis.restartAHolder(LONG_LEASE))
                            .as("a sidecar that is back in time resumes")
                            .isTrue();
                }
                applications.stopHangUps();
                history.add(new History.FaultsEnded(history.now()));
                awaitThatAllLocksAreHeldAgain(history);
            }
        } finally {
            for (Pod pod : pods) {
                pod.close();
            }
        }
    }

    private static void awaitThatAllLocksAreHeldAgain(History history) throws InterruptedException {
        long latest =
                history.now() + LONG_LEASE.plus(Checker.EVENT_DELAY_TOLERANCE).toNanos();
        while (history.now() < latest
                && !Checker.checkLiveness(LOCKS, history.events()).isEmpty()) {
            Thread.sleep(100);
        }
    }
}
