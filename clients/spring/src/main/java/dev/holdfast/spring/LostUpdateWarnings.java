package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.KeyListener;
import dev.holdfast.client.Lease;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Logs a warning if a key of a {@link Holdfast} bean is acquired after JPA has loaded entities, or is released before
 * its transaction commits. Either can cause a lost update. Each warning is logged once per lock.
 */
final class LostUpdateWarnings implements BeanPostProcessor, KeyListener {

    private static final Logger LOG = System.getLogger(LostUpdateWarnings.class.getName());

    private final Set<String> loggedWarnings = ConcurrentHashMap.newKeySet();

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Holdfast holdfast) {
            holdfast.addKeyListener(this);
        }
        return bean;
    }

    @Override
    public void acquired(Lease lease) {
        if (OptionalLibrary.JPA.isPresent()
                && !TransactionChecks.isAfterTransactionCompletion()
                && OpenJpaSessions.mayHaveStaleEntities()) {
            warnOnce(
                    lease,
                    "{0} was acquired after this thread had read entities, which JPA does not read again, so an update can"
                            + " be lost; write @Locked on the @Transactional method, or call EntityManager.clear() first");
        }
    }

    /**
     * Warns if the current transaction commits after this release. The warning is deferred until that commit, because a
     * release in {@code afterCommit} also sees an active transaction, but is correct.
     */
    @Override
    public void releasing(Lease lease) {
        if (TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.isSynchronizationActive()) {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void beforeCommit(boolean isReadOnly) {
                    if (!isReadOnly) {
                        warnOnce(
                                lease,
                                "{0} was released before its transaction committed, so an update can be lost; write @Locked"
                                        + " on the @Transactional method, or begin the transaction inside withKey");
                    }
                }
            });
        }
    }

    private void warnOnce(Lease lease, String message) {
        if (loggedWarnings.add(lease.fence().split("/", 2)[0] + message)) {
            LOG.log(Level.WARNING, message, lease.fence());
        }
    }
}
