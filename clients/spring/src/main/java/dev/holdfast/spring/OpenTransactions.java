package dev.holdfast.spring;

import java.lang.reflect.Method;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Keeps a {@link Locked} method from joining a transaction that began before its key was acquired. */
final class OpenTransactions {

    private static final String OWN = "@Transactional(propagation = REQUIRES_NEW)";

    private OpenTransactions() {}

    /**
     * Rejects a transactional event listener that would join the transaction of its event. This is checked at startup,
     * because at run time Spring would only log the failure for each event.
     */
    static void checkListener(Method method) {
        if (AnnotatedElementUtils.hasAnnotation(method, TransactionalEventListener.class)
                && !isAsync(method)
                && !beginsItsOwn(method)) {
            throw Guard.refusal(method, "it would join the transaction of its event; add " + OWN + ", or @Async");
        }
    }

    /**
     * Checks that the method would not join a transaction of the calling thread.
     *
     * @return true if the thread still has a completed transaction, which the method will suspend, or false if it has
     *     none
     * @throws IllegalStateException if the thread has an open transaction, or a completed one that the method would
     *     join
     */
    static boolean check(Method method) {
        if (!TransactionSynchronizationManager.isActualTransactionActive()) {
            return false;
        }
        String transaction = "the transaction " + TransactionSynchronizationManager.getCurrentTransactionName();
        if (!hasEnded()) {
            throw Guard.refusal(
                    method,
                    transaction + " is already open; call this method outside it, or put @Locked on the method that"
                            + " begins it");
        }
        if (!beginsItsOwn(method)) {
            throw Guard.refusal(method, transaction + " has ended, and would not commit its writes; add " + OWN);
        }
        return true;
    }

    /**
     * Whether the thread's transaction has completed but is still bound to the thread. That is the case while Spring
     * calls the listeners of a commit or a rollback.
     */
    static boolean hasEnded() {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && !TransactionSynchronizationManager.isSynchronizationActive();
    }

    private static boolean isAsync(Method method) {
        return AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class);
    }

    private static boolean beginsItsOwn(Method method) {
        Transactional own = AnnotatedElementUtils.findMergedAnnotation(method, Transactional.class);
        return own != null && own.propagation() == Propagation.REQUIRES_NEW;
    }
}
