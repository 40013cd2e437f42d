package dev.holdfast.spring;

import java.lang.reflect.Method;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Keeps a {@link Locked} method from joining a transaction that began before its key was acquired. */
final class TransactionChecks {

    private static final String REQUIRES_NEW_ANNOTATION = "@Transactional(propagation = REQUIRES_NEW)";

    private TransactionChecks() {}

    /**
     * Rejects a transactional event listener that would join the transaction of its event. This is checked at startup,
     * because at run time Spring would only log the failure for each event.
     */
    static void validateTransactionalListener(Method method) {
        if (AnnotatedElementUtils.hasAnnotation(method, TransactionalEventListener.class)
                && !isAsync(method)
                && !requiresNewTransaction(method)) {
            throw GuardedMethod.cannotGuardError(
                    method,
                    "it would join the transaction of its event; add " + REQUIRES_NEW_ANNOTATION + ", or @Async");
        }
    }

    /**
     * Checks that the method would not join a transaction of the calling thread.
     *
     * @return false if the thread has no transaction. True if its transaction has committed or rolled back but is still
     *     bound to the thread, as in an after-commit listener, and the method starts a new one
     * @throws IllegalStateException if the thread has an open transaction, or a completed one that the method would
     *     join
     */
    static boolean requireNoOpenTransaction(Method method) {
        if (!TransactionSynchronizationManager.isActualTransactionActive()) {
            return false;
        }
        String transaction = "the transaction " + TransactionSynchronizationManager.getCurrentTransactionName();
        if (!isAfterTransactionCompletion()) {
            throw GuardedMethod.cannotGuardError(
                    method,
                    transaction + " is already open; call this method outside it, or put @Locked on the method that"
                            + " begins it");
        }
        if (!requiresNewTransaction(method)) {
            throw GuardedMethod.cannotGuardError(
                    method,
                    transaction + " has ended, and would not commit its writes; add " + REQUIRES_NEW_ANNOTATION);
        }
        return true;
    }

    /**
     * Whether the thread's transaction has completed but is still bound to the thread. That is the case while Spring
     * calls the listeners of a commit or a rollback.
     */
    static boolean isAfterTransactionCompletion() {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && !TransactionSynchronizationManager.isSynchronizationActive();
    }

    private static boolean isAsync(Method method) {
        return AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class);
    }

    private static boolean requiresNewTransaction(Method method) {
        Transactional own = AnnotatedElementUtils.findMergedAnnotation(method, Transactional.class);
        return own != null && own.propagation() == Propagation.REQUIRES_NEW;
    }
}
