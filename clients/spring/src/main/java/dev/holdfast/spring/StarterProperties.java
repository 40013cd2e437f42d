package dev.holdfast.spring;

import java.util.Optional;
import org.springframework.core.env.Environment;

/** The starter's properties. */
final class StarterProperties {

    static final String URL = "holdfast.url";
    static final String LEADER = "holdfast.leader";
    static final String LOCK = "holdfast.lock";

    private StarterProperties() {}

    /** Returns empty if the property is absent or blank, or if it is {@code false}, which switches its beans off. */
    static Optional<String> read(Environment environment, String property) {
        return Optional.ofNullable(environment.getProperty(property))
                .map(String::strip)
                .filter(value -> !value.isEmpty() && !value.equalsIgnoreCase("false"));
    }
}
