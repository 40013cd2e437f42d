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
final class TermEvents implements ElectionRunner.Listener {

    private static final Logger LOG = System.getLogger(HoldfastLeaderInitiator.class.getName());

    // These two methods are protected, and the application chooses the multicaster, so they are called by reflection.
    private static final Method LISTENERS = method(
            AbstractApplicationEventMulticaster.class,
            "getApplicationListeners",
            ApplicationEvent.class,
            ResolvableType.class);
    private static final Method EXECUTOR = method(SimpleApplicationEventMulticaster.class, "getTaskExecutor");

    private final LeaderTerm term;
    private final ApplicationEventPublisher publisher;
    private final ApplicationEvent granted;
    private final Supplier<ApplicationEvent> revoked;
    private final List<AsyncCall> grants = new CopyOnWriteArrayList<>();
    private final List<AsyncCall> revocations = new CopyOnWriteArrayList<>();

    TermEvents(
            LeaderTerm term,
            ApplicationEventPublisher publisher,
            ApplicationEvent granted,
            Supplier<ApplicationEvent> revoked) {
        this.term = term;
        this.publisher = publisher;
        this.granted = granted;
        this.revoked = revoked;
    }

    private static Method method(Class<?> type, String name, Class<?>... parameters) {
        Method method = Objects.requireNonNull(ReflectionUtils.findMethod(type, name, parameters), name);
        ReflectionUtils.makeAccessible(method);
        return method;
    }

    /** Publishes the granted event. An exception from a synchronous listener propagates, and ends the term. */
    @Override
    public void granted() {
        publish(publisher, granted, grants, Runnable::run);
    }

    @Override
    public void revoked() {
        long deadline = System.nanoTime() + term.handOverTimeout().toNanos();
        grants.forEach(AsyncCall::cancel);
        boolean isGranting = !grants.stream().allMatch(AsyncCall::isDone);
        revoke(deadline);
        // A granted listener that is still running may start its work after the revoked listeners have run, so wait for
        // it and publish the revocation again.
        if (isGranting) {
            grants.forEach(call -> call.await(deadline));
            revoke(deadline);
        }
    }

    private void revoke(long deadline) {
        publish(publisher, revoked.get(), revocations, TermEvents::logFailure);
        for (int i = 0; i < revocations.size(); i++) { // Indexed, because a running call may append another.
            AsyncCall call = revocations.get(i);
            logFailure(call::runUnlessStarted);
            call.await(deadline);
        }
    }

    private static void logFailure(Runnable listener) {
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
    public boolean runsOnThisThread() {
        return grants.stream().anyMatch(AsyncCall::runsOnThisThread)
                || revocations.stream().anyMatch(AsyncCall::runsOnThisThread);
    }

    /**
     * Delivers an event to the listeners of the publisher and of its parent contexts.
     *
     * @param pending collects the asynchronous listener calls
     * @param caller runs the synchronous part of each delivery, and decides how an exception is handled
     */
    private static void publish(
            ApplicationEventPublisher to, ApplicationEvent event, List<AsyncCall> pending, Consumer<Runnable> caller) {
        if (!(to instanceof ApplicationContext context
                && context.getBean(AbstractApplicationContext.APPLICATION_EVENT_MULTICASTER_BEAN_NAME)
                        instanceof AbstractApplicationEventMulticaster multicaster)) {
            caller.accept(() -> to.publishEvent(event));
            return;
        }
        AsyncListeners methods = context.getBeanProvider(AsyncListeners.class).getIfAvailable(AsyncListeners::new);
        Executor executor = multicaster instanceof SimpleApplicationEventMulticaster
                ? (Executor) ReflectionUtils.invokeMethod(EXECUTOR, multicaster)
                : null;
        Invoker invoker = new Invoker();
        Object found = ReflectionUtils.invokeMethod(LISTENERS, multicaster, event, ResolvableType.forInstance(event));
        for (Object each : (Collection<?>) Objects.requireNonNull(found)) {
            ApplicationListener<?> listener = (ApplicationListener<?>) each;
            Runnable call = () -> methods.track(pending, () -> invoker.invoke(listener, event));
            if (executor == null || !listener.supportsAsyncExecution()) {
                caller.accept(call);
            } else {
                caller.accept(() -> submit(executor, new AsyncCall(call), pending));
            }
        }
        if (context.getParent() != null) {
            publish(context.getParent(), event, pending, caller);
        }
    }

    private static void submit(Executor executor, AsyncCall call, List<AsyncCall> pending) {
        pending.add(call);
        try {
            executor.execute(call);
        } catch (RejectedExecutionException e) {
            call.run(); // Spring does the same.
        }
    }

    /**
     * Exposes Spring's protected {@code invokeListener}, which skips a lambda listener that expects another event type.
     */
    private static final class Invoker extends SimpleApplicationEventMulticaster {

        void invoke(ApplicationListener<?> listener, ApplicationEvent event) {
            invokeListener(listener, event);
        }
    }

    /** Registers the reflectively called multicaster methods for GraalVM native images. */
    static final class Hints implements RuntimeHintsRegistrar {

        @Override
        public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
            hints.reflection()
                    .registerMethod(LISTENERS, ExecutableMode.INVOKE)
                    .registerMethod(EXECUTOR, ExecutableMode.INVOKE);
        }
    }
}
