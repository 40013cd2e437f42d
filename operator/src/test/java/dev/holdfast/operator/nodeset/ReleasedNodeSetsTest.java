package dev.holdfast.operator.nodeset;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.operator.Released;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The fields and the condition of node sets that are new in format 7. */
class ReleasedNodeSetsTest {

    private final Released version = Released.version("c9a72772");

    @ParameterizedTest
    @CsvSource({"mem, shop", "cluster, platform"})
    void setKeepsTheSettingsOfItsPods(String name, String team) {
        RedisNodeSetSpec spec = version.object(RedisNodeSet.class, name).getSpec();

        assertThat(spec.podLabels()).isEqualTo(Map.of("team", team));
        assertThat(spec.podAnnotations()).isEqualTo(Map.of("example.com/scrape", "false"));
        assertThat(spec.podDisruptionBudget()).isFalse();
    }

    @Test
    void statusSaysThatTheValuesOfTheChartAreApplied() {
        assertThat(ConfiguredCondition.fromStatus(version.object(RedisNodeSet.class, "cluster")))
                .map(ConfiguredCondition::isAccepted)
                .hasValue(true);
    }
}
