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
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.helpers.BasicMDCAdapter;

/** The lines that calls to a logger produce. */
class LoggersTest {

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
        return new ObjectMapper().readValue(lines().getFirst(), new TypeReference<>() {});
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
}
