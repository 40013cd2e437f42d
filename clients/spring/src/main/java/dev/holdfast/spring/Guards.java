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

/**
 * The registry of all {@link Locked} and {@link LeaderOnly} methods. It collects them as beans are created, and fails
 * the startup if one would run without its lock. Thread-safe.
 */
final class Guards implements BeanPostProcessor, PriorityOrdered, SmartInitializingSingleton {

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;
    private final JoinedElections elections;
    private final Map<Method, Guard> ofMethods = new ConcurrentHashMap<>();
    private final Map<Class<?>, List<Guard>> ofClasses = new ConcurrentHashMap<>();

    /**
     * One guarded method of each bean that has any, by bean name. Used to verify after startup that the bean has a
     * proxy.
     */
    private final Map<String, Method> ofBeans = new ConcurrentHashMap<>();

    Guards(ConfigurableListableBeanFactory beans, Environment environment, JoinedElections elections) {
        this.beans = beans;
        this.environment = environment;
        this.elections = elections;
    }

    /**
     * Returns the cached settings of an annotated method. For {@link LeaderOnly}, also joins the lock's election.
     *
     * @param method the method as declared by the bean's class, not by a proxy or an interface
     */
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

    /**
     * Orders this last among the {@link PriorityOrdered} post-processors. That is still before the auto-proxy creator,
     * so this also sees the beans that are created too early to get a proxy.
     */
    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        ofClass(ClassUtils.getUserClass(bean)).forEach(guard -> ofBeans.put(name, guard.method()));
        return bean;
    }

    /**
     * Returns the guarded methods of a class, validating them on first use.
     *
     * @throws IllegalStateException if one of them would run without its lock
     */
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

    /**
     * Whether calls on {@code this} from the given superclass go through the proxy. That is the case for
     * {@code QuartzJobBean} with class-based proxies, because its {@code execute} method is final and so runs on the
     * proxy itself.
     */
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
