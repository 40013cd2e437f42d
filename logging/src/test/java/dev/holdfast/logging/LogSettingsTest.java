package dev.holdfast.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.slf4j.event.Level;

class LogSettingsTest {

    @Test
    void defaultIsJsonFromLevelInfo() {
        LogSettings settings = LogSettings.fromEnvironment(Map.of());

        assertThat(settings.isTextFormat()).isFalse();
        assertThat(settings.levelOf("any")).isEqualTo(Level.INFO);
        assertThat(settings.warnings()).isEmpty();
    }

    @Test
    void longestLoggerNameDecides() {
        LogSettings settings = LogSettings.fromEnvironment(
                Map.of("HOLDFAST_LOG_LEVEL", "warn, io.netty=ERROR, io.netty.handler=Debug"));

        assertThat(settings.levelOf("election")).isEqualTo(Level.WARN);
        assertThat(settings.levelOf("io.netty")).isEqualTo(Level.ERROR);
        assertThat(settings.levelOf("io.netty.channel.Channel")).isEqualTo(Level.ERROR);
        assertThat(settings.levelOf("io.netty.handler.ssl.Ssl")).isEqualTo(Level.DEBUG);
        assertThat(settings.levelOf("io.nettys")).isEqualTo(Level.WARN);
    }

    @Test
    void invalidSettingIsReportedAndTheOthersApply() {
        LogSettings settings = LogSettings.fromEnvironment(
                Map.of("HOLDFAST_LOG_FORMAT", "xml", "HOLDFAST_LOG_LEVEL", "LOUD,http=DEBUG"));

        assertThat(settings.isTextFormat()).isFalse();
        assertThat(settings.levelOf("election")).isEqualTo(Level.INFO);
        assertThat(settings.levelOf("http")).isEqualTo(Level.DEBUG);
        assertThat(settings.warnings())
                .hasSize(2)
                .anySatisfy(mistake -> assertThat(mistake).contains("\"xml\"", "json or text"))
                .anySatisfy(mistake -> assertThat(mistake).contains("\"LOUD\"", "TRACE"));
    }
}
