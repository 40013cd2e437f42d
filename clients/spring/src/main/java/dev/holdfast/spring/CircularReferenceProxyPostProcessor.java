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
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ReflectionUtils;

/**
 * Keeps {@link Locked} and {@link LeaderOnly} effective for beans in a circular reference. Spring creates the proxy of
 * such a bean early, and passes only the raw bean to the post-processors. Those that register scheduled methods and
 * message listeners would then register the raw bean, and its methods would run without the lock. This class passes the
 * proxy to the later post-processors instead, as for any other bean. Thread-safe.
 */
final class CircularReferenceProxyPostProcessor implements SmartInstantiationAwareBeanPostProcessor, Ordered {

    private static final Logger LOG = System.getLogger(CircularReferenceProxyPostProcessor.class.getName());

    private static final String CYCLE_ADVICE =
            "the bean is part of a circular reference; put @Lazy on an injection point of that cycle";

    private final ConfigurableListableBeanFactory beanFactory;
    private final Map<String, Object> earlyProxiesByBeanName = new ConcurrentHashMap<>();

    CircularReferenceProxyPostProcessor(ConfigurableListableBeanFactory beanFactory) {
        this.beanFactory = beanFactory;
    }

    /** Orders this post-processor directly after the auto-proxy creator. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE + 1;
    }

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        if (GuardAdvisor.isAppliedTo(bean)) {
            earlyProxiesByBeanName.put(name, bean);
        }
        return bean;
    }

    /**
     * Runs the remaining post-processors on the bean's early proxy, if it has one. Then returns null, which stops
     * Spring from running them on the raw bean. Spring replaces the raw bean with the early proxy afterwards.
     */
    @Override
    public @Nullable Object postProcessAfterInitialization(Object bean, String name) {
        Object proxy = earlyProxiesByBeanName.remove(name);
        if (proxy == null) {
            return bean;
        }
        if (!(beanFactory instanceof AbstractBeanFactory factory) || !canProxyAllScheduledAndListenerMethods(proxy)) {
            rejectScheduledOrListenerGuards(AopUtils.getTargetClass(proxy));
            LOG.log(
                    Level.WARNING,
                    "a framework that registers the bean {0} may call it without @LeaderOnly and @Locked, because {1}",
                    name,
                    CYCLE_ADVICE);
            return bean;
        }
        List<BeanPostProcessor> all = List.copyOf(factory.getBeanPostProcessors());
        for (BeanPostProcessor later : all.subList(all.indexOf(this) + 1, all.size())) {
            later.postProcessAfterInitialization(proxy, name);
        }
        return null;
    }

    /**
     * Fails if a guarded method would be registered on the raw bean. Handlers with a plain {@code MessageMapping} are
     * exempt, because Spring looks their bean up by name.
     */
    private static void rejectScheduledOrListenerGuards(Class<?> type) {
        for (Method method : GuardedMethod.findAnnotatedMethods(type)) {
            if (isScheduledOrMessageListener(method)
                    && !MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY)
                            .isDirectlyPresent("org.springframework.messaging.handler.annotation.MessageMapping")) {
                throw GuardedMethod.cannotGuardError(
                        method, "Spring calls it without its proxy, because " + CYCLE_ADVICE);
            }
        }
    }

    /**
     * Whether all scheduled and message listener methods can be called through the proxy. Spring refuses to call a
     * private method through a proxy, and a final method would see the proxy's fields instead of the bean's.
     */
    private static boolean canProxyAllScheduledAndListenerMethods(Object proxy) {
        return AopUtils.isCglibProxy(proxy)
                && Stream.of(ReflectionUtils.getUniqueDeclaredMethods(AopUtils.getTargetClass(proxy)))
                        .filter(method -> (method.getModifiers() & (Modifier.PRIVATE | Modifier.FINAL)) != 0)
                        .noneMatch(CircularReferenceProxyPostProcessor::isScheduledOrMessageListener);
    }

    private static boolean isScheduledOrMessageListener(Method method) {
        return !AnnotatedElementUtils.getMergedRepeatableAnnotations(method, Scheduled.class)
                        .isEmpty()
                || GuardWarnings.isMessageListener(method);
    }
}
