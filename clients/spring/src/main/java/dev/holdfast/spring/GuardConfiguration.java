package dev.holdfast.spring;

import org.springframework.aop.config.AopConfigUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;

/**
 * Defines the beans that implement {@link Locked} and {@link LeaderOnly}. They are defined even if no sidecar is
 * configured. An application with an annotated method then fails at startup, instead of silently running that method
 * without its lock.
 */
@Configuration(proxyBeanMethods = false)
@Import(GuardConfiguration.Proxies.class)
class GuardConfiguration {

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static JoinedElections holdfastElections(ConfigurableListableBeanFactory beans) {
        return new JoinedElections(beans);
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static CurrentLease holdfastCurrentLease() {
        return new CurrentLease();
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static GuardedMethodRegistry holdfastGuards(
            ConfigurableListableBeanFactory beans, Environment environment, JoinedElections elections) {
        return new GuardedMethodRegistry(beans, environment, elections);
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static GuardAdvisor holdfastGuardAdvisor(
            ConfigurableListableBeanFactory beans,
            GuardedMethodRegistry guardedMethodRegistry,
            JoinedElections elections,
            FirstRunTracker firstRunTracker,
            CurrentLease current) {
        return new GuardAdvisor(beans, guardedMethodRegistry, elections, firstRunTracker, current);
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static FirstRunTracker holdfastSchedules(
            ConfigurableListableBeanFactory beans, GuardedMethodRegistry guardedMethodRegistry) {
        return new FirstRunTracker(beans, guardedMethodRegistry);
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static GuardWarnings holdfastGuardWarnings(
            ConfigurableListableBeanFactory beans,
            Environment environment,
            GuardedMethodRegistry guardedMethodRegistry) {
        return new GuardWarnings(beans, environment, guardedMethodRegistry);
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static CircularReferenceProxyPostProcessor holdfastCircularReferences(ConfigurableListableBeanFactory beans) {
        return new CircularReferenceProxyPostProcessor(beans);
    }

    /**
     * Creates the {@link LeaderStatus} bean, which joins the election of {@code holdfast.leader}. The bean is lazy,
     * because a client can run only one election per lock, and an application that does not inject the bean may run
     * that election itself.
     */
    @Bean
    @Lazy
    LeaderStatus holdfastLeaderStatus(JoinedElections elections, Environment environment) {
        return new LeaderStatus(
                elections, StarterProperties.read(environment, StarterProperties.LEADER_LOCK_NAME_PROPERTY));
    }

    /** Registers the auto-proxy creator, which Spring Boot does not do if {@code spring.aop.auto} is false. */
    static final class Proxies implements ImportBeanDefinitionRegistrar {

        @Override
        public void registerBeanDefinitions(AnnotationMetadata metadata, BeanDefinitionRegistry registry) {
            AopConfigUtils.registerAutoProxyCreatorIfNecessary(registry);
        }
    }
}
