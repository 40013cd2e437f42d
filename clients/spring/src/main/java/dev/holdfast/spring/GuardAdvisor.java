package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import dev.holdfast.client.Quoting;
import dev.holdfast.client.Work;
import java.lang.reflect.Method;
import java.lang.reflect.UndeclaredThrowableException;
import java.sql.SQLException;
import java.time.Duration;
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

    private final GuardedMethodRegistry guardedMethodRegistry;
    private final JoinedElections elections;
    private final FirstRunTracker firstRunTracker;
    private final CurrentLease currentLease;
    private final Supplier<Holdfast> holdfast;
    private final Supplier<List<DataSource>> dataSources;

    GuardAdvisor(
            ListableBeanFactory beans,
            GuardedMethodRegistry guardedMethodRegistry,
            JoinedElections elections,
            FirstRunTracker firstRunTracker,
            CurrentLease currentLease) {
        this.firstRunTracker = firstRunTracker;
        this.guardedMethodRegistry = guardedMethodRegistry;
        this.elections = elections;
        this.currentLease = currentLease;
        // Look these beans up lazily, because advisors are created before ordinary beans.
        holdfast = SingletonSupplier.of(() -> beans.getBean(Holdfast.class));
        dataSources = SingletonSupplier.of(
                () -> List.copyOf(beans.getBeansOfType(DataSource.class).values()));
        setOrder(HIGHEST_PRECEDENCE);
        setClassFilter(type -> AnnotationUtils.isCandidateClass(type, Locked.class));
        setAdvice((MethodInterceptor) this::invoke);
    }

    /** Returns whether an object is a proxy with this advisor. */
    static boolean isAppliedTo(Object bean) {
        return bean instanceof Advised proxy && Stream.of(proxy.getAdvisors()).anyMatch(GuardAdvisor.class::isInstance);
    }

    @Override
    public boolean matches(Method method, Class<?> type) {
        return GuardedMethod.hasGuardAnnotation(AopUtils.getMostSpecificMethod(method, type));
    }

    private @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
        Class<?> type = AopUtils.getTargetClass(Objects.requireNonNull(invocation.getThis()));
        GuardedMethod guardedMethod =
                guardedMethodRegistry.register(AopUtils.getMostSpecificMethod(invocation.getMethod(), type));
        return guardedMethod.keyExpression().isEmpty()
                ? invokeLeaderOnly(invocation, guardedMethod)
                : invokeLocked(
                        invocation,
                        guardedMethod,
                        guardedMethod.keyExpression().get().evaluate(invocation.getArguments()));
    }

    private @Nullable Object invokeLeaderOnly(MethodInvocation invocation, GuardedMethod guardedMethod)
            throws Throwable {
        firstRunTracker
                .removePendingFirstRun(guardedMethod.method())
                .ifPresent(run -> elections.delayFirstScheduledRunUntilLeader(guardedMethod.lockName(), run));
        Optional<LeaderTerm> term = elections.latestTerm(guardedMethod.lockName());
        if (term.filter(LeaderTerm::hasActiveRunOnCurrentThread).isPresent()) {
            // A call from within a @LeaderOnly method of the same lock runs even if the term has ended. Otherwise a
            // hand-over could make the outer method skip a part of its work. The outer call has set the fence.
            return currentLease.proceedWithLease(invocation, term.get().lease);
        }
        if (term.isEmpty() || !term.get().tryRegisterActiveRun()) {
            return null;
        }
        GuardedCall call = new GuardedCall(invocation, /* refreshesJpaSessions= */ false);
        try {
            call.runFenced(term.get().lease);
            return null;
        } catch (SQLException e) {
            throw call.asDeclaredException(e);
        } finally {
            term.get().unregisterActiveRun();
        }
    }

    private @Nullable Object invokeLocked(MethodInvocation invocation, GuardedMethod guardedMethod, String key)
            throws Exception {
        boolean guardsRows = guardsRows(invocation, guardedMethod, key);
        boolean isAfterTransactionCompletion = guardsRows
                && OptionalLibrary.SPRING_TRANSACTIONS.isPresent()
                && TransactionChecks.requireNoOpenTransaction(guardedMethod.method());
        boolean refreshesJpaSessions = guardsRows && OptionalLibrary.JPA.isPresent() && !isAfterTransactionCompletion;
        if (refreshesJpaSessions) {
            OpenJpaSessions.releaseConnectionsBeforeWaitingForKey(guardedMethod.method());
        }
        GuardedCall locked = new GuardedCall(invocation, refreshesJpaSessions);
        try {
            runWithKey(
                    holdfast.get().guardsRows(guardsRows),
                    guardedMethod,
                    key,
                    guardsRows ? locked::runFenced : locked::invokeMethod);
        } catch (InterruptedException | SQLException e) {
            throw locked.asDeclaredException(e);
        } finally {
            if (refreshesJpaSessions) {
                OpenJpaSessions.clearRefreshPending();
            }
        }
        return locked.result;
    }

    private boolean guardsRows(MethodInvocation invocation, GuardedMethod guardedMethod, String key) throws Exception {
        if (!guardedMethod.guardsRows() || !OptionalLibrary.SPRING_TRANSACTIONS.isPresent()) {
            return guardedMethod.guardsRows();
        }
        try {
            return !TransactionChecks.isInTestTransaction()
                    && !(TransactionChecks.isWritableTransactionOpen()
                            && holdfast.get().allowsSeveralHolders(guardedMethod.lockName(), key));
        } catch (InterruptedException e) {
            throw new GuardedCall(invocation, /* refreshesJpaSessions= */ false).asDeclaredException(e);
        }
    }

    private static void runWithKey(Holdfast client, GuardedMethod guardedMethod, String key, Work<Exception> work)
            throws Exception {
        String lock = guardedMethod.lockName();
        Duration wait = guardedMethod.waitFor();
        if (!(wait.isZero() ? client.tryWithKey(lock, key, wait, work) : client.withKey(lock, key, wait, work))) {
            throw new KeyHeldException("another caller still holds " + Quoting.describeKeys(lock, List.of(key))
                    + " after waitFor, " + wait.toMillis() + " ms"
                    + (client.holds(lock, key)
                            ? "; the holder is in this process, so if this call is nested in its work, it has waited for itself"
                            : ""));
        }
    }

    /** One invocation of a {@link Locked} or {@link LeaderOnly} method, which runs once its lease is held. */
    private final class GuardedCall {

        private final MethodInvocation invocation;
        private final boolean refreshesJpaSessions;
        private boolean hasMethodStarted;
        private @Nullable Object result;

        GuardedCall(MethodInvocation invocation, boolean refreshesJpaSessions) {
            this.invocation = invocation;
            this.refreshesJpaSessions = refreshesJpaSessions;
        }

        void runFenced(Lease lease) throws Exception {
            if (OptionalLibrary.HOLDFAST_JDBC.isPresent()) {
                DataSourceFencing.runFenced(dataSources.get(), lease, this::invokeMethod);
            } else {
                invokeMethod(lease);
            }
        }

        /** Returns what to throw for a checked exception, which the method declares only if it has thrown it. */
        Exception asDeclaredException(Exception e) {
            if (hasMethodStarted) {
                return e;
            }
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            return new IllegalStateException(invocation.getMethod().getName() + " has not run: " + e, e);
        }

        private void invokeMethod(Lease lease) throws Exception {
            if (refreshesJpaSessions) {
                // Reload the JPA entities here, and not as soon as the key is acquired. The previous holder can still
                // commit changes until runFenced has stored the new fencing token in the database.
                OpenJpaSessions.refreshEntities();
            }
            hasMethodStarted = true;
            try {
                result = currentLease.proceedWithLease(invocation, lease);
            } catch (Exception | Error e) {
                throw e;
            } catch (Throwable e) {
                throw new UndeclaredThrowableException(e);
            }
        }
    }
}
