package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.aop.framework.ProxyConfig;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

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

    List<Guard> leaderOnly() {
        return ofMethods.values().stream()
                .filter(guard -> guard.key().isEmpty())
                .toList();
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
        ofClass(ClassUtils.getUserClass(bean)).forEach(guard -> ofBeans.put(name, guard.method()));
        return bean;
    }

    /** @throws IllegalStateException if a method of the class would run unguarded */
    List<Guard> ofClass(Class<?> type) {
        if (!ofClasses.containsKey(type)) {
            ofClasses.put(type, find(type));
        }
        return ofClasses.getOrDefault(type, List.of());
    }

    private List<Guard> find(Class<?> type) {
        List<Guard> guards = Guard.methodsOf(type).stream().map(this::of).toList();
        for (Guard guard : guards) {
            Method method = guard.method();
            if ((method.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) == 0
                    && !method.getDeclaringClass().getPackageName().equals(type.getPackageName())) {
                throw Guard.refusal(method, "the proxy of " + type.getName() + " cannot override it; make it public");
            }
        }
        SelfCalls.refuse(type, guards, this::runsOnTheProxy);
        return guards;
    }

    /** The method {@code execute} of that class is final, so {@code this} is the proxy there, if the proxy is a subclass. */
    private boolean runsOnTheProxy(Class<?> caller) {
        return caller.getName().equals("org.springframework.scheduling.quartz.QuartzJobBean")
                && beans.getSingleton(AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME) instanceof ProxyConfig proxies
                && proxies.isProxyTargetClass();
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
            if (bean != null
                    && !GuardAdvisor.guards(bean)
                    && method.getDeclaringClass().isInstance(bean)) {
                throw Guard.refusal(
                        method, "its bean was created too early for a proxy; inject it into no BeanPostProcessor");
            }
        });
    }
}
