package dev.holdfast.logging;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.time.Clock;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.ILoggerFactory;
import org.slf4j.IMarkerFactory;
import org.slf4j.Logger;
import org.slf4j.helpers.BasicMDCAdapter;
import org.slf4j.helpers.BasicMarkerFactory;
import org.slf4j.spi.MDCAdapter;
import org.slf4j.spi.SLF4JServiceProvider;

/**
 * The SLF4J provider. {@link LogSettings} describes its settings {@code HOLDFAST_LOG_FORMAT} and
 * {@code HOLDFAST_LOG_LEVEL}. Thread-safe.
 */
public final class LogProvider implements SLF4JServiceProvider {

    private final IMarkerFactory markerFactory = new BasicMarkerFactory();
    private final MDCAdapter mdc = new BasicMDCAdapter();
    private @Nullable ILoggerFactory loggerFactory;

    /** Creates the provider. SLF4J calls this constructor through {@link java.util.ServiceLoader}. */
    public LogProvider() {}

    @Override
    public void initialize() {
        LogSettings settings = LogSettings.fromEnvironment(System.getenv());
        AsyncLogWriter asyncLogWriter = new AsyncLogWriter(
                settings.isTextFormat() ? LogEvent::toText : LogEvent::toJson,
                new FileOutputStream(FileDescriptor.err));
        ILoggerFactory factory = createLoggerFactory(settings, asyncLogWriter, Clock.systemUTC(), mdc);
        settings.warnings().forEach(mistake -> factory.getLogger("logging").warn(mistake));
        loggerFactory = factory;
    }

    /** Returns a factory that creates and caches one logger per name. */
    static ILoggerFactory createLoggerFactory(
            LogSettings settings, AsyncLogWriter asyncLogWriter, Clock clock, MDCAdapter mdc) {
        Map<String, Logger> loggers = new ConcurrentHashMap<>();
        return name -> loggers.computeIfAbsent(
                name, _ -> new EventLogger(name, settings.levelOf(name), asyncLogWriter, clock, mdc));
    }

    @Override
    public ILoggerFactory getLoggerFactory() {
        if (loggerFactory == null) {
            throw new IllegalStateException("not initialized");
        }
        return loggerFactory;
    }

    @Override
    public IMarkerFactory getMarkerFactory() {
        return markerFactory;
    }

    @Override
    public MDCAdapter getMDCAdapter() {
        return mdc;
    }

    @Override
    public String getRequestedApiVersion() {
        return "2.0.99";
    }
}
