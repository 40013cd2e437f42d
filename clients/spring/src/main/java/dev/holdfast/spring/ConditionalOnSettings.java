package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionOutcome;
import org.springframework.boot.autoconfigure.condition.SpringBootCondition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.ConfigurationCondition;
import org.springframework.context.aot.AbstractAotProcessor;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * A condition that matches if all the given properties are set. The property {@code holdfast.url} may be missing if
 * there is a {@code Holdfast} or {@code InMemoryLocks} bean, because in-memory locks need no sidecar.
 *
 * <p>It always matches in a Spring AOT build, which fixes the set of beans before the pod's properties are known. So a
 * bean with this condition must check the properties again, and be null without them.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@Conditional(ConditionalOnSettings.Check.class)
@interface ConditionalOnSettings {

    String[] value();

    /** The Spring condition that evaluates this annotation. */
    final class Check extends SpringBootCondition implements ConfigurationCondition {

        /**
         * Makes optional libraries on the class path readable to this module. It is done here, because Spring creates a
         * condition before it loads the classes of the conditional beans.
         */
        Check() {
            OptionalLibrary.addReadsToUnnamedModule();
        }

        @Override
        public ConfigurationPhase getConfigurationPhase() {
            return ConfigurationPhase.REGISTER_BEAN;
        }

        @Override
        public ConditionOutcome getMatchOutcome(ConditionContext context, AnnotatedTypeMetadata metadata) {
            if (Boolean.getBoolean(AbstractAotProcessor.AOT_PROCESSING)) {
                return ConditionOutcome.match("with Spring AOT, the properties are read at the start");
            }
            for (String property :
                    metadata.getAnnotations().get(ConditionalOnSettings.class).getStringArray("value")) {
                if (StarterProperties.read(context.getEnvironment(), property).isPresent()) {
                    continue;
                }
                if (!property.equals(StarterProperties.SIDECAR_URL_PROPERTY)) {
                    return ConditionOutcome.noMatch(property + " is not set");
                }
                if (!hasClientOrInMemoryLocksBean(context)) {
                    return ConditionOutcome.noMatch("neither HOLDFAST_URL nor holdfast.url is set");
                }
            }
            return ConditionOutcome.match("the properties are set");
        }

        private static boolean hasClientOrInMemoryLocksBean(ConditionContext context) {
            ListableBeanFactory beans = Objects.requireNonNull(context.getBeanFactory());
            return !StarterProperties.isExplicitlyDisabled(context.getEnvironment())
                    && Stream.of(Holdfast.class, InMemoryLocks.class)
                            .anyMatch(type -> beans.getBeanNamesForType(type, true, false).length > 0);
        }
    }
}
