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
final class OpenJpaSessions {

    private static final String DISABLE_OPEN_IN_VIEW_HINT = "set spring.jpa.open-in-view=false";

    /**
     * The resource key under which a marker is bound to the thread in Spring's
     * {@code TransactionSynchronizationManager}. The marker means that this thread's entities will be refreshed once
     * the lock is acquired. It is bound from {@link #releaseConnectionsBeforeWaitingForKey} to
     * {@link #clearRefreshPending}.
     */
    private static final String RESOURCE_KEY_MARKING_PENDING_REFRESH = OpenJpaSessions.class.getName();

    private OpenJpaSessions() {}

    private static List<EntityManager> threadEntityManagers() {
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(EntityManagerHolder.class::isInstance)
                .map(holder -> ((EntityManagerHolder) holder).getEntityManager())
                .toList();
    }

    private static boolean isHibernate(EntityManager entityManager) {
        return OptionalLibrary.HIBERNATE.isPresent() && entityManager.getDelegate() instanceof SessionImplementor;
    }

    /**
     * Returns the entities in a persistence context. This uses Hibernate's SPI, because JPA has no way to list them.
     */
    private static List<Object> managedEntitiesOf(EntityManager entityManager) {
        return Stream.of(entityManager
                        .unwrap(SessionImplementor.class)
                        .getPersistenceContext()
                        .reentrantSafeEntityEntries())
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Whether this thread has a Hibernate session with loaded entities, and no refresh is pending for them. */
    static boolean mayHaveStaleEntities() {
        return !TransactionSynchronizationManager.hasResource(RESOURCE_KEY_MARKING_PENDING_REFRESH)
                && threadEntityManagers().stream()
                        .anyMatch(each ->
                                isHibernate(each) && !managedEntitiesOf(each).isEmpty());
    }

    /**
     * Prepares this thread's sessions for the wait for a key, by returning their connections to the pool. Otherwise
     * waiting callers could exhaust the pool while the key's holder needs a connection.
     *
     * @throws IllegalStateException if {@link #refreshEntities} would lose unsaved changes, or the JPA provider is not
     *     Hibernate
     */
    static void releaseConnectionsBeforeWaitingForKey(Method method) {
        for (EntityManager entityManager : threadEntityManagers()) {
            if (!isHibernate(entityManager)) {
                throw GuardedMethod.cannotGuardError(
                        method,
                        "this request may have read its entities before the lock; " + DISABLE_OPEN_IN_VIEW_HINT);
            }
            SessionImplementor session = entityManager.unwrap(SessionImplementor.class);
            if (session.isDirty()) {
                throw GuardedMethod.cannotGuardError(
                        method,
                        "this request has changed entities without saving them; save them first, or "
                                + DISABLE_OPEN_IN_VIEW_HINT);
            }
            session.getJdbcCoordinator().getLogicalConnection().manualDisconnect(); // The session reconnects on demand.
        }
        TransactionSynchronizationManager.bindResource(RESOURCE_KEY_MARKING_PENDING_REFRESH, true);
    }

    /**
     * Reloads all entities of this thread's sessions, and returns whether it did. It leaves them as they are if one has
     * unsaved changes, or inside a transaction, whose snapshot may be just as old.
     */
    static boolean tryRefreshEntities() {
        boolean canRefresh = !TransactionSynchronizationManager.isActualTransactionActive()
                && threadEntityManagers().stream()
                        .allMatch(each -> isHibernate(each)
                                && !each.unwrap(SessionImplementor.class).isDirty());
        if (canRefresh) {
            refreshEntities();
        }
        return canRefresh;
    }

    static void clearRefreshPending() {
        TransactionSynchronizationManager.unbindResourceIfPossible(RESOURCE_KEY_MARKING_PENDING_REFRESH);
    }

    /**
     * Reloads all entities of this thread's sessions. Detaching them would be cheaper, but a later change to a detached
     * entity would be silently lost.
     */
    static void refreshEntities() {
        clearRefreshPending();
        for (EntityManager entityManager : threadEntityManagers()) {
            for (Object entity : managedEntitiesOf(entityManager)) {
                try {
                    if (entityManager.contains(entity)) { // Refreshing its parent may have removed it from the session.
                        entityManager.refresh(entity);
                    }
                } catch (EntityNotFoundException deleted) {
                    entityManager.detach(entity);
                }
            }
        }
    }
}
