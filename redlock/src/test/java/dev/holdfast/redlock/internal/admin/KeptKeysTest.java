package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.NodeStatus.State.QUARANTINED;
import static dev.holdfast.redlock.NodeStatus.State.UNREACHABLE;
import static dev.holdfast.redlock.NodeStatus.State.VOTING;
import static dev.holdfast.redlock.internal.admin.KeptKeys.State.COPIED;
import static dev.holdfast.redlock.internal.admin.KeptKeys.State.COPYING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.admin.KeptKeys.Copy;
import dev.holdfast.redlock.internal.admin.KeptKeys.State;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeLogin;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies into real servers. A time slice of zero copies one batch from each source, so no test depends on speed. */
@Timeout(60)
class KeptKeysTest {

    /** About seven batches. */
    private static final int KEYS = 2000;

    private static final List<NodeStatus> ALL_VOTE = statuses(VOTING, VOTING, VOTING);

    @SuppressWarnings("NullAway.Init") // Each test chooses its server.
    private RedisCluster cluster;

    @AfterEach
    void stop() {
        if (cluster != null) {
            cluster.close();
        }
    }

    /** Starts three nodes that have been restored, and then keeps {@link #KEYS} keys on all of them. */
    private void start(Path executable) throws Exception {
        cluster = new RedisCluster(executable, 3, Duration.ofSeconds(3));
        assertThat(slice(ALL_VOTE)).containsOnly(COPIED);
        for (int node = 0; node < 3; node++) {
            keep(node, cluster.set().uid(), "order", KEYS);
        }
    }

    private void start() throws Exception {
        start(RedisProcess.anyExecutable());
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.redlock.internal.redis.RedisProcess#executables")
    void eachSliceContinuesWhereTheLastOneStopped(Path executable) throws Exception {
        start(executable);
        for (int node = 0; node < 3; node++) {
            cluster.server(node).restart();

            assertThat(slice(ALL_VOTE).get(node)).isEqualTo(COPYING);
            assertThat(keptOn(node)).isBetween(1L, KEYS / 2L);
            finish(ALL_VOTE);
            assertThat(keptOn(node)).isEqualTo(KEYS);
        }
        assertThat((Long) call(0, "PTTL", NodeKeys.of(cluster.set()).entryKey("jobs/order-1")))
                .isBetween(3_000_000L, 3_600_000L);
    }

    @Test
    void theKeysOfAllNamespacesAreCopied() throws Exception {
        start();
        keep(1, "team-a", "order", 5);
        keep(2, "team-b", "order", 7);
        cluster.server(0).restart();

        finish(ALL_VOTE);

        assertThat(keptOn(0)).isEqualTo(KEYS + 12);
    }

    @Test
    void aSetWithoutKeptKeysNeedsOneCallAndThenScansNoMore() throws Exception {
        cluster = new RedisCluster(3, Duration.ofSeconds(3));
        cluster.server(0).restart();
        assertThat(slice(statuses(QUARANTINED, VOTING, VOTING))).containsOnly(COPIED);
        assertThat(slice(ALL_VOTE)).containsOnly(COPIED);

        call(1, "CONFIG", "RESETSTAT");
        assertThat(slice(ALL_VOTE)).containsOnly(COPIED);
        assertThat(text(call(1, "INFO", "commandstats"))).doesNotContain("cmdstat_scan", "cmdstat_set");
    }

    @Test
    void keysThatAreReleasedDuringTheQuarantineAreCopiedWhenTheNodeVotes() throws Exception {
        start();
        cluster.server(0).restart();
        finish(statuses(QUARANTINED, VOTING, VOTING));
        assertThat(keptOn(0)).isEqualTo(KEYS);
        keep(1, cluster.set().uid(), "late", 10);

        assertThat(slice(ALL_VOTE)).containsExactly(COPYING, COPIED, COPIED);
        finish(ALL_VOTE);

        assertThat(keptOn(0)).isEqualTo(KEYS + 10);
    }

    @Test
    void whenANodeStopsTheOthersExchangeTheKeysThatOnlyOneOfThemHas() throws Exception {
        start();
        keep(1, cluster.set().uid(), "contended", 10);
        cluster.server(0).kill();

        List<Copy> copies = KeptKeys.copy(
                cluster.set(), Optional.empty(), statuses(UNREACHABLE, VOTING, VOTING), Duration.ofSeconds(30));

        assertThat(copies).extracting(Copy::state).containsExactly(State.UNREACHABLE, COPIED, COPIED);
        assertThat(keptOn(2)).isEqualTo(KEYS + 10);
    }

    @Test
    void theCopyStartsOverIfItsTargetOrItsSourceRestarts() throws Exception {
        start();
        cluster.server(0).restart();
        slice(ALL_VOTE);
        cluster.server(0).restart();
        slice(ALL_VOTE);
        slice(ALL_VOTE);
        // The new process orders its keys differently, so the old cursor would skip some.
        cluster.server(1).restart();
        keep(1, cluster.set().uid(), "other", KEYS);

        finish(ALL_VOTE);

        assertThat(keptOn(0)).isEqualTo(2 * KEYS);
    }

    @Test
    void aSourceThatIsDownIsReportedAndReadWhenItReturns() throws Exception {
        start();
        keep(1, cluster.set().uid(), "only-here", 10);
        cluster.server(0).restart();
        cluster.server(1).freeze();
        try {
            Copy failed = KeptKeys.copy(cluster.set(), Optional.empty(), ALL_VOTE, Duration.ZERO)
                    .getFirst();
            assertThat(failed.state()).isEqualTo(State.FAILED);
            assertThat(failed.reason())
                    .contains("reading from " + cluster.server(1).endpoint());

            assertThat(finish(statuses(VOTING, UNREACHABLE, VOTING)))
                    .containsExactly(State.SOURCE_UNREACHABLE, State.UNREACHABLE, COPIED);
            assertThat(keptOn(0)).isEqualTo(KEYS);
        } finally {
            cluster.server(1).thaw();
        }

        assertThat(finish(ALL_VOTE)).containsOnly(COPIED);
        assertThat(keptOn(0)).isEqualTo(KEYS + 10);
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.redlock.internal.redis.RedisProcess#executables")
    void fullNodesAreReadAndAFullTargetIsReportedUntilItHasMemory(Path executable) throws Exception {
        start(executable);
        cluster.server(0).restart();
        slice(ALL_VOTE);
        for (int node = 0; node < 3; node++) {
            call(node, "CONFIG", "SET", "maxmemory", "1");
        }
        List<NodeStatus> inspected = NodeSetAdmin.inspect(cluster.set());
        assertThat(inspected).extracting(NodeStatus::state).containsOnly(UNREACHABLE);

        assertThat(slice(inspected)).containsExactly(State.NODE_FULL, COPIED, COPIED);

        call(0, "CONFIG", "SET", "maxmemory", "0");
        assertThat(finish(NodeSetAdmin.inspect(cluster.set()))).containsOnly(COPIED);
        assertThat(keptOn(0)).isEqualTo(KEYS);
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.redlock.internal.redis.RedisProcess#executables")
    void aMissingPermissionEndsTheCopyAndIsReported(Path executable) throws Exception {
        start(executable);
        cluster.server(0).restart();
        call(1, "ACL", "SETUSER", "default", "-scan");
        call(2, "ACL", "SETUSER", "default", "-pttl");

        assertThat(slice(ALL_VOTE).getFirst()).isEqualTo(State.NOT_PERMITTED);

        call(1, "ACL", "LOG", "RESET");
        assertThat(slice(ALL_VOTE).getFirst()).isEqualTo(State.NOT_PERMITTED);
        assertThat((List<?>) call(1, "ACL", "LOG")).isEmpty();
    }

    /** Otherwise the upgrade of the operator would make full nodes wait for a copy that they cannot record. */
    @Test
    void aCopyOfTheLastReleaseCountsUntilTheNodeRestarts() throws Exception {
        start();
        for (int node = 0; node < 3; node++) {
            call(node, "DEL", NodeKeys.of(cluster.set()).copyProgressKey());
            String runId = node == 0 ? "0".repeat(40) : runIdOf(node);
            call(node, "SET", "holdfast:{" + cluster.set().uid() + "}:copied", runId + " [VOTING, VOTING, VOTING]");
        }

        assertThat(slice(ALL_VOTE)).containsExactly(COPYING, COPIED, COPIED);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "%s",
                "%s RESTORED VVV done done",
                "%s RESTORED VVV done done ?",
                "0 RESTORED VVV done done done"
            })
    void aDamagedRecordStartsTheCopyOver(String record) throws Exception {
        start();
        cluster.server(0).restart();
        call(0, "SET", NodeKeys.of(cluster.set()).copyProgressKey(), record.replace("%s", runIdOf(0)));

        finish(ALL_VOTE);

        assertThat(keptOn(0)).isEqualTo(KEYS);
    }

    private static List<NodeStatus> statuses(NodeStatus.State... states) {
        return Stream.of(states).map(state -> new NodeStatus("", state, "", 0)).toList();
    }

    private List<State> slice(List<NodeStatus> nodes) {
        return KeptKeys.copy(cluster.set(), Optional.empty(), nodes, Duration.ZERO).stream()
                .map(Copy::state)
                .toList();
    }

    /** Runs slices until none has more to copy, and fails if they make no progress. */
    private List<State> finish(List<NodeStatus> nodes) {
        for (int i = 0; i < 50; i++) {
            List<State> states = slice(nodes);
            if (!states.contains(COPYING)) {
                return states;
            }
        }
        throw new AssertionError("the copy does not finish");
    }

    private void keep(int node, String uid, String name, int count) {
        String script = "for i=1,ARGV[2] do"
                + " redis.call('SET',ARGV[1]..i,'0001767225600123 ! 1767229200000 3600000 0 -','PX',3600000) end return 1";
        String prefix = new NodeKeys(uid).entryKey("jobs/" + name + '-');
        assertThat(call(node, "EVAL", script, "0", prefix, Integer.toString(count)))
                .isEqualTo(1L);
    }

    private long keptOn(int node) {
        return (Long) call(node, "EVAL", "return #redis.call('KEYS','*:lock:*')", "0");
    }

    private String runIdOf(int node) {
        return Handshake.parseInfo(text(call(node, "INFO", "server"))).getOrDefault("run_id", "");
    }

    private static String text(Object reply) {
        return new String((byte[]) reply, UTF_8);
    }

    private Object call(int node, String... words) {
        try (NodeLogin login = new NodeLogin(cluster.set(), node)) {
            return login.call(words);
        }
    }
}
