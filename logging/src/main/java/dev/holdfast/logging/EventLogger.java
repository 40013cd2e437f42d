package dev.holdfast.logging;

import java.time.Clock;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Marker;
import org.slf4j.event.KeyValuePair;
import org.slf4j.event.Level;
import org.slf4j.event.LoggingEvent;
import org.slf4j.helpers.LegacyAbstractLogger;
import org.slf4j.helpers.MessageFormatter;
import org.slf4j.spi.LoggingEventAware;
import org.slf4j.spi.MDCAdapter;

/** An SLF4J logger that writes every event at or above its minimum level. Thread-safe. */
final class EventLogger extends LegacyAbstractLogger implements LoggingEventAware {

    private final int minLevel;
    private final transient AsyncLogWriter asyncLogWriter;
    private final transient Clock clock;
    private final transient MDCAdapter mdc;

    EventLogger(String name, Level minLevel, AsyncLogWriter asyncLogWriter, Clock clock, MDCAdapter mdc) {
        this.name = name;
        this.minLevel = minLevel.toInt();
        this.asyncLogWriter = asyncLogWriter;
        this.clock = clock;
        this.mdc = mdc;
    }

    @Override
    public boolean isTraceEnabled() {
        return isLevelEnabled(Level.TRACE);
    }

    @Override
    public boolean isDebugEnabled() {
        return isLevelEnabled(Level.DEBUG);
    }

    @Override
    public boolean isInfoEnabled() {
        return isLevelEnabled(Level.INFO);
    }

    @Override
    public boolean isWarnEnabled() {
        return isLevelEnabled(Level.WARN);
    }

    @Override
    public boolean isErrorEnabled() {
        return isLevelEnabled(Level.ERROR);
    }

    private boolean isLevelEnabled(Level level) {
        return level.toInt() >= minLevel;
    }

    /** Handles events from SLF4J's fluent API, which are the only ones with key-value pairs. */
    @Override
    public void log(LoggingEvent event) {
        write(
                event.getLevel(),
                event.getMessage(),
                event.getArgumentArray(),
                event.getKeyValuePairs(),
                event.getThrowable());
    }

    @Override
    protected void handleNormalizedLoggingCall(
            Level level,
            @Nullable Marker marker,
            @Nullable String message,
            Object @Nullable [] arguments,
            @Nullable Throwable exception) {
        write(level, message, arguments, null, exception);
    }

    private void write(
            Level level,
            @Nullable String message,
            Object @Nullable [] arguments,
            @Nullable List<KeyValuePair> pairs,
            @Nullable Throwable exception) {
        String text = arguments == null ? message : MessageFormatter.basicArrayFormat(message, arguments);
        asyncLogWriter.write(
                new LogEvent(clock.instant(), level, name, String.valueOf(text), collectFields(pairs), exception));
    }

    private Map<String, @Nullable Object> collectFields(@Nullable List<KeyValuePair> pairs) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        if (pairs != null) {
            pairs.forEach(pair -> fields.put(pair.key, pair.value));
        }
        Map<String, String> contextFields = mdc.getCopyOfContextMap();
        if (contextFields != null) {
            contextFields.forEach(fields::putIfAbsent);
        }
        return fields;
    }

    @Override
    protected @Nullable String getFullyQualifiedCallerName() {
        return null;
    }
}
