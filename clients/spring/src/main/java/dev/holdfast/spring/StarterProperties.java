package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;

/** The names of the starter's configuration properties, and the rules for reading them. */
final class StarterProperties {

    static final String SIDECAR_URL_PROPERTY = "holdfast.url";
    static final String LEADER_LOCK_NAME_PROPERTY = "holdfast.leader";
    static final String MUTEX_LOCK_NAME_PROPERTY = "holdfast.lock";
    static final String SHEDLOCK_LOCK_NAME_PROPERTY = "holdfast.shedlock";
    static final String SHEDLOCK_MIGRATION_PROPERTY = "holdfast.shedlock-migration";

    private StarterProperties() {}

    /**
     * Returns the {@code holdfast.*} properties that the starter does not recognize. Environment variables are ignored,
     * because the pod has unrelated ones with the prefix {@code HOLDFAST_}.
     */
    static List<String> findUnknownProperties(Environment environment) {
        if (!(environment instanceof ConfigurableEnvironment configurable)) {
            return List.of();
        }
        return configurable.getPropertySources().stream()
                .flatMap(source -> source instanceof EnumerablePropertySource<?> listed
                        ? Stream.of(listed.getPropertyNames())
                        : Stream.empty())
                .filter(name -> name.startsWith("holdfast.")
                        && !List.of(
                                        SIDECAR_URL_PROPERTY,
                                        LEADER_LOCK_NAME_PROPERTY,
                                        MUTEX_LOCK_NAME_PROPERTY,
                                        SHEDLOCK_LOCK_NAME_PROPERTY,
                                        SHEDLOCK_MIGRATION_PROPERTY)
                                .contains(name))
                .distinct()
                .toList();
    }

    /**
     * Whether the starter's properties take effect. They do if {@code holdfast.url} is set, and never if it is
     * {@code false}. Without that property, they take effect only for an in-memory client, and not for a
     * {@code Holdfast} bean that the application has connected to a sidecar itself.
     */
    static boolean isStarterEnabled(Environment environment, @Nullable Holdfast holdfast) {
        return read(environment, SIDECAR_URL_PROPERTY).isPresent()
                || (holdfast != null && holdfast.isInMemory() && !isExplicitlyDisabled(environment));
    }

    static boolean isExplicitlyDisabled(Environment environment) {
        return environment.getProperty(SIDECAR_URL_PROPERTY, "").strip().equalsIgnoreCase("false");
    }

    /** Returns a property's value, or empty if it is absent, blank or {@code false}, which disables its beans. */
    static Optional<String> read(Environment environment, String property) {
        return Optional.ofNullable(environment.getProperty(property))
                .map(String::strip)
                .filter(value -> !value.isEmpty() && !value.equalsIgnoreCase("false"));
    }
}
