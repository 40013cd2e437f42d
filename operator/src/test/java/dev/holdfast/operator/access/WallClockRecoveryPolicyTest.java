package dev.holdfast.operator.access;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WallClockRecoveryPolicyTest {

    private long nanos;
    private final WallClockRecoveryPolicy policy = new WallClockRecoveryPolicy(() -> nanos);

    private static List<Outcome<Duration>> offsets(String millis) {
        return Stream.of(millis.split(" ", -1))
                .<Outcome<Duration>>map(word -> word.equals("down")
                        ? new Outcome.Failed<>(word)
                        : new Outcome.Done<>(Duration.ofMillis(Long.parseLong(word))))
                .toList();
    }

    private boolean isAllowed(int watchedSeconds, String millis) {
        return policy.mayEndQuarantineEarly(ofSeconds(watchedSeconds), () -> offsets(millis));
    }

    @ParameterizedTest
    @CsvSource({
        "0 900 500, true",
        "-400 400 down, true",
        "-600 600 0, false",
        "1100 1100 1100, false",
        "0 down down, false"
    })
    void clocksOfTheOperatorAndOfAllRespondingNodesMustAgree(String millis, boolean isAllowed) {
        assertThat(isAllowed(10, millis)).isEqualTo(isAllowed);
    }

    @Test
    void clocksAreCheckedOnceForEachLoss() {
        assertThat(isAllowed(10, "0 0 0")).isTrue();
        nanos += ofSeconds(15).toNanos();

        assertThat(isAllowed(20, "0 0 5000"))
                .as("another node of the same loss")
                .isTrue();
        assertThat(isAllowed(10, "0 0 5000")).as("a later loss").isFalse();
        nanos += ofSeconds(15).toNanos();
        assertThat(isAllowed(10, "0 0 0")).as("a third loss").isTrue();
    }
}
