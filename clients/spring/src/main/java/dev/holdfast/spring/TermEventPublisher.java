package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.AbstractApplicationEventMulticaster;
import org.springframework.context.event.SimpleApplicationEventMulticaster;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.util.ReflectionUtils;

/**
 * Publishes the granted and revoked events of one leadership term. Spring's own publishing stops at the first listener
 * that throws, and does not report when asynchronous listeners have finished. So this class gets the listeners from the
 * application's event multicaster, and invokes them itself.
 */
final class TermEventPublisher implements ElectionRunner.TermListener {

    private static final Logger LOG = System.getLogger(HoldfastLeaderInitiator.class.getName());

    // These two methods are protected, and the application chooses the multicaster, so they are called by reflection.
    private static final Method GET_LISTENERS_METHOD = findAccessibleMethod(
            AbstractApplicationEventMulticaster.class,
            "getApplicationListeners",
            ApplicationEvent.class,
            ResolvableType.class);
    private static final Method GET_TASK_EXECUTOR_METHOD =
            findAccessibleMethod(SimpleApplicationEventMulticaster.class, "getTaskExecutor");

    private final ApplicationEventPublisher publisher;
    private final ApplicationEvent grantedEvent;
    private final Supplier<ApplicationEvent> revokedEventFactory;
    private final List<AsyncListenerCall> asyncGrantedListenerCalls = new CopyOnWriteArrayList<>();
    private final List<AsyncListenerCall> asyncRevokedListenerCalls = new CopyOnWriteArrayList<>();

    TermEventPublisher(
            ApplicationEventPublisher publisher, ApplicationEvent granted, Supplier<ApplicationEvent> revoked) {
        this.publisher = publisher;
        this.grantedEvent = granted;
        this.revokedEventFactory = revoked;
    }

    private static Method findAccessibleMethod(Class<?> type, String name, Class<?>... parameters) {
        Method method = Objects.requireNonNull(ReflectionUtils.findMethod(type, name, parameters), name);
        ReflectionUtils.makeAccessible(method);
        return method;
    }

    /** Publishes the granted event. An exception from a synchronous listener propagates, and ends the term. */
    @Override
    public void onGranted() {
        publish(publisher, grantedEvent, asyncGrantedListenerCalls, Runnable::run);
    }

    /**
     * Publishes the revoked event, and waits for all listeners without a limit. The term's work runs until then, so the
     * client exits the process if a listener outlives the lease.
     */
    @Override
    public void onRevoked() {
        asyncGrantedListenerCalls.forEach(AsyncListenerCall::cancel);
        boolean isGrantedListenerRunning = !asyncGrantedListenerCalls.stream().allMatch(AsyncListenerCall::isDone);
        publishRevokedAndWait();
        // A listener of OnGrantedEvent that is still running may start its work after OnRevokedEvent was handled. So
        // wait for that listener, and publish OnRevokedEvent again.
        if (isGrantedListenerRunning) {
            asyncGrantedListenerCalls.forEach(AsyncListenerCall::await);
            publishRevokedAndWait();
        }
    }

    private void publishRevokedAndWait() {
        publish(publisher, revokedEventFactory.get(), asyncRevokedListenerCalls, TermEventPublisher::runAndLogFailure);
        for (int i = 0;
                i < asyncRevokedListenerCalls.size();
                i++) { // Indexed, because a running call may append another.
            AsyncListenerCall call = asyncRevokedListenerCalls.get(i);
            runAndLogFailure(call::runHereUnlessExecutorStartsIt);
            call.await();
        }
    }

    private static void runAndLogFailure(Runnable listener) {
        try {
            listener.run();
        } catch (RuntimeException | Error e) {
            LOG.log(
                    Level.ERROR,
                    "a listener of OnRevokedEvent has failed, so its work may go on beside the next leader",
                    e);
        }
    }

    @Override
    public boolean isRunningOnCurrentThread() {
        return asyncGrantedListenerCalls.stream().anyMatch(AsyncListenerCall::isRunningOnCurrentThread)
                || asyncRevokedListenerCalls.stream().anyMatch(AsyncListenerCall::isRunningOnCurrentThread);
    }

    /**
     * Delivers an event to the listeners of the publisher and of its parent contexts.
     *
     * @param pending collects the asynchronous listener calls
     * @param deliveryRunner runs the synchronous part of each delivery, and decides how an exception is handled
     */
    private static void publish(
            ApplicationEventPublisher targetPublisher,
            ApplicationEvent event,
            List<AsyncListenerCall> pending,
            Consumer<Runnable> deliveryRunner) {
        if (!(targetPublisher instanceof ApplicationContext context
                && context.getBean(AbstractApplicationContext.APPLICATION_EVENT_MULTICASTER_BEAN_NAME)
                        instanceof AbstractApplicationEventMulticaster multicaster)) {
            deliveryRunner.accept(() -> targetPublisher.publishEvent(event));
            return;
        }
        AsyncListenerTracker asyncTracker =
                context.getBeanProvider(AsyncListenerTracker.class).getIfAvailable(AsyncListenerTracker::new);
        Executor executor = multicaster instanceof SimpleApplicationEventMulticaster
                ? (Executor) ReflectionUtils.invokeMethod(GET_TASK_EXECUTOR_METHOD, multicaster)
                : null;
        ListenerInvoker invoker = new ListenerInvoker();
        Object found = ReflectionUtils.invokeMethod(
                GET_LISTENERS_METHOD, multicaster, event, ResolvableType.forInstance(event));
        for (Object each : (Collection<?>) Objects.requireNonNull(found)) {
            ApplicationListener<?> listener = (ApplicationListener<?>) each;
            Runnable call =
                    () -> asyncTracker.invokeAndCollectAsyncCalls(pending, () -> invoker.invoke(listener, event));
            if (executor == null || !listener.supportsAsyncExecution()) {
                deliveryRunner.accept(call);
            } else {
                deliveryRunner.accept(() -> submit(executor, new AsyncListenerCall(call), pending));
            }
        }
        if (context.getParent() != null) {
            publish(context.getParent(), event, pending, deliveryRunner);
        }
    }

    private static void submit(Executor executor, AsyncListenerCall call, List<AsyncListenerCall> pending) {
        pending.add(call);
        try {
            executor.execute(call);
        } catch (RejectedExecutionException e) {
            call.run(); // Run the listener on this thread, as Spring's multicaster does after a rejection.
        }
    }

    /**
     * Exposes Spring's protected {@code invokeListener}, which skips a lambda listener that expects another event type.
     */
    private static final class ListenerInvoker extends SimpleApplicationEventMulticaster {

        void invoke(ApplicationListener<?> listener, ApplicationEvent event) {
            invokeListener(listener, event);
        }
    }

    /** Registers the reflectively called multicaster methods for GraalVM native images. */
    static final class ReflectionRuntimeHints implements RuntimeHintsRegistrar {

        @Override
        public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
            hints.reflection()
                    .registerMethod(GET_LISTENERS_METHOD, ExecutableMode.INVOKE)
                    .registerMethod(GET_TASK_EXECUTOR_METHOD, ExecutableMode.INVOKE);
        }
    }
}
