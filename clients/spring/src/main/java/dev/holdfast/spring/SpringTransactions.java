package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import dev.holdfast.client.Quoting;
import dev.holdfast.client.ThreadTransactions;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.beans.factory.config.BeanPostProcessor;

/**
 * Shows Spring's transactions to each {@link Holdfast} bean, so that no key ends before a commit: work must begin its
 * transaction inside the key, and a lease is released after the transaction. It also reloads the JPA
 * entities that a thread has read before it acquired a key. Thread-safe.
 */
final class SpringTransactions implements BeanPostProcessor, ThreadTransactions {

    private static final Logger LOG = System.getLogger(SpringTransactions.class.getName());

    private final Set<String> locksWithWarning = ConcurrentHashMap.newKeySet();

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Holdfast holdfast) {
            holdfast.setThreadTransactions(this);
        }
        return bean;
    }

    @Override
    public boolean isOpen() {
        return TransactionChecks.isWritableTransactionOpen();
    }

    @Override
    public void runAfterCompletion(Runnable action) {
        TransactionChecks.runAfterCompletion(action);
    }

    /** Only warns if the entities cannot be reloaded, because the key may guard none of them. */
    @Override
    public void keyAcquired(Lease lease) {
        if (OptionalLibrary.JPA.isPresent()
                && !TransactionChecks.isAfterTransactionCompletion()
                && !TransactionChecks.isInTestTransaction()
                && OpenJpaSessions.mayHaveStaleEntities()
                && !OpenJpaSessions.tryRefreshEntities()
                && locksWithWarning.add(lease.fence().split("/", 2)[0])) {
            LOG.log(
                    Level.WARNING,
                    "{0} was acquired after this thread had read entities, which JPA does not read again, so an update can"
                            + " be lost; write @Locked on the @Transactional method, or call EntityManager.clear() first",
                    Quoting.quote(lease.fence()));
        }
    }
}
