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
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.scheduling.annotation.AsyncAnnotationAdvisor;
import org.springframework.util.ReflectionUtils;

/**
 * Intercepts {@code @Async} event listeners, so that {@link TermEvents} can wait for them to finish. This
 * post-processor is deliberately unordered, so that it runs after Spring has added the {@code @Async} advice.
 */
final class AsyncListeners implements BeanPostProcessor {

    private static final Logger LOG = System.getLogger(HoldfastLeaderInitiator.class.getName());

    /**
     * The list that collects asynchronous listener calls while this thread publishes a leadership event, or else null.
     */
    @SuppressWarnings("ThreadLocalUsage") // Each application context tracks its calls separately.
    private final ThreadLocal<@Nullable List<AsyncCall>> calls = new ThreadLocal<>();

    /** Invokes a listener. If it is asynchronous, its call is added to {@code pending}. */
    void track(List<AsyncCall> pending, Runnable listener) {
        calls.set(pending);
        try {
            listener.run();
        } finally {
            calls.remove();
        }
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        boolean isTracked = false;
        if (bean instanceof Advised proxy && !proxy.isFrozen()) {
            for (Advisor each : proxy.getAdvisors()) {
                if (each instanceof AsyncAnnotationAdvisor async
                        && async.getAdvice() instanceof MethodInterceptor advice) {
                    MethodInterceptor tracking = call -> submit(advice, call);
                    isTracked = proxy.replaceAdvisor(async, new DefaultPointcutAdvisor(async.getPointcut(), tracking));
                }
            }
        }
        Class<?> type = AopProxyUtils.ultimateTargetClass(bean);
        if (!isTracked && AnnotationUtils.isCandidateClass(type, EventListener.class)) {
            ReflectionUtils.doWithMethods(
                    type,
                    method -> LOG.log(
                            Level.WARNING,
                            "the next leader does not wait for the result of {0}; make it void, and block until the work has stopped",
                            method),
                    method -> Guard.returnsBeforeItsWork(method) && getsRevocations(method));
        }
        return bean;
    }

    private static boolean getsRevocations(Method method) {
        return Guard.eventsOf(method)
                .anyMatch(type -> type != ApplicationEvent.class && type.isAssignableFrom(OnRevokedEvent.class));
    }

    private @Nullable Object submit(MethodInterceptor async, MethodInvocation call) throws Throwable {
        List<AsyncCall> pending = calls.get();
        if (pending == null || !isListener(call)) {
            return async.invoke(call);
        }
        Tracked tracked = new Tracked(call);
        pending.add(tracked.once);
        try {
            return async.invoke(tracked);
        } catch (RejectedExecutionException e) { // The executor is full, or was shut down with the application.
            return tracked.proceed();
        }
    }

    private static boolean isListener(MethodInvocation call) {
        Object bean = call.getThis();
        Method method = AopUtils.getMostSpecificMethod(call.getMethod(), bean == null ? null : bean.getClass());
        return AnnotatedElementUtils.hasAnnotation(method, EventListener.class)
                || (bean instanceof ApplicationListener && method.getName().equals("onApplicationEvent"));
    }

    /**
     * Wraps a method invocation, so that the rest of its advice chain and the listener run through {@link AsyncCall}.
     */
    private static final class Tracked implements MethodInvocation {

        private final MethodInvocation call;
        private final AsyncCall once = new AsyncCall(this::callListener);
        private volatile @Nullable Object result;

        Tracked(MethodInvocation call) {
            this.call = call;
        }

        private void callListener() {
            try {
                result = call.proceed();
            } catch (Throwable e) {
                ReflectionUtils.rethrowRuntimeException(e);
            }
        }

        @Override
        public @Nullable Object proceed() {
            once.run();
            return result;
        }

        @Override
        public Method getMethod() {
            return call.getMethod();
        }

        @Override
        public Object[] getArguments() {
            return call.getArguments();
        }

        @Override
        public @Nullable Object getThis() {
            return call.getThis();
        }

        @Override
        public AccessibleObject getStaticPart() {
            return call.getStaticPart();
        }
    }
}
