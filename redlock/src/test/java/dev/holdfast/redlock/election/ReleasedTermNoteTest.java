package dev.holdfast.redlock.election;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.ReleasedLeases;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A term is resumed only if today's sidecar understands the note that a released one has saved with it, and the reverse. */
class ReleasedTermNoteTest {

    @ParameterizedTest
    @CsvSource({
        "538a5c76, reports, 2026-12-28T01:31:09.048421Z, 0",
        "fe749976, reports, 2026-12-30T21:17:01.154970Z, 0",
        "fe749976, parts#1, 2026-12-30T21:17:03.471190Z, 4"
    })
    void noteOpensAndIsWrittenAgainAsItWas(String version, String lock, Instant since, int shards) throws IOException {
        String text = new ReleasedLeases(version).note(lock);

        Term.Note note = Term.Note.parse(text).orElseThrow();

        assertThat(note.since()).isEqualTo(since);
        assertThat(note.shards()).isEqualTo(shards);
        assertThat(note.toText()).isEqualTo(text);
    }
}
