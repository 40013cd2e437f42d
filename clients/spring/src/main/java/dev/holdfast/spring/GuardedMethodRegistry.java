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
final class GuardedMethodRegistry implements BeanPostProcessor, PriorityOrdered, SmartInitializingSingleton {

    private final ConfigurableListableBeanFactory beanFactory;
    private final Environment environment;
    private final JoinedElections elections;
    private final Map<Method, GuardedMethod> guardedMethodsByMethod = new ConcurrentHashMap<>();
    private final Map<Class<?>, List<GuardedMethod>> guardedMethodsByClass = new ConcurrentHashMap<>();

    /**
     * For each bean with {@link Locked} or {@link LeaderOnly} methods, one of those methods. After startup, each of
     * these beans is checked for a proxy, and the method is named in the error.
     */
    private final Map<String, Method> oneGuardedMethodPerBeanName = new ConcurrentHashMap<>();

    GuardedMethodRegistry(
            ConfigurableListableBeanFactory beanFactory, Environment environment, JoinedElections elections) {
        this.beanFactory = beanFactory;
        this.environment = environment;
        this.elections = elections;
    }

    /**
     * Returns the cached settings of an annotated method. For {@link LeaderOnly}, also joins the lock's election.
     *
     * @param method the method as declared by the bean's class, not by a proxy or an interface
     */
    GuardedMethod register(Method method) {
        GuardedMethod guardedMethod =
                guardedMethodsByMethod.computeIfAbsent(method, absent -> GuardedMethod.of(method, environment));
        if (guardedMethod.keyExpression().isEmpty()) {
            elections.join(guardedMethod.lockName());
        }
        return guardedMethod;
    }

    List<GuardedMethod> leaderOnlyMethods() {
        return guardedMethodsByMethod.values().stream()
                .filter(guardedMethod -> guardedMethod.keyExpression().isEmpty())
                .toList();
    }

    List<String> mutexLockNames() {
        return guardedMethodsByMethod.values().stream()
                .filter(guardedMethod -> guardedMethod.keyExpression().isPresent())
                .map(GuardedMethod::lockName)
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
        registerClass(ClassUtils.getUserClass(bean))
                .forEach(guardedMethod -> oneGuardedMethodPerBeanName.put(name, guardedMethod.method()));
        return bean;
    }

    /**
     * Returns the guarded methods of a class, validating them on first use.
     *
     * @throws IllegalStateException if one of them would run without its lock
     */
    List<GuardedMethod> registerClass(Class<?> type) {
        if (!guardedMethodsByClass.containsKey(type)) {
            guardedMethodsByClass.put(type, findAndValidate(type));
        }
        return guardedMethodsByClass.getOrDefault(type, List.of());
    }

    private List<GuardedMethod> findAndValidate(Class<?> type) {
        List<GuardedMethod> guards = GuardedMethod.findAnnotatedMethods(type).stream()
                .map(this::register)
                .toList();
        for (GuardedMethod guardedMethod : guards) {
            Method method = guardedMethod.method();
            if ((method.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) == 0
                    && !method.getDeclaringClass().getPackageName().equals(type.getPackageName())) {
                throw GuardedMethod.cannotGuardError(
                        method, "the proxy of " + type.getName() + " cannot override it; make it public");
            }
        }
        SelfInvocationDetector.rejectSelfInvocations(type, guards, this::areSelfCallsProxied);
        return guards;
    }

    /**
     * Whether calls on {@code this} from the given superclass go through the proxy. That is the case for
     * {@code QuartzJobBean} with class-based proxies, because its {@code execute} method is final. The proxy cannot
     * override that method, so it runs with the proxy as {@code this}.
     */
    private boolean areSelfCallsProxied(Class<?> callingClass) {
        return callingClass.getName().equals("org.springframework.scheduling.quartz.QuartzJobBean")
                && beanFactory.getSingleton(AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME) instanceof ProxyConfig proxies
                && proxies.isProxyTargetClass();
    }

    @Override
    public void afterSingletonsInstantiated() {
        oneGuardedMethodPerBeanName.forEach((name, method) -> {
            if (beanFactory.getBeanProvider(Holdfast.class).getIfAvailable() == null) {
                throw GuardedMethod.cannotGuardError(
                        method,
                        "HOLDFAST_URL is not set; label the pod with holdfast.dev/inject, set it to the address of"
                                + " ./holdfast local, or declare a bean of InMemoryLocks in a test");
            }
            Object bean = beanFactory.getSingleton(name);
            if (bean != null
                    && !GuardAdvisor.isAppliedTo(bean)
                    && method.getDeclaringClass().isInstance(bean)) {
                throw GuardedMethod.cannotGuardError(
                        method, "its bean was created too early for a proxy; inject it into no BeanPostProcessor");
            }
        });
    }
}
