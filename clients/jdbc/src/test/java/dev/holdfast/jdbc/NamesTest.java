package dev.holdfast.jdbc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The names of tables and of rows. */
class NamesTest {

    @ParameterizedTest
    @ValueSource(strings = {"", " ", "a.", ".a", "a b", "tenant-a.fence", "a;b", "\"a", "\"\"", "a--", "a.b.c.d"})
    void refusesWhatIsNoTable(String name) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> FenceTable.parse(name))
                .withMessageContaining("such as public.fence");
    }

    @Test
    void findsThePartsOfAnyTable() {
        Random random = new Random(32);
        List<String> plain = List.of("fence", "Public", "_a$1", "zäune");
        List<String> odd = List.of("tenant-a", "a.b", "a b", "1;");
        for (int round = 0; round < 200; round++) {
            List<String> parts = new ArrayList<>();
            List<String> written = new ArrayList<>();
            for (int part = random.nextInt(3); part >= 0; part--) {
                String quote = List.of("", "\"", "`").get(random.nextInt(3));
                parts.add((quote.isEmpty() ? plain : odd).get(random.nextInt(4)));
                written.add(quote + parts.getLast() + quote);
            }

            assertThat(FenceTable.parse(" " + String.join(".", written) + "\r\n")
                            .nameParts())
                    .isEqualTo(parts);
        }
    }

    /** Versions that disagreed would not see each other's tokens. */
    @Test
    void rowOfALongNameNeverChanges() {
        assertThat(row("k".repeat(255))).isEqualTo("k".repeat(255));
        assertThat(row("k".repeat(256)))
                .isEqualTo("k".repeat(190) + "#ce16fe78208a4e93f7158e62393680e025b2ad584f4e875ce903a654bb74cf93");
    }

    @Test
    void rowEndsBetweenCharacters() {
        for (int shift = 0; shift < 4; shift++) {
            String name = "k".repeat(shift) + "🔒".repeat(99);

            assertThat(row(name).getBytes(UTF_8)).hasSizeBetween(252, 255);
            assertThat(name).startsWith(row(name).split("#")[0]);
        }
    }

    private static String row(String lock) {
        return new Fence(lock, 1, FenceTable.DEFAULT).rowKey(255);
    }
}
