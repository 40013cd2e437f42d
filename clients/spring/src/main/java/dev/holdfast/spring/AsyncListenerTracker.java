package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.integration.leader.event.AbstractLeaderEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.scheduling.annotation.AsyncAnnotationAdvisor;
import org.springframework.util.ReflectionUtils;

/**
 * Intercepts {@code @Async} event listeners, so that {@link TermEventPublisher} can wait for them to finish. This class
 * must run after the post-processor that adds the {@code @Async} advice. So it does not implement {@code Ordered},
 * which makes Spring run it after the ordered post-processors.
 */
final class AsyncListenerTracker implements BeanPostProcessor {

    private static final Logger LOG = System.getLogger(HoldfastLeaderInitiator.class.getName());

    /**
     * The list that collects asynchronous listener calls while this thread publishes a leadership event, or else null.
     */
    @SuppressWarnings("ThreadLocalUsage") // Each application context tracks its calls separately.
    private final ThreadLocal<@Nullable List<AsyncListenerCall>> asyncCallsOfEventBeingPublished = new ThreadLocal<>();

    private volatile @Nullable String unawaitedListenerMistake;

    /** Invokes a listener. If it is asynchronous, its call is added to {@code pending}. */
    void invokeAndCollectAsyncCalls(List<AsyncListenerCall> pending, Runnable listener) {
        asyncCallsOfEventBeingPublished.set(pending);
        try {
            listener.run();
        } finally {
            asyncCallsOfEventBeingPublished.remove();
        }
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        boolean isTracked = false;
        if (bean instanceof Advised proxy && !proxy.isFrozen()) {
            for (Advisor each : proxy.getAdvisors()) {
                if (each instanceof AsyncAnnotationAdvisor async
                        && async.getAdvice() instanceof MethodInterceptor advice) {
                    MethodInterceptor tracking = invocation -> submitTracked(advice, invocation);
                    isTracked = proxy.replaceAdvisor(async, new DefaultPointcutAdvisor(async.getPointcut(), tracking));
                }
            }
        }
        Class<?> type = AopProxyUtils.ultimateTargetClass(bean);
        if (!isTracked && AnnotationUtils.isCandidateClass(type, EventListener.class)) {
            ReflectionUtils.doWithMethods(
                    type,
                    this::reportUnawaitedResult,
                    method -> GuardedMethod.hasAsyncOrLazyResult(method) && listensForRevokedEvent(method));
        }
        return bean;
    }

    private void reportUnawaitedResult(Method method) {
        String mistake = "the next leader does not wait for the result of " + GuardedMethod.qualifiedNameOf(method)
                + "; make it void, and block until the work has stopped";
        LOG.log(Level.WARNING, mistake);
        // A listener of a broader type, such as Object, or with a condition, may have nothing to do with the leader's
        // work.
        EventListener listener = AnnotatedElementUtils.findMergedAnnotation(method, EventListener.class);
        if (listener != null
                && listener.condition().isEmpty()
                && GuardedMethod.listenedEventTypes(method)
                        .anyMatch(type -> type == OnRevokedEvent.class || type == AbstractLeaderEvent.class)) {
            unawaitedListenerMistake = mistake;
        }
    }

    /**
     * Fails the startup if a hand-over would not wait for a listener. That applies only if Holdfast publishes the events,
     * because the application may use another elector.
     */
    void rejectUnawaitedListeners(ObjectProvider<HoldfastLeaderInitiator> initiators) {
        String mistake = unawaitedListenerMistake;
        if (mistake != null && initiators.stream().findAny().isPresent()) {
            throw new IllegalStateException(mistake);
        }
    }

    private static boolean listensForRevokedEvent(Method method) {
        return GuardedMethod.listenedEventTypes(method)
                .anyMatch(type -> type != ApplicationEvent.class && type.isAssignableFrom(OnRevokedEvent.class));
    }

    private @Nullable Object submitTracked(MethodInterceptor async, MethodInvocation invocation) throws Throwable {
        List<AsyncListenerCall> pending = asyncCallsOfEventBeingPublished.get();
        if (pending == null || !isListener(invocation)) {
            return async.invoke(invocation);
        }
        TrackedInvocation trackedInvocation = new TrackedInvocation(invocation);
        pending.add(trackedInvocation.asyncCall);
        try {
            return async.invoke(trackedInvocation);
        } catch (RejectedExecutionException e) { // The executor is full, or was shut down with the application.
            return trackedInvocation.proceed();
        }
    }

    private static boolean isListener(MethodInvocation invocation) {
        Object bean = invocation.getThis();
        Method method = AopUtils.getMostSpecificMethod(invocation.getMethod(), bean == null ? null : bean.getClass());
        return AnnotatedElementUtils.hasAnnotation(method, EventListener.class)
                || (bean instanceof ApplicationListener && method.getName().equals("onApplicationEvent"));
    }

    /**
     * Wraps a method invocation, so that the rest of its advice chain and the listener run through {@link AsyncListenerCall}.
     */
    private static final class TrackedInvocation implements MethodInvocation {

        private final MethodInvocation invocation;
        private final AsyncListenerCall asyncCall = new AsyncListenerCall(this::callListener);
        private volatile @Nullable Object result;

        TrackedInvocation(MethodInvocation invocation) {
            this.invocation = invocation;
        }

        private void callListener() {
            try {
                result = invocation.proceed();
            } catch (Throwable e) {
                ReflectionUtils.rethrowRuntimeException(e);
            }
        }

        @Override
        public @Nullable Object proceed() {
            asyncCall.run();
            return result;
        }

        @Override
        public Method getMethod() {
            return invocation.getMethod();
        }

        @Override
        public Object[] getArguments() {
            return invocation.getArguments();
        }

        @Override
        public @Nullable Object getThis() {
            return invocation.getThis();
        }

        @Override
        public AccessibleObject getStaticPart() {
            return invocation.getStaticPart();
        }
    }
}
