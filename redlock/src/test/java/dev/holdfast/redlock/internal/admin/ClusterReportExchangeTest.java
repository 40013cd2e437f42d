package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Name;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Reading;
import dev.holdfast.redlock.internal.redis.ClusterServers;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The reports of clusters, and who gets a name, on real servers. */
@Timeout(60)
class ClusterReportExchangeTest {

    private static final Name OWN = new Name.Own();
    private static final Name OPEN = new Name.Open();
    private static final Name TAKEN = new Name.Taken("original");

    @AutoClose
    private final ClusterServers servers;

    private final ClusterReportExchange original = new ClusterReportExchange("original");
    /** Its identity comes first, so it would win each tie. */
    private final ClusterReportExchange copy = new ClusterReportExchange("copy");

    ClusterReportExchangeTest() throws IOException {
        servers = new ClusterServers(RedisProcess.anyExecutable(), 3);
    }

    static Stream<Path> executables() throws IOException {
        return RedisProcess.executables();
    }

    private Name round(ClusterReportExchange board, String replaces) {
        return board.exchange(servers.set("fra", "dub"), Map.of(), Set.of(), replaces)
                .name();
    }

    private List<Name> rounds(ClusterReportExchange board, int times) {
        return Stream.generate(() -> round(board, "")).limit(times).toList();
    }

    @ParameterizedTest
    @MethodSource("executables")
    void clustersReadEachOthersReports(Path executable) throws Exception {
        try (ClusterServers these = new ClusterServers(executable, 4)) {
            NodeSet fra = these.set("fra", "dub");
            NodeSet dub = these.setOn(List.of(0, 1, 3), "dub", "fra");
            these.server(0).command("SET " + NodeKeys.of(dub).clusterReportKey("dub") + " \"no \\xff report\"");
            these.server(1).command("LPUSH " + NodeKeys.of(dub).clusterReportKey("dub") + " list");
            ClusterReportExchange other = new ClusterReportExchange("other");
            other.exchange(dub, Map.of(), Set.of(), "");
            assertThat(other.exchange(dub, Map.of("payments", "note"), Set.of(), "")
                            .name())
                    .isEqualTo(OWN);

            Reading reading = original.exchange(fra, Map.of(), Set.of("payments"), "");

            assertThat(reading.name()).isEqualTo(OPEN);
            assertThat(reading.reports()).containsOnlyKeys("dub");
            assertThat(reading.locks()).containsOnlyKeys("payments");
            List<String> reached = reading.servers().stream()
                    .map(server -> server.orElseThrow().id())
                    .toList();
            assertThat(reading.reports().values()).singleElement().satisfies(report -> {
                assertThat(report.identity()).isEqualTo("other");
                assertThat(report.maxLease()).isEqualTo(ClusterServers.LEASE);
                assertThat(report.notes()).isEqualTo(Map.of("payments", "note"));
                assertThat(report.servers())
                        .hasSize(3)
                        .startsWith(reached.get(0), reached.get(1))
                        .doesNotContain(reached.get(2));
            });
        }
    }

    @Test
    void copyNeverGetsTheNameWhileNodesLoseTheirMemory() throws Exception {
        assertThat(rounds(original, 2)).containsExactly(OPEN, OWN);
        assertThat(rounds(copy, 3)).containsOnly(TAKEN);

        for (int node = 0; node < 2; node++) {
            servers.server(node).restart();
            assertThat(rounds(copy, 3)).containsOnly(TAKEN);
            assertThat(rounds(new ClusterReportExchange("copy"), 3)).containsOnly(TAKEN);
        }
        servers.server(2).restart();
        assertThat(rounds(copy, 3)).containsOnly(TAKEN);

        assertThat(rounds(original, 1)).containsOnly(OWN);
    }

    @Test
    void copyStaysOutWhileTooFewNodesAnswer() throws Exception {
        rounds(original, 2);
        rounds(copy, 1);
        servers.server(0).kill();
        servers.server(1).kill();

        assertThat(rounds(copy, 2)).containsOnly(TAKEN);
        assertThat(rounds(original, 2)).containsOnly(OPEN);
        assertThat(original.exchange(servers.set("fra"), Map.of(), Set.of("payments"), "")
                        .locks())
                .isEmpty();
    }

    @Test
    void copyGetsTheNameOnOtherNodes() throws Exception {
        rounds(original, 2);
        rounds(copy, 1);

        try (ClusterServers others = new ClusterServers(RedisProcess.anyExecutable(), 1)) {
            NodeSet set = others.setOn(List.of(0), "fra");
            copy.exchange(set, Map.of(), Set.of(), "");
            assertThat(copy.exchange(set, Map.of(), Set.of(), "").name()).isEqualTo(OWN);
        }
    }

    @Test
    void ofTwoThatHaveFoundEmptyNodesTheFirstWriterKeepsTheName() {
        assertThat(List.of(round(original, ""), round(copy, ""))).containsOnly(OPEN);

        for (int round = 0; round < 3; round++) {
            assertThat(List.of(round(original, ""), round(copy, ""))).containsExactly(OWN, TAKEN);
        }
    }

    @Test
    void ofTwoThatWriteAtOnceExactlyOneGetsTheName() {
        for (int race = 0; race < 15; race++) {
            servers.nextSet();
            List<ClusterReportExchange> boards =
                    List.of(new ClusterReportExchange("one"), new ClusterReportExchange("two"));
            boards.forEach(board -> round(board, ""));

            CompletableFuture<List<Name>> one = CompletableFuture.supplyAsync(() -> rounds(boards.getFirst(), 2));
            List<Name> two = rounds(boards.getLast(), 2);

            assertThat(List.of(one.join(), two))
                    .isIn(
                            List.of(List.of(OWN, OWN), List.of(new Name.Taken("one"), new Name.Taken("one"))),
                            List.of(List.of(new Name.Taken("two"), new Name.Taken("two")), List.of(OWN, OWN)));
        }
    }

    @Test
    void replacementTakesTheNameOverAlsoFromAClusterThatStillRuns() {
        rounds(original, 2);
        assertThat(List.of(round(copy, "another"), round(copy, "another"))).containsOnly(TAKEN);

        assertThat(round(copy, "original")).isEqualTo(OPEN);
        assertThat(round(original, "original")).isEqualTo(OWN);
        assertThat(round(copy, "original")).isEqualTo(OWN);

        assertThat(rounds(original, 3)).containsOnly(new Name.Taken("copy"));
        assertThat(rounds(copy, 1)).containsOnly(OWN);
    }

    @Test
    void badArgumentsSayWhatToDo() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> new ClusterReportExchange("two words"))
                .withMessageContaining("use 1 to 64 letters");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> original.exchange(servers.set(), Map.of(), Set.of(), ""))
                .withMessageContaining("call sharedBy");
    }
}
