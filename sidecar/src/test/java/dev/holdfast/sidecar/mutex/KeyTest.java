package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyTest {
    /** The hashes are those of sha256sum. */
    @ParameterizedTest
    @CsvSource({
        "x, 257, 15eb95a462ee20bd91a415ae2d4aed341288186ddaa2b37908f7d592f0c3f85f",
        "ä, 43, 46450eeeb71a2f13a453f6516a1704d70884c187656da1d8698ea79c375be298",
        "%, 86, f349e24bf78f3aa3239d30c8b4b70d2e94fecdbadc2e30c8b424c71115cfab00"
    })
    void longKeyIsHashedAsTheJavaClientDoes(String letter, int times, String hash) {
        assertThat(new Key(letter.repeat(times - 1)).text()).isEqualTo(letter.repeat(times - 1));
        assertThat(new Key(letter.repeat(times))).isEqualTo(new Key("sha256:" + hash));
    }
}
