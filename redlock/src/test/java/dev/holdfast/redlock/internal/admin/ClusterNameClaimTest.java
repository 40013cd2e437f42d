package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Up to three clusters claim one name. Their steps on the nodes interleave by a seed, and some get no answer. */
class ClusterNameClaimTest {

    private static final int SEEDS = 2000;

    /** One cluster, which visits the nodes one by one. */
    private static final class Claimant {
        private final List<String> nodes;
        private final List<Integer> unvisited = new ArrayList<>();
        private final List<String> seen = new ArrayList<>();
        private ClusterNameClaim claim;

        Claimant(String identity, List<String> nodes) {
            this.claim = ClusterNameClaim.initial(identity);
            this.nodes = nodes;
        }

        void step(Random random, boolean answers) {
            if (unvisited.isEmpty()) {
                IntStream.range(0, nodes.size()).forEach(unvisited::add);
            }
            int node = unvisited.get(random.nextInt(unvisited.size()));
            unvisited.removeIf(each -> each == node);
            if (answers) {
                if (claim.mayOverwriteReportOf(nodes.get(node))) {
                    nodes.set(node, claim.ownIdentity());
                }
                seen.add(nodes.get(node));
            }
            if (unvisited.isEmpty()) {
                claim = claim.updatedFromStoredIdentities(seen, nodes.size(), "");
                seen.clear();
            }
        }
    }

    @Test
    void exactlyOneHasTheNameInTheEnd() {
        for (int seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            List<String> nodes = new ArrayList<>(Collections.nCopies(3 + 2 * (seed % 2), ClusterNameClaim.NO_IDENTITY));
            List<Claimant> all = IntStream.range(0, 2 + seed / 2 % 2)
                    .mapToObj(index -> new Claimant("cluster" + index, nodes))
                    .toList();

            for (int step = 0; step < 300; step++) {
                all.get(random.nextInt(all.size())).step(random, step > 60 || random.nextInt(4) > 0);
            }

            String winner = nodes.getFirst();
            assertThat(nodes).as("seed %d", seed).containsOnly(winner);
            assertThat(all.stream().map(each -> each.claim))
                    .as("seed %d", seed)
                    .anyMatch(ClusterNameClaim::ownsName)
                    .allMatch(claim -> claim.ownIdentity().equals(winner)
                            ? claim.ownsName()
                            : !claim.ownsName()
                                    && claim.rivalIdentity().orElse("").equals(winner));
        }
    }

    @Test
    void laterCopyWritesNothingWhicheverNodesAnswer() {
        for (int seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            List<String> before = List.of(ClusterNameClaim.NO_IDENTITY, "original", "original");
            List<String> nodes = new ArrayList<>(before);
            Claimant copy = new Claimant("copy", nodes);

            IntStream.range(0, 30).forEach(_ -> copy.step(random, random.nextBoolean()));

            assertThat(nodes).as("seed %d", seed).isEqualTo(before);
        }
    }

    @Test
    void reportStaysWhileItsClusterMayHaveAQuorumWithTheSilentNodes() {
        ClusterNameClaim claim = ClusterNameClaim.initial("a").updatedFromStoredIdentities(List.of("a", "b"), 3, "");

        assertThat(claim.mayOverwriteReportOf("b")).isFalse();
        assertThat(claim.rivalIdentity()).contains("b");
        assertThat(claim.updatedFromStoredIdentities(List.of("a", "b", ClusterNameClaim.NO_IDENTITY), 3, "")
                        .mayOverwriteReportOf("b"))
                .isTrue();
    }
}
