package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;

/** The starter's properties. */
final class StarterProperties {

    static final String URL = "holdfast.url";
    static final String LEADER = "holdfast.leader";
    static final String LOCK = "holdfast.lock";
    static final String SHEDLOCK = "holdfast.shedlock";
    static final String SHEDLOCK_MIGRATION = "holdfast.shedlock-migration";

    private StarterProperties() {}

    /** Leaves out environment variables, because the pod has others with that prefix. */
    static List<String> unknown(Environment environment) {
        if (!(environment instanceof ConfigurableEnvironment configurable)) {
            return List.of();
        }
        return configurable.getPropertySources().stream()
                .flatMap(source -> source instanceof EnumerablePropertySource<?> listed
                        ? Stream.of(listed.getPropertyNames())
                        : Stream.empty())
                .filter(name -> name.startsWith("holdfast.")
                        && !List.of(URL, LEADER, LOCK, SHEDLOCK, SHEDLOCK_MIGRATION)
                                .contains(name))
                .distinct()
                .toList();
    }

    /** Returns whether the properties take effect. An application's own client of a sidecar is not enough for that. */
    static boolean isOn(Environment environment, @Nullable Holdfast holdfast) {
        return read(environment, URL).isPresent()
                || (holdfast != null && holdfast.isInMemory() && !isSwitchedOff(environment));
    }

    static boolean isSwitchedOff(Environment environment) {
        return environment.getProperty(URL, "").strip().equalsIgnoreCase("false");
    }

    /** Returns empty if the property is absent or blank, or if it is {@code false}, which switches its beans off. */
    static Optional<String> read(Environment environment, String property) {
        return Optional.ofNullable(environment.getProperty(property))
                .map(String::strip)
                .filter(value -> !value.isEmpty() && !value.equalsIgnoreCase("false"));
    }
}
