package dev.holdfast.sidecar.config;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PodLabelsTest {

    private final Random random = new Random(37);

    @Test
    void readsWhatAKubeletWrites() {
        for (int i = 0; i < 500; i++) {
            Map<String, String> labels = new HashMap<>();
            for (int left = random.nextInt(6); left > 0; left--) {
                labels.put("k" + text("az09./-_"), text("azAZ09.-_ =$\"\\"));
            }
            String file = labels.entrySet().stream()
                    .map(label -> label.getKey() + "=\""
                            + label.getValue().replace("\\", "\\\\").replace("\"", "\\\"") + '"')
                    .collect(joining("\n", "", random.nextBoolean() ? "\n" : ""));

            assertThat(PodLabels.parse(file)).as(file).isEqualTo(labels);
        }
    }

    private String text(String alphabet) {
        return random.ints(random.nextInt(12), 0, alphabet.length())
                .mapToObj(at -> alphabet.substring(at, at + 1))
                .collect(joining());
    }

    @Test
    void anotherFormatIsRefusedWithTheRightOne() {
        for (String line :
                List.of("zone=a", "zone: a", "=\"a\"", "zone=\"a", "zone=\"a\\\"", "zone=\"a\" size=\"b\"")) {
            assertThatThrownBy(() -> PodLabels.parse(line))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining(line)
                    .hasMessageContaining("key=\"value\"");
        }
    }
}
