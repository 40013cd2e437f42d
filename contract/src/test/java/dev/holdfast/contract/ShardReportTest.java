package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ShardReport.OwnedShard;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ShardReportTest {

    private final Random random = new Random(37);

    /** Operators of other versions read it. */
    @Test
    void annotationKeepsItsForm() {
        var report =
                new ShardReport(16, List.of(new OwnedShard(3, 1798013795033411L, Instant.ofEpochSecond(1798013795))));

        assertThat(report.annotation()).isEqualTo("16 3:1798013795033411:1798013795");
    }

    @Test
    void readsWhatItWrites() {
        for (int i = 0; i < 500; i++) {
            ShardReport report = any();

            assertThat(ShardReport.inAnnotation(report.annotation())).contains(report);
        }
    }

    /** Anyone who may edit a pod can write the annotation. */
    @Test
    void damagedTextGivesNothingOrShardsOfTheLock() {
        for (int i = 0; i < 5000; i++) {
            StringBuilder text = new StringBuilder(any().annotation());
            text.insert(random.nextInt(text.length() + 1), " :-9x\n".charAt(random.nextInt(6)));

            ShardReport.inAnnotation(text.toString())
                    .ifPresent(read -> assertThat(read.shards())
                            .allMatch(owned -> owned.shard() >= 0 && owned.shard() < read.of()));
        }
        assertThat(ShardReport.inAnnotation("16 16:1:1")).isEmpty();
        assertThat(ShardReport.inAnnotation("")).isEmpty();
    }

    private ShardReport any() {
        int of = random.nextInt(2, LockFile.MAX_SHARDS + 1);
        return new ShardReport(
                of,
                IntStream.range(0, of)
                        .filter(_ -> random.nextBoolean())
                        .mapToObj(shard -> new OwnedShard(
                                shard, random.nextLong(1L << 52), Instant.ofEpochSecond(random.nextLong(1L << 32))))
                        .toList());
    }
}
