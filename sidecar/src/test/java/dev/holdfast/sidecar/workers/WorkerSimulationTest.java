package dev.holdfast.sidecar.workers;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.sidecar.workers.WorkerCoordinator.LockKind;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs {@link WorkerCoordinator} through random schedules. {@code -Dsimulation.schedules=…} sets their number, and
 * {@code -Dsimulation.seed=…} repeats the one that a failure names.
 */
class WorkerSimulationTest {

    private static final int SCHEDULES = Integer.getInteger("simulation.schedules", SampleSize.of(40, 5_000));

    @ParameterizedTest
    @EnumSource
    void rulesHoldInEverySchedule(LockKind kind) {
        Long only = Long.getLong("simulation.seed");
        LongStream seeds = only == null ? LongStream.rangeClosed(1, SCHEDULES) : LongStream.of(only);

        seeds.forEach(seed -> new WorkerSimulation(kind, seed, WorkersFault.NONE).run());
    }

    @ParameterizedTest
    @CsvSource({
        "SHARES_A_TERM, LEADER, ONE_WORKER",
        "SHARES_A_TERM, SHARDS, ONE_WORKER",
        "GIVES_A_RESUMED_TERM_TO_ANYONE, LEADER, ONE_WORKER",
        "TAKES_A_STANDBY_FOR_A_REPLACEMENT, WHEN_HELD, LOCK_DELAY",
        "SEES_NO_REPLACEMENT, SHARDS, RECOVERS_AFTER_CRASH",
        "KEEPS_THE_TOKEN_AFTER_A_CRASH, LEADER, NEW_TOKEN",
        "KEEPS_THE_TOKEN_AFTER_A_CRASH, SHARDS, NEW_TOKEN",
        "TRUSTS_EACH_CLOSE, LEADER, ONE_WORKER",
        "ACCEPTS_EACH_RESIGNATION, WHEN_HELD, ONE_WORKER",
        "NEVER_EXPIRES, SHARDS, SOMEBODY_WORKS",
        "SKIPS_LOCK_DELAY, LEADER, LOCK_DELAY",
        "SKIPS_LOCK_DELAY_WITH_THE_SAME_TOKEN, WHEN_HELD, LOCK_DELAY",
        "LEAVES_WITHOUT_A_STANDBY, LEADER, KEEPS_LOCK",
        "TREATS_WHEN_HELD_AS_LEADER, WHEN_HELD, KEEPS_LOCK",
        "IS_NEVER_ABSENT, LEADER, TRUE_STATUS",
        "LETS_A_HEALTH_CHECK_EXTEND, LEADER, SOMEBODY_WORKS",
        "NEVER_PROLONGS, LEADER, KEEPS_TERM",
        "COUNTS_NO_CRASH, LEADER, SOMEBODY_WORKS",
        "COUNTS_NO_CRASH, SHARDS, SOMEBODY_WORKS",
        "KEEPS_SHARDS_WITHOUT_A_WORKER, SHARDS, SOMEBODY_WORKS",
        "NEVER_FORGETS_A_WORKER, LEADER, KEEPS_LOCK",
        "FORGETS_EACH_WORKER, LEADER, SOMEBODY_WORKS",
        "PROTECTS_ONLY_THE_VALIDITY, LEADER, LONG_STEP",
        "PROTECTS_ONLY_THE_VALIDITY, WHEN_HELD, LONG_STEP",
        "PROTECTS_ONLY_THE_VALIDITY, SHARDS, LONG_STEP"
    })
    void plantedFaultIsFound(WorkersFault fault, LockKind kind, WorkerRule rule) {
        assertThat(LongStream.rangeClosed(1, 1_000)
                        .filter(seed -> brokenRule(kind, seed, fault).equals(Optional.of(rule)))
                        .findFirst())
                .as("a seed that breaks %s", rule)
                .isPresent();
    }

    private static Optional<WorkerRule> brokenRule(LockKind kind, long seed, WorkersFault fault) {
        try {
            new WorkerSimulation(kind, seed, fault).run();
            return Optional.empty();
        } catch (WorkerRule.RuleViolation ruleViolation) {
            return Optional.of(ruleViolation.rule);
        }
    }
}
