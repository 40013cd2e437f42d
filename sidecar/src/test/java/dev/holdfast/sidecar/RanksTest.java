package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RanksTest {

    private static final Map<String, String> NEAR = Map.of("zone", "a");
    private static final Map<String, String> LARGE = Map.of("size", "large");

    private final List<String> told = new ArrayList<>();
    private final Ranks ranks = new Ranks((lock, rank) -> told.add(lock + " " + rank));

    @Test
    void rankFollowsTheLabelsAndThePreferenceAndIsToldOnlyWhenItChanges() {
        ranks.onLabels(Optional.of(LARGE));
        ranks.onPrefer("payments", List.of(NEAR, LARGE));
        ranks.onPrefer("reports", List.of());
        ranks.onLabels(Optional.of(Map.of("size", "large", "team", "shop")));
        ranks.onLabels(Optional.of(NEAR));
        ranks.onPrefer("payments", List.of(LARGE));
        ranks.onPrefer("payments", List.of());

        assertThat(told).containsExactly("payments 1", "reports 0", "payments 0", "payments 1", "payments 0");
    }

    @Test
    void podWithoutAFileOfLabelsComesLast() {
        ranks.onPrefer("payments", List.of(NEAR, LARGE));
        ranks.onLabels(Optional.of(NEAR));
        ranks.onLabels(Optional.empty());

        assertThat(told).containsExactly("payments 2", "payments 0", "payments 2");
    }
}
