package dev.holdfast.redlock.internal.election;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.store.ReleasedLeases;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A term is resumed only if today's sidecar understands the note that a released one has saved with it, and the reverse. */
class ReleasedTermNoteTest {

    @ParameterizedTest
    @CsvSource({
        "538a5c76, reports, 2026-12-28T01:31:09.048421Z, 0, ''",
        "fe749976, reports, 2026-12-30T21:17:01.154970Z, 0, ''",
        "fe749976, parts#1, 2026-12-30T21:17:03.471190Z, 4, ''",
        "eaf571bc, reports, 2027-01-01T09:57:02.251306Z, 0, reports-1",
        "eaf571bc, workers, 2027-01-01T09:57:02.319989Z, 0, workers-1",
        "eaf571bc, parts#1, 2027-01-01T09:57:05.455661Z, 4, parts-1",
        "bfff8980, payments, 2027-01-03T03:10:56.108616Z, 0, first",
        "bfff8980, reports, 2027-01-03T03:10:56.115621Z, 0, reports-1"
    })
    void noteOpensAndIsWrittenAgainAsItWas(String version, String lock, Instant since, int shards, String worker)
            throws IOException {
        String text = new ReleasedLeases(version).note(lock);

        Term.SavedTerm savedTerm = Term.SavedTerm.parse(text).orElseThrow();

        assertThat(savedTerm.startedAt()).isEqualTo(since);
        assertThat(savedTerm.shardCount()).isEqualTo(shards);
        assertThat(savedTerm.workerId()).isEqualTo(worker);
        assertThat(savedTerm.toText()).isEqualTo(text);
    }

    /** The time limits how long the hand-over waits for a worker that is still stopping. */
    @Test
    void noteOfAHandOverSaysWhenItBegan() throws IOException {
        Term.SavedTerm savedTerm = Term.SavedTerm.parse(new ReleasedLeases("eaf571bc").note("workers"))
                .orElseThrow();

        assertThat(savedTerm.requestedEndReason()).map(Enum::name).hasValue("RESIGNED");
        assertThat(savedTerm.successor()).isEmpty();
        assertThat(savedTerm.handOverStartedAt())
                .hasValue(new Tick(1_197_972_315_758L, 1_197_972_316_100L, 1_197_814_333_661L));
    }

    @Test
    void noteSaysWhenItsWorkerLastPolledWithAndWithoutAHandOver() throws IOException {
        ReleasedLeases leases = new ReleasedLeases("bfff8980");
        Term.SavedTerm held = Term.SavedTerm.parse(leases.note("payments")).orElseThrow();
        Term.SavedTerm leaving = Term.SavedTerm.parse(leases.note("reports")).orElseThrow();

        assertThat(held.handOverStartedAt()).isEmpty();
        assertThat(held.workerReservedAt()).hasValue(new Tick(771_641_329_241L, 771_641_329_711L, 771_342_096_924L));
        assertThat(leaving.handOverStartedAt())
                .hasValue(new Tick(772_962_087_853L, 772_962_088_175L, 772_662_855_119L));
        assertThat(leaving.workerReservedAt()).hasValue(new Tick(772_942_857_981L, 772_942_858_027L, 772_643_625_094L));
    }
}
