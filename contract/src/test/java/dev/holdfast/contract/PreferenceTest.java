package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PreferenceTest {

    private static final List<Map<String, String>> PREFER =
            List.of(Map.of("zone", "a", "size", "large"), Map.of("zone", "a"), Map.of("size", "large"));

    @Test
    void rankIsTheFirstEntryWhoseLabelsThePodHasAll() {
        assertThat(Preference.rank(PREFER, Map.of("zone", "a", "size", "large", "app", "shop")))
                .isZero();
        assertThat(Preference.rank(PREFER, Map.of("zone", "a", "size", "small")))
                .isEqualTo(1);
        assertThat(Preference.rank(PREFER, Map.of("zone", "b", "size", "large")))
                .isEqualTo(2);
    }

    @Test
    void otherPodsComeLast() {
        assertThat(Preference.rank(PREFER, Map.of("zone", "large"))).isEqualTo(3);
        assertThat(Preference.rank(PREFER, Map.of())).isEqualTo(3);
    }

    @Test
    void withoutEntriesAllPodsAreBest() {
        assertThat(Preference.rank(List.of(), Map.of("zone", "a"))).isZero();
    }
}
