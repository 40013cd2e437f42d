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
 * The persistence contexts that this thread has outside a transaction, as with open-in-view. Their entities were read before
 * a key was acquired, and JPA would return them again without reading the database.
 */
final class OpenSessions {

    private static final String ADVICE = "set spring.jpa.open-in-view=false";

    /** The thread has this resource from {@link #beforeWait} to {@link #afterWait}. */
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

    /** JPA itself cannot list them. */
    private static List<Object> entitiesOf(EntityManager entities) {
        return Stream.of(entities.unwrap(SessionImplementor.class)
                        .getPersistenceContext()
                        .reentrantSafeEntityEntries())
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Returns whether Hibernate has entities that nothing will refresh. */
    static boolean haveStaleEntities() {
        return !TransactionSynchronizationManager.hasResource(WILL_REFRESH)
                && all().stream()
                        .anyMatch(each -> isHibernate(each) && !entitiesOf(each).isEmpty());
    }

    /**
     * Returns their connections to the pool. Otherwise callers that wait for a key could have all connections, while its
     * holder needs one.
     *
     * @throws IllegalStateException if {@link #refresh} would lose changes, or cannot list the entities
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
                    .manualDisconnect(); // It gets another when it needs one.
        }
        TransactionSynchronizationManager.bindResource(WILL_REFRESH, true);
    }

    static void afterWait() {
        TransactionSynchronizationManager.unbindResourceIfPossible(WILL_REFRESH);
    }

    /** Reads all entities again. Detaching them would be cheaper, but a change of one would then be lost in silence. */
    static void refresh() {
        afterWait();
        for (EntityManager entities : all()) {
            for (Object entity : entitiesOf(entities)) {
                try {
                    if (entities.contains(entity)) { // The refresh of its parent may have removed it.
                        entities.refresh(entity);
                    }
                } catch (EntityNotFoundException deleted) {
                    entities.detach(entity);
                }
            }
        }
    }
}
