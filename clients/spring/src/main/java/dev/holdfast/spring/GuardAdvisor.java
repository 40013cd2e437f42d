package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import java.lang.reflect.Method;
import java.lang.reflect.UndeclaredThrowableException;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.function.SingletonSupplier;

/**
 * The AOP advisor that enforces {@link Locked} and {@link LeaderOnly} on each call. It runs outside the transaction
 * advice. Spring always puts the {@code @Async} advice first, so for an asynchronous method this runs on the executor's
 * thread. Thread-safe.
 */
final class GuardAdvisor extends StaticMethodMatcherPointcutAdvisor {

    private final Guards guards;
    private final JoinedElections elections;
    private final Schedules schedules;
    private final CurrentLease current;
    private final Supplier<Holdfast> holdfast;
    private final Supplier<List<DataSource>> databases;

    GuardAdvisor(
            ListableBeanFactory beans,
            Guards guards,
            JoinedElections elections,
            Schedules schedules,
            CurrentLease current) {
        this.schedules = schedules;
        this.guards = guards;
        this.elections = elections;
        this.current = current;
        // Look these beans up lazily, because advisors are created before ordinary beans.
        holdfast = SingletonSupplier.of(() -> beans.getBean(Holdfast.class));
        databases = SingletonSupplier.of(
                () -> List.copyOf(beans.getBeansOfType(DataSource.class).values()));
        setOrder(HIGHEST_PRECEDENCE);
        setClassFilter(type -> AnnotationUtils.isCandidateClass(type, Locked.class));
        setAdvice((MethodInterceptor) this::invoke);
    }

    /** Returns whether an object is a proxy with this advisor. */
    static boolean guards(Object bean) {
        return bean instanceof Advised proxy && Stream.of(proxy.getAdvisors()).anyMatch(GuardAdvisor.class::isInstance);
    }

    @Override
    public boolean matches(Method method, Class<?> type) {
        return Guard.isOn(AopUtils.getMostSpecificMethod(method, type));
    }

    private @Nullable Object invoke(MethodInvocation call) throws Throwable {
        Class<?> type = AopUtils.getTargetClass(Objects.requireNonNull(call.getThis()));
        Guard guard = guards.of(AopUtils.getMostSpecificMethod(call.getMethod(), type));
        return guard.key().isEmpty()
                ? lead(call, guard)
                : lock(call, guard, guard.key().get().of(call.getArguments()));
    }

    private @Nullable Object lead(MethodInvocation call, Guard guard) throws Throwable {
        schedules.takeFirstRun(guard.method()).ifPresent(run -> elections.awaitFirstTerm(guard.lock(), run));
        Optional<LeaderTerm> term = elections.term(guard.lock());
        if (term.filter(LeaderTerm::runsOnThisThread).isPresent()) {
            // A nested call always proceeds, or a hand-over could skip part of a run in progress.
            return current.proceed(call, term.get().lease);
        }
        if (term.isEmpty() || !term.get().enter(guard.method())) {
            return null;
        }
        try {
            return current.proceed(call, term.get().lease);
        } finally {
            term.get().leave();
        }
    }

    private @Nullable Object lock(MethodInvocation call, Guard guard, String key) throws Exception {
        boolean followsCommit = OptionalLibrary.TRANSACTIONS.isPresent() && OpenTransactions.check(guard.method());
        boolean usesSessions = OptionalLibrary.JPA.isPresent() && !followsCommit;
        if (usesSessions) {
            OpenSessions.beforeWait(guard.method());
        }
        LockedCall locked = new LockedCall(call, usesSessions);
        try {
            if (!holdfast.get().tryWithKey(guard.lock(), key, guard.waitFor(), locked::fence)) {
                throw new KeyHeldException("another caller has held " + guard.lock() + '/' + key
                        + " for all of waitFor, " + guard.waitFor().toMillis() + " ms");
            }
        } catch (InterruptedException | SQLException e) {
            if (locked.hasBegun) {
                throw e; // The method itself threw it, so it declares this exception.
            }
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw new IllegalStateException(guard.method().getName() + " has not run: " + e, e);
        } finally {
            if (usesSessions) {
                OpenSessions.afterWait();
            }
        }
        return locked.result;
    }

    /** One invocation of a {@link Locked} method, which runs once the key is held. */
    private final class LockedCall {

        private final MethodInvocation call;
        private final boolean usesSessions;
        private boolean hasBegun;
        private @Nullable Object result;

        LockedCall(MethodInvocation call, boolean usesSessions) {
            this.call = call;
            this.usesSessions = usesSessions;
        }

        void fence(Lease lease) throws Exception {
            if (OptionalLibrary.FENCING.isPresent()) {
                Fences.run(databases.get(), lease, this::run);
            } else {
                run(lease);
            }
        }

        private void run(Lease lease) throws Exception {
            if (usesSessions) {
                // Refresh only after the token is stored, because until then the previous holder may still commit.
                OpenSessions.refresh();
            }
            hasBegun = true;
            try {
                result = current.proceed(call, lease);
            } catch (Exception | Error e) {
                throw e;
            } catch (Throwable e) {
                throw new UndeclaredThrowableException(e);
            }
        }
    }
}
