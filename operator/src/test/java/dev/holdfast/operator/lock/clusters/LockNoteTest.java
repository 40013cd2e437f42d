package dev.holdfast.operator.lock.clusters;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LockNoteTest {

    @Test
    void readsWhatItWritesAsOneWord() {
        Random random = new Random(36);
        Stream<LockNote> inside = Stream.<LockNote>generate(() -> new LockNote.Inside(
                        random.nextInt(100_000),
                        Optional.of(new LockNote.MoveTo(random.nextLong(1L << 52), "eu-" + random.nextInt(99)))
                                .filter(_ -> random.nextBoolean())))
                .limit(500);

        Stream.concat(inside, Stream.of(new LockNote.None(), new LockNote.Outside()))
                .forEach(note -> {
                    assertThat(note.text()).doesNotContain(" ", "=");
                    assertThat(LockNote.parse(note.text())).isEqualTo(note);
                });
    }

    @Test
    void anyOtherTextSaysNothing() {
        assertThat(Stream.of("later", "-1", "2,dub", "2,7,", "2,7,a b", "99999999999")
                        .map(LockNote::parse))
                .containsOnly(new LockNote.None());
    }
}
