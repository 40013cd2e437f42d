package dev.holdfast.spring;

import org.springframework.boot.autoconfigure.condition.ConditionOutcome;
import org.springframework.boot.autoconfigure.condition.SpringBootCondition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * A condition that matches if the health indicator is enabled. It reimplements
 * {@code ConditionalOnEnabledHealthIndicator}, which is in different modules in Spring Boot 3 and 4.
 */
final class HealthIsEnabled extends SpringBootCondition {

    private static final String HOLDFAST_INDICATOR_ENABLED_PROPERTY = "management.health.holdfast.enabled";
    private static final String DEFAULTS_ENABLED_PROPERTY = "management.health.defaults.enabled";

    @Override
    public ConditionOutcome getMatchOutcome(ConditionContext context, AnnotatedTypeMetadata metadata) {
        Environment environment = context.getEnvironment();
        String property = environment.containsProperty(HOLDFAST_INDICATOR_ENABLED_PROPERTY)
                ? HOLDFAST_INDICATOR_ENABLED_PROPERTY
                : DEFAULTS_ENABLED_PROPERTY;
        boolean isEnabled = !Boolean.FALSE.equals(environment.getProperty(property, Boolean.class));
        return new ConditionOutcome(isEnabled, property + " counts as " + isEnabled);
    }
}
