package dev.holdfast.operator.nodeset.placement;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PlacementTest {

    @ParameterizedTest
    @CsvSource({
        "aab, c, 1 0", // to a free machine
        "aab, b, ''", // b would be as full as a was
        "aaaab, b, 3 2 1 0",
        "aabbb, c, 4 3 2 1 0",
        "abc, d, ''",
    })
    void aNodeMovesOnlyToAMachineWithFewerNeighbours(String machines, String target, String slots) {
        assertThat(String.join(" ", Placements.of(machines).redisNodesWorthMovingTo(target))
                        .replace("holdfast-data-", ""))
                .isEqualTo(slots);
    }

    @ParameterizedTest
    @CsvSource({"abc, false", "aab, true", "a-a, true", "aabbc, false", "aaabc, true", "a, false"})
    void aMajorityIsMoreThanHalfOfAllNodes(String machines, boolean isOnOne) {
        assertThat(Placements.of(machines).hasMajorityOnOneKubernetesNode()).isEqualTo(isOnOne);
    }
}
