package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.aop.framework.Advised;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Finds the methods with {@link Locked} or {@link LeaderOnly}, and stops the start if one would run unguarded. Thread-safe. */
final class Guards implements BeanPostProcessor, PriorityOrdered, SmartInitializingSingleton {

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;
    private final JoinedElections elections;
    private final Map<Method, Guard> ofMethods = new ConcurrentHashMap<>();
    private final Map<Class<?>, List<Guard>> ofClasses = new ConcurrentHashMap<>();

    /** One guarded method of each bean that has any. */
    private final Map<String, Method> ofBeans = new ConcurrentHashMap<>();

    Guards(ConfigurableListableBeanFactory beans, Environment environment, JoinedElections elections) {
        this.beans = beans;
        this.environment = environment;
        this.elections = elections;
    }

    /** @param method of the bean's own class */
    Guard of(Method method) {
        Guard guard = ofMethods.computeIfAbsent(method, absent -> Guard.of(method, environment));
        if (guard.key().isEmpty()) {
            elections.join(guard.lock());
        }
        return guard;
    }

    List<String> mutexes() {
        return ofMethods.values().stream()
                .filter(guard -> guard.key().isPresent())
                .map(Guard::lock)
                .toList();
    }

    /** This comes before the processor that creates proxies, so it also sees the beans that are too early for that one. */
    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        Class<?> type = ClassUtils.getUserClass(bean);
        if (!ofClasses.containsKey(type)) {
            ofClasses.put(type, find(type));
        }
        ofClasses.getOrDefault(type, List.of()).forEach(guard -> ofBeans.put(name, guard.method()));
        return bean;
    }

    private List<Guard> find(Class<?> type) {
        if (!AnnotationUtils.isCandidateClass(type, Locked.class)) {
            return List.of();
        }
        List<Guard> guards = Stream.of(
                        ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS))
                .filter(Guard::isOn)
                .map(this::of)
                .toList();
        for (Guard guard : guards) {
            Method method = guard.method();
            if ((method.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) == 0
                    && !method.getDeclaringClass().getPackageName().equals(type.getPackageName())) {
                throw Guard.refusal(method, "the proxy of " + type.getName() + " cannot override it; make it public");
            }
        }
        SelfCalls.refuse(type, guards);
        return guards;
    }

    @Override
    public void afterSingletonsInstantiated() {
        ofBeans.forEach((name, method) -> {
            if (beans.getBeanProvider(Holdfast.class).getIfAvailable() == null) {
                throw Guard.refusal(
                        method,
                        "HOLDFAST_URL is not set; label the pod with holdfast.dev/inject, set it to the address of"
                                + " ./holdfast local, or declare a bean of InMemoryLocks in a test");
            }
            Object bean = beans.getSingleton(name);
            boolean isGuarded = bean instanceof Advised proxy
                    && Stream.of(proxy.getAdvisors()).anyMatch(GuardAdvisor.class::isInstance);
            if (bean != null && !isGuarded && method.getDeclaringClass().isInstance(bean)) {
                throw Guard.refusal(
                        method, "its bean was created too early for a proxy; inject it into no BeanPostProcessor");
            }
        });
    }
}
