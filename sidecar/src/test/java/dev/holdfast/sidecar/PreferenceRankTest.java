package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class PreferenceRankTest {

    private static final Map<String, String> NEAR = Map.of("zone", "a");
    private static final Map<String, String> LARGE = Map.of("size", "large");

    private final List<Integer> told = new ArrayList<>();
    private final PreferenceRank rank = new PreferenceRank("payments", told::add);

    @Test
    void rankFollowsTheLabelsAndThePreferenceAndIsToldOnlyWhenItChanges() {
        rank.setLabels(Optional.of(LARGE));
        rank.setPreferredLabels(List.of(NEAR, LARGE));
        rank.setLabels(Optional.of(Map.of("size", "large", "team", "shop")));
        rank.setLabels(Optional.of(NEAR));
        rank.setPreferredLabels(List.of(LARGE));
        rank.setPreferredLabels(List.of());

        assertThat(told).containsExactly(1, 0, 1, 0);
    }

    @Test
    void podWithoutAFileOfLabelsComesLast() {
        rank.setPreferredLabels(List.of(NEAR, LARGE));
        rank.setLabels(Optional.of(NEAR));
        rank.setLabels(Optional.empty());

        assertThat(told).containsExactly(2, 0, 2);
    }
}
