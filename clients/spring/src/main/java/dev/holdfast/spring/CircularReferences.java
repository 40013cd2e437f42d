package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.beans.factory.support.AbstractBeanFactory;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ReflectionUtils;

/**
 * If beans inject each other, Spring creates the proxy of one early, and shows its processors only the bare bean. Schedulers
 * and message listeners would then call it without a guard. So this shows them the proxy, as for any other bean. Thread-safe.
 */
final class CircularReferences implements SmartInstantiationAwareBeanPostProcessor, Ordered {

    private static final Logger LOG = System.getLogger(CircularReferences.class.getName());

    private final ConfigurableListableBeanFactory beans;
    private final Map<String, Object> earlyProxies = new ConcurrentHashMap<>();

    CircularReferences(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    /** This comes just after the processor that creates proxies. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE + 1;
    }

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        if (GuardAdvisor.guards(bean)) {
            earlyProxies.put(name, bean);
        }
        return bean;
    }

    /** The result null ends the processing with the bare bean, which Spring then replaces by the early proxy. */
    @Override
    public @Nullable Object postProcessAfterInitialization(Object bean, String name) {
        Object proxy = earlyProxies.remove(name);
        if (proxy == null) {
            return bean;
        }
        if (!(beans instanceof AbstractBeanFactory factory) || !reachesAllEndpoints(proxy)) {
            LOG.log(
                    Level.WARNING,
                    "schedulers and listeners call the bean {0} without @LeaderOnly and @Locked, because it is part of a"
                            + " circular reference; put @Lazy on an injection point of that cycle",
                    name);
            return bean;
        }
        List<BeanPostProcessor> all = List.copyOf(factory.getBeanPostProcessors());
        for (BeanPostProcessor later : all.subList(all.indexOf(this) + 1, all.size())) {
            later.postProcessAfterInitialization(proxy, name);
        }
        return null;
    }

    /** Spring refuses to call a private method through a proxy, and a final one would not see the bean's fields. */
    private static boolean reachesAllEndpoints(Object proxy) {
        return AopUtils.isCglibProxy(proxy)
                && Stream.of(ReflectionUtils.getUniqueDeclaredMethods(AopUtils.getTargetClass(proxy)))
                        .filter(method -> (method.getModifiers() & (Modifier.PRIVATE | Modifier.FINAL)) != 0)
                        .noneMatch(CircularReferences::isEndpoint);
    }

    private static boolean isEndpoint(Method method) {
        return !AnnotatedElementUtils.getMergedRepeatableAnnotations(method, Scheduled.class)
                        .isEmpty()
                || GuardWarnings.receivesMessages(method);
    }
}
