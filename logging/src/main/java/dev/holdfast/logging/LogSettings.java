package dev.holdfast.logging;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.event.Level;

/**
 * The logging settings from the environment. {@code HOLDFAST_LOG_FORMAT} is json (default) or text.
 * {@code HOLDFAST_LOG_LEVEL} sets the level of all loggers (default INFO), and can override it for single loggers, as
 * in {@code INFO,io.javaoperatorsdk=DEBUG}.
 *
 * @param levelsByLoggerName the levels by logger name; the entry for the empty name is the default level
 * @param warnings one warning message for each invalid setting
 */
record LogSettings(boolean isTextFormat, Map<String, Level> levelsByLoggerName, List<String> warnings) {

    static LogSettings fromEnvironment(Map<String, String> environment) {
        List<String> warnings = new ArrayList<>(0);
        String format = environment.getOrDefault("HOLDFAST_LOG_FORMAT", "json").strip();
        if (!format.isEmpty() && !format.equalsIgnoreCase("json") && !format.equalsIgnoreCase("text")) {
            warnings.add("HOLDFAST_LOG_FORMAT is \"" + format + "\"; json is used; set json or text");
        }
        Map<String, Level> levelsByLoggerName = new TreeMap<>(Map.of("", Level.INFO));
        for (String part : environment.getOrDefault("HOLDFAST_LOG_LEVEL", "").split(",", 0)) {
            String setting = part.strip();
            int equals = setting.indexOf('=');
            Optional<Level> level = parseLevel(setting.substring(equals + 1).strip());
            if (level.isPresent()) {
                levelsByLoggerName.put(setting.substring(0, Math.max(0, equals)).strip(), level.get());
            } else if (!setting.isEmpty()) {
                warnings.add("HOLDFAST_LOG_LEVEL has \"" + setting
                        + "\", which is ignored; set TRACE, DEBUG, INFO, WARN or ERROR, or logger=LEVEL");
            }
        }
        return new LogSettings(format.equalsIgnoreCase("text"), levelsByLoggerName, List.copyOf(warnings));
    }

    private static Optional<Level> parseLevel(String name) {
        try {
            return Optional.of(Level.valueOf(name.toUpperCase(Locale.ROOT)));
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    /**
     * Returns the minimum level of a logger, from the longest prefix of its name that has a configured level. A prefix
     * must end at a dot, or be the whole name.
     */
    Level levelOf(String logger) {
        for (int end = logger.length(); end > 0; end = logger.lastIndexOf('.', end - 1)) {
            Level level = levelsByLoggerName.get(logger.substring(0, end));
            if (level != null) {
                return level;
            }
        }
        return levelsByLoggerName.getOrDefault("", Level.INFO);
    }
}
