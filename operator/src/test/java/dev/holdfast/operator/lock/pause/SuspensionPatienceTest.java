package dev.holdfast.operator.lock.pause;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ShardReport;
import dev.holdfast.operator.lock.ShardedPods;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SuspensionPatienceTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            lockDelay: 0s                            | 'ready for 32 shards; ' | 50
            shardHandOverTimeout: 2m                 | 'ready for 32 shards; ' | 140
            shardHandOverTimeout: 2m                 | ''                      | 20
            shardHandOverTimeout: 2m, suspend: true  | 'ready for 32 shards; ' | 20
            """)
    void onlyAPauseForAnotherNumberOfShardsWaitsForTheRoundsOfPodsThatTakePart(
            String fields, String message, int seconds) {
        Pod owner = ShardedPods.owning(
                ShardedPods.running("a", ShardedPods.AFTER_LOCK_CREATION, "orders=16"), new ShardReport(16, List.of()));
        owner.getStatus().getConditions().getFirst().setMessage(message + "holds 8 of 16 shards of orders");

        assertThat(PauseController.timeoutBeforeBlockingRenewal(
                        ShardedPods.lock("{mode: Shards, shards: 32, " + fields + "}"), Optional.of(owner)))
                .hasSeconds(seconds);
    }
}
