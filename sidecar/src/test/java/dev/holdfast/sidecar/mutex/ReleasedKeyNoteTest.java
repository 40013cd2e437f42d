package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.store.ReleasedLeases;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A key is resumed only if today's sidecar understands the note that a released one has saved with it. */
class ReleasedKeyNoteTest {

    @Test
    void noteOfFormat2OpensWhole() throws IOException {
        assertThat(KeyResumeState.parse(new ReleasedLeases("538a5c76").note("orders/order-7")))
                .isEqualTo(new KeyResumeState(
                        "IPOc4mDaIOBUUgxThwQzSA",
                        new AcquireOptions(Duration.ofMinutes(10), Duration.ZERO, false),
                        new Caller(Caller.Kind.REQUEST, "028637aeb9dad9123b311ae4a7b5f39c"),
                        Instant.ofEpochMilli(1_798_421_498_327L),
                        Duration.ofMinutes(10),
                        new Tick(9_481_306_893_213L, 9_481_306_893_593L, 9_481_167_552_096L),
                        true,
                        Optional.empty(),
                        Optional.empty()));
    }

    @Test
    void noteOfSeveralKeysOfFormat3OpensWhole() throws IOException {
        assertThat(KeyResumeState.parse(new ReleasedLeases("fe749976").note("orders/order-11")))
                .isEqualTo(new KeyResumeState(
                        "s020Nd8-xmuCQA2JsS2QOQ",
                        new AcquireOptions(Duration.ofMinutes(10), Duration.ZERO, false),
                        Caller.IDENTIFIED_BY_LEASE_ID_ONLY,
                        Instant.ofEpochMilli(1_798_665_481_383L),
                        Duration.ofMinutes(10),
                        new Tick(1_830_292_967_714L, 1_830_292_967_849L, 1_830_128_213_087L),
                        true,
                        Optional.empty(),
                        Optional.of(new KeyResumeState.GroupRef("pBNdLI07ZmHTy_QtUgv0gg", 2))));
    }

    @Test
    void noteOfSeveralKeysOfFormat4OpensWhole() throws IOException {
        assertThat(KeyResumeState.parse(new ReleasedLeases("eaf571bc").note("orders/order-11")))
                .isEqualTo(new KeyResumeState(
                        "f-wF91jXV0YXTJR5Wn3rLw",
                        new AcquireOptions(Duration.ofMinutes(10), Duration.ZERO, false),
                        Caller.IDENTIFIED_BY_LEASE_ID_ONLY,
                        Instant.ofEpochMilli(1_798_797_492_062L),
                        Duration.ofMinutes(10),
                        new Tick(1_193_753_413_689L, 1_193_753_413_840L, 1_193_595_431_326L),
                        true,
                        Optional.empty(),
                        Optional.of(new KeyResumeState.GroupRef("echLpj8UOvlBllagNOr1SQ", 2))));
    }
}
