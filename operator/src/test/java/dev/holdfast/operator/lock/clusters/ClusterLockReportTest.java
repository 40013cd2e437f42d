package dev.holdfast.operator.lock.clusters;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ClusterLockReportTest {

    @Test
    void readsWhatItWritesAsOneWord() {
        Random random = new Random(36);
        Stream<ClusterLockReport> inside = Stream.<ClusterLockReport>generate(() -> new ClusterLockReport.OnSharedSet(
                        random.nextInt(100_000),
                        Optional.of(new ClusterLockReport.MoveRequest(
                                        random.nextLong(1L << 52), "eu-" + random.nextInt(99)))
                                .filter(_ -> random.nextBoolean())))
                .limit(500);

        Stream.concat(inside, Stream.of(new ClusterLockReport.NoLock(), new ClusterLockReport.OnOtherNodes()))
                .forEach(note -> {
                    assertThat(note.serialize()).doesNotContain(" ", "=");
                    assertThat(ClusterLockReport.parse(note.serialize())).isEqualTo(note);
                });
    }

    @Test
    void anyOtherTextSaysNothing() {
        assertThat(Stream.of("later", "-1", "2,dub", "2,7,", "2,7,a b", "99999999999")
                        .map(ClusterLockReport::parse))
                .containsOnly(new ClusterLockReport.NoLock());
    }
}
