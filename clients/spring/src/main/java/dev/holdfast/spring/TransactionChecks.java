package dev.holdfast.spring;

import java.lang.reflect.Method;
import java.util.Set;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;
import org.springframework.transaction.support.TransactionTemplate;

/** Inspects the calling thread's transaction, so that no key is acquired after its start and released before its end. */
final class TransactionChecks {

    private static final String REQUIRES_NEW_ANNOTATION = "@Transactional(propagation = REQUIRES_NEW)";

    static final String TEST_TRANSACTION_CLASS_NAME = "org.springframework.test.context.transaction.TestTransaction";

    private static final Set<String> CLASSES_THAT_BEGIN_TRANSACTIONS =
            Set.of(TransactionTemplate.class.getName(), TransactionAspectSupport.class.getName());

    private TransactionChecks() {}

    /** Whether this thread has a transaction that may write and has yet to commit, other than that of a test. */
    static boolean isWritableTransactionOpen() {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.isSynchronizationActive()
                && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()
                && !isInTestTransaction()
                && !isInAfterCommitCallback();
    }

    /** Spring's state of the thread is the same before the commit and in {@code afterCommit}, so this reads the stack. */
    private static boolean isInAfterCommitCallback() {
        return StackWalker.getInstance()
                .walk(frames -> frames.takeWhile(
                                frame -> !CLASSES_THAT_BEGIN_TRANSACTIONS.contains(frame.getClassName()))
                        .anyMatch(frame -> frame.getClassName().equals(TransactionSynchronizationUtils.class.getName())
                                && frame.getMethodName().equals("invokeAfterCommit")));
    }

    /** Whether Spring's test framework has begun a transaction for a {@code @Transactional} test on this thread. */
    static boolean isInTestTransaction() {
        if (!OptionalLibrary.SPRING_TEST.isPresent()) {
            return false;
        }
        try {
            return (boolean) Class.forName(TEST_TRANSACTION_CLASS_NAME)
                    .getMethod("isActive")
                    .invoke(null);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot call TestTransaction.isActive", e);
        }
    }

    /** Runs the action when the open transaction has committed or rolled back. With JTA, that may be on another thread. */
    static void runAfterCompletion(Runnable action) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCompletion(int status) {
                action.run();
            }
        });
    }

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
                            + " begins it. If the key guards no rows, write guardsRows = false");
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
