package dev.holdfast.sidecar.http.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.holdfast.sidecar.mutex.BadRequestException;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WorkerHeadersTest {

    private static final String OF_IDS = "abcxyzABCXYZ0189_-";

    private final Random random = new Random(1);

    private String text(String alphabet, int length) {
        return random.ints(length, 0, alphabet.length())
                .mapToObj(at -> alphabet.substring(at, at + 1))
                .collect(Collectors.joining());
    }

    @Test
    void readsWhatAClientWrites() {
        for (int i = 0; i < 2_000; i++) {
            String id = text(OF_IDS, random.nextInt(1, 65));
            List<Long> tokens =
                    random.longs(random.nextInt(129), 1, 1L << 53).boxed().toList();
            String list =
                    tokens.stream().map(String::valueOf).collect(Collectors.joining(random.nextBoolean() ? "," : ", "));

            assertThat(WorkerHeaders.parse(id, list)).isEqualTo(new WorkerHeaders(id, Set.copyOf(tokens)));
        }
    }

    /** An id goes into the saved note, where a space would begin another field. */
    @Test
    void idWithAnyOtherCharacterIsRefused() {
        for (int i = 0; i < 2_000; i++) {
            String id = text(OF_IDS, random.nextInt(4)) + text(" =,.\n\0ä٣", 1) + text(OF_IDS, random.nextInt(4));

            assertThatExceptionOfType(BadRequestException.class)
                    .isThrownBy(() -> WorkerHeaders.parse(id, ""))
                    .withMessageStartingWith("Holdfast-Worker is invalid");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 65})
    void idOfAnotherLengthIsRefused(int length) {
        assertThatExceptionOfType(BadRequestException.class)
                .isThrownBy(() -> WorkerHeaders.parse("a".repeat(length), ""));
    }

    @ParameterizedTest
    @ValueSource(strings = {",", "1,", "1 2", "-1", "+1", "1.0", "1e3", "٣", "99999999999999999999"})
    void anythingButAListOfTokensIsRefused(String tokens) {
        assertThatExceptionOfType(BadRequestException.class)
                .isThrownBy(() -> WorkerHeaders.parse("a", tokens))
                .withMessageStartingWith("Holdfast-Tokens is invalid");
    }

    @Test
    void tooManyTokensAreRefused() {
        assertThatExceptionOfType(BadRequestException.class)
                .isThrownBy(() -> WorkerHeaders.parse("a", "1,".repeat(128) + "1"));
    }
}
