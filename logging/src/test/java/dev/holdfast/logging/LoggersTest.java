package dev.holdfast.logging;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.event.Level;
import org.slf4j.helpers.BasicMDCAdapter;

/** The lines that calls to a logger produce. */
class LoggersTest {

    private static final ObjectMapper MAPPER = new ObjectMapper();

    private final ByteArrayOutputStream written = new ByteArrayOutputStream();
    private final BasicMDCAdapter context = new BasicMDCAdapter();

    private Logger logger(Function<LogEvent, String> format, String levels) {
        Clock clock = Clock.fixed(Instant.parse("2026-11-24T01:02:03Z"), ZoneOffset.UTC);
        LogSettings settings = LogSettings.fromEnvironment(Map.of("HOLDFAST_LOG_LEVEL", levels));
        return LogProvider.createLoggerFactory(
                        settings, new AsyncLogWriter(format, written, Duration.ofMinutes(1)), clock, context)
                .getLogger("election");
    }

    private Logger json() {
        return logger(LogEvent::toJson, "");
    }

    private List<String> lines() {
        return written.toString(StandardCharsets.UTF_8).lines().toList();
    }

    private Map<String, Object> onlyLine() throws IOException {
        assertThat(lines()).hasSize(1);
        return MAPPER.readValue(lines().getFirst(), new TypeReference<>() {});
    }

    @Test
    void lineHasTimeLevelLoggerAndMessage() throws IOException {
        json().info("leading");

        assertThat(onlyLine())
                .isEqualTo(Map.of(
                        "time", "2026-11-24T01:02:03.000Z",
                        "level", "INFO",
                        "logger", "election",
                        "message", "leading"));
    }

    @Test
    void valuesKeepTheirTypes() throws IOException {
        json().atWarn()
                .addKeyValue("token", 1_795_464_352_729_068L)
                .addKeyValue("votes", 2)
                .addKeyValue("share", 0.5)
                .addKeyValue("infinite", Double.NaN)
                .addKeyValue("held", true)
                .addKeyValue("lease", Duration.ofSeconds(3))
                .addKeyValue("faults", List.of("a:1: gone", 7))
                .addKeyValue("nothing", (Object) null)
                .log("no quorum");

        Map<String, Object> line = onlyLine();
        assertThat(line.get("token")).isEqualTo(1_795_464_352_729_068L);
        assertThat(line.get("votes")).isEqualTo(2);
        assertThat(line.get("share")).isEqualTo(0.5);
        assertThat(line.get("infinite")).isEqualTo("NaN");
        assertThat(line.get("held")).isEqualTo(true);
        assertThat(line.get("lease")).isEqualTo("PT3S");
        assertThat(line.get("faults")).isEqualTo(List.of("a:1: gone", 7));
        assertThat(line.containsKey("nothing")).isTrue();
        assertThat(line.get("nothing")).isNull();
    }

    @Test
    void eventWithSpecialCharactersIsOneLine() throws IOException {
        String text = "two\nlines, a \"quote\", a \\, a tab\t, a bell\u0007, ü, 鎖 and \uD83D\uDD12";
        json().atInfo().addKeyValue("key\n", text).log(text);

        assertThat(onlyLine().get("message")).isEqualTo(text);
        assertThat(onlyLine().get("key\n")).isEqualTo(text);
    }

    @Test
    void noKeyOccursTwice() throws IOException {
        json().atInfo()
                .addKeyValue("level", "high")
                .addKeyValue("lock", "a")
                .addKeyValue("lock", "b")
                .log("x");

        assertThat(onlyLine().get("level")).isEqualTo("INFO");
        assertThat(onlyLine().get("level_")).isEqualTo("high");
        assertThat(onlyLine().get("lock")).isEqualTo("b");
        assertThat(lines().getFirst().split("\"lock\":", -1)).hasSize(2);
    }

    @Test
    void exceptionIsOneStringWithItsStackAndCauses() throws IOException {
        json().error("failed", new IllegalStateException("outer", new IllegalArgumentException("inner")));

        assertThat((String) onlyLine().get("exception"))
                .startsWith("java.lang.IllegalStateException: outer\n\tat ")
                .contains("Caused by: java.lang.IllegalArgumentException: inner\n");
    }

    @Test
    void lineHasTheArgumentsAndTheContextOfTheThread() throws IOException {
        context.put("resource.name", "payments");
        json().info("{} of {} nodes, {}", 2, 3, "{}");
        context.clear();

        assertThat(onlyLine().get("message")).isEqualTo("2 of 3 nodes, {}");
        assertThat(onlyLine().get("resource.name")).isEqualTo("payments");
    }

    @Test
    void eventsBelowTheLevelAreNotWritten() throws IOException {
        Logger logger = logger(LogEvent::toJson, "ERROR,election=WARN");
        logger.info("no");
        logger.atInfo().log("no");
        logger.atDebug().setCause(new IllegalStateException()).log("no");
        logger.warn("yes");

        assertThat(logger.isInfoEnabled()).isFalse();
        assertThat(logger.isWarnEnabled()).isTrue();
        assertThat(onlyLine().get("message")).isEqualTo("yes");
    }

    @Test
    void textFormatIsReadable() throws IOException {
        logger(LogEvent::toText, "")
                .atInfo()
                .addKeyValue("lock", "payments")
                .addKeyValue("votes", 2)
                .log("leading");

        assertThat(lines()).containsExactly("2026-11-24T01:02:03.000Z INFO election: leading lock=payments votes=2");
    }

    @Test
    void textFormatShowsLineBreaksAndInvisibleCharacters() {
        String key = "K\u00e4fer\nERROR \u001b[31m\u200b\u202e\u00a0\u2028";
        String shown = "K\u00e4fer\\nERROR \\u001b[31m\\u200b\\u202e\\u00a0\\u2028";

        logger(LogEvent::toText, "")
                .atWarn()
                .addKeyValue("key", key)
                .addKeyValue("other", "a lock=b")
                .addKeyValue("empty", "")
                .log("lost {}", key);

        assertThat(lines())
                .containsExactly(
                        "2026-11-24T01:02:03.000Z WARN election: lost %s key=\"%s\" other=\"a lock=b\" empty=\"\""
                                .formatted(shown, shown));
    }

    @Test
    void messageOfAnExceptionCannotAddLinesToItsStackTrace() {
        var failure = new IllegalStateException("a\nERROR b", new IOException("c\n\tat d"));
        failure.addSuppressed(new IOException("e\r\u001b"));

        logger(LogEvent::toText, "").error("failed", failure);

        assertThat(lines())
                .filteredOn(line -> !line.matches("\t+(at \\S+\\(.*\\)|\\.\\.\\. \\d+ more)"))
                .containsExactly(
                        "2026-11-24T01:02:03.000Z ERROR election: failed",
                        "java.lang.IllegalStateException: a\\nERROR b",
                        "\tSuppressed: java.io.IOException: e\\u000d\\u001b",
                        "Caused by: java.io.IOException: c\\n\\tat d");
    }

    @Test
    void anyValueIsVisibleAndCanBeReadBackInBothFormats() throws IOException {
        var random = new Random(1);
        for (int i = 0; i < 2000; i++) {
            var builder = new StringBuilder();
            random.ints(random.nextInt(6), 0, new int[] {0x80, 0x2100, 0x110000}[i % 3])
                    .forEach(builder::appendCodePoint);
            String key = builder.toString();
            var event = new LogEvent(Instant.EPOCH, Level.INFO, "keys", "held", Map.of("key", key), null);

            assertThat(event.toText() + event.toJson()).doesNotContainPattern("[\\p{C}\\p{Z}&&[^ ]]");
            assertThat(MAPPER.readTree(event.toJson()).path("key").asText()).isEqualTo(key);
            String value = event.toText().split(" key=", 2)[1];
            assertThat(value.startsWith("\"") ? MAPPER.readValue(value, String.class) : value)
                    .isEqualTo(key);
        }
    }
}
