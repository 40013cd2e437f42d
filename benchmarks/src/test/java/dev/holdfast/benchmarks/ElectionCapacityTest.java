package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.benchmarks.ElectionCapacity.Outcome;
import org.junit.jupiter.api.Test;

class ElectionCapacityTest {
    private final ElectionCapacity capacity = new ElectionCapacity(1000);

    @Test
    void stepNeedsAllLeadersAndNearlyAllFirstTerms() {
        assertThat(Outcome.of(1000, 1000, 990).description()).isEqualTo("passed");
        assertThat(Outcome.of(1000, 1000, 989).description()).contains("first term");
        assertThat(Outcome.of(1000, 999, 999).description()).contains("had a leader");
    }

    @Test
    void sizeDoublesUntilAStepFails() {
        pass(100);
        assertThat(capacity.nextSize()).hasValue(1000);
        pass(1000);
        assertThat(capacity.nextSize()).hasValue(2000);
        capacity.add(2000, Outcome.of(2000, 1500, 0));

        assertThat(capacity.nextSize()).isEmpty();
        assertThat(capacity.failedSizes()).containsExactly(2000);
        assertThat(capacity.summary())
                .isEqualTo("passed with up to 1,000 elections."
                        + " The step with 2,000 failed: not every election had a leader.");
    }

    @Test
    void halfIsTriedOnceIfTheFirstLargeStepFails() {
        pass(100);
        capacity.add(1000, Outcome.of(1000, 0, 0));
        assertThat(capacity.nextSize()).hasValue(500);

        pass(500);
        assertThat(capacity.nextSize()).isEmpty();
        assertThat(capacity.capacity()).isEqualTo(500);

        capacity.add(500, Outcome.of(500, 0, 0));
        assertThat(capacity.nextSize()).isEmpty();
        assertThat(capacity.capacity()).isEqualTo(100);
    }

    @Test
    void limitOfTheClusterEndsTheSearchButIsNoFailure() {
        pass(100);
        capacity.add(1000, Outcome.notMeasured("no memory"));

        assertThat(capacity.nextSize()).isEmpty();
        assertThat(capacity.failedSizes()).isEmpty();
        assertThat(capacity.summary()).endsWith("The step with 1,000 was not measured: no memory.");
    }

    private void pass(int elections) {
        capacity.add(elections, Outcome.of(elections, elections, elections));
    }
}
