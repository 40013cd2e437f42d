package dev.holdfast.operator.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSetBuilder;
import java.util.Map;
import org.junit.jupiter.api.Test;

class OrphansTest {

    @Test
    void aStatefulSetIsAdoptedAlthoughItsPodLabelsHaveChanged() {
        assertThat(Orphans.hasLabelsOf(node("default", "old"), node("default", "new")))
                .isTrue();
    }

    @Test
    void aStatefulSetOfAnotherNodeSetIsNotAdopted() {
        assertThat(Orphans.hasLabelsOf(node("other", "a"), node("default", "a")))
                .isFalse();
    }

    private static StatefulSet node(String nodeSet, String team) {
        Map<String, String> selector = Map.of("app.kubernetes.io/instance", nodeSet);
        return new StatefulSetBuilder()
                .withNewMetadata()
                .addToLabels(selector)
                .addToLabels("team", team)
                .endMetadata()
                .withNewSpec()
                .withNewSelector()
                .withMatchLabels(selector)
                .endSelector()
                .endSpec()
                .build();
    }
}
