package dev.holdfast.spring;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityNotFoundException;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Handles the JPA persistence contexts that the current thread has open outside a transaction, as with open-in-view.
 * Their entities were loaded before a key was acquired, and JPA would return those stale copies without querying the
 * database.
 */
final class OpenSessions {

    private static final String ADVICE = "set spring.jpa.open-in-view=false";

    /**
     * The key of a thread-bound resource that marks a pending refresh. It is bound from {@link #beforeWait} to
     * {@link #afterWait}.
     */
    private static final String WILL_REFRESH = OpenSessions.class.getName();

    private OpenSessions() {}

    private static List<EntityManager> all() {
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(EntityManagerHolder.class::isInstance)
                .map(holder -> ((EntityManagerHolder) holder).getEntityManager())
                .toList();
    }

    private static boolean isHibernate(EntityManager entities) {
        return OptionalLibrary.HIBERNATE.isPresent() && entities.getDelegate() instanceof SessionImplementor;
    }

    /**
     * Returns the entities in a persistence context. This uses Hibernate's SPI, because JPA has no way to list them.
     */
    private static List<Object> entitiesOf(EntityManager entities) {
        return Stream.of(entities.unwrap(SessionImplementor.class)
                        .getPersistenceContext()
                        .reentrantSafeEntityEntries())
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Whether this thread has a Hibernate session with loaded entities, and no refresh is pending for them. */
    static boolean haveStaleEntities() {
        return !TransactionSynchronizationManager.hasResource(WILL_REFRESH)
                && all().stream()
                        .anyMatch(each -> isHibernate(each) && !entitiesOf(each).isEmpty());
    }

    /**
     * Prepares this thread's sessions for the wait for a key, by returning their connections to the pool. Otherwise
     * waiting callers could exhaust the pool while the key's holder needs a connection.
     *
     * @throws IllegalStateException if {@link #refresh} would lose unsaved changes, or the JPA provider is not
     *     Hibernate
     */
    static void beforeWait(Method method) {
        for (EntityManager entities : all()) {
            if (!isHibernate(entities)) {
                throw Guard.refusal(method, "this request may have read its entities before the lock; " + ADVICE);
            }
            SessionImplementor session = entities.unwrap(SessionImplementor.class);
            if (session.isDirty()) {
                throw Guard.refusal(
                        method, "this request has changed entities without saving them; save them first, or " + ADVICE);
            }
            session.getJdbcCoordinator()
                    .getLogicalConnection()
                    .manualDisconnect(); // The session reconnects on demand.
        }
        TransactionSynchronizationManager.bindResource(WILL_REFRESH, true);
    }

    static void afterWait() {
        TransactionSynchronizationManager.unbindResourceIfPossible(WILL_REFRESH);
    }

    /**
     * Reloads all entities of this thread's sessions. Detaching them would be cheaper, but a later change to a detached
     * entity would be silently lost.
     */
    static void refresh() {
        afterWait();
        for (EntityManager entities : all()) {
            for (Object entity : entitiesOf(entities)) {
                try {
                    if (entities.contains(entity)) { // Refreshing its parent may have removed it from the session.
                        entities.refresh(entity);
                    }
                } catch (EntityNotFoundException deleted) {
                    entities.detach(entity);
                }
            }
        }
    }
}
