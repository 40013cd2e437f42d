package dev.holdfast.spring;

import jakarta.persistence.EntityManager;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import org.hibernate.Session;
import org.hibernate.engine.spi.SessionImplementor;
import org.jspecify.annotations.Nullable;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The persistence contexts that this thread has outside a transaction, as with open-in-view. Their entities were read before
 * a key was acquired, and JPA would return them again without reading the database.
 */
final class OpenSessions {

    private OpenSessions() {}

    private static List<EntityManager> all() {
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(EntityManagerHolder.class::isInstance)
                .map(holder -> ((EntityManagerHolder) holder).getEntityManager())
                .toList();
    }

    /** Knows that only of Hibernate. */
    static boolean haveEntities() {
        return all().stream()
                .map(OpenSessions::ofHibernate)
                .anyMatch(session -> session != null && session.getStatistics().getEntityCount() > 0);
    }

    /**
     * Detaches all entities, and returns their connections to the pool. Otherwise callers that wait for a key could have all
     * connections, while its holder needs one.
     *
     * @throws IllegalStateException if that would lose changes
     */
    static void reset(Method method, Object[] arguments) {
        for (EntityManager entities : all()) {
            if (Stream.of(arguments).anyMatch(argument -> isManaged(entities, argument))) {
                throw Guard.refusal(method, "it gets an entity that was read before the lock; pass its id instead");
            }
            Session session = ofHibernate(entities);
            if (session != null && session.isDirty()) {
                throw Guard.refusal(
                        method,
                        "this request has changed entities without saving them; save them first, or set"
                                + " spring.jpa.open-in-view=false");
            }
            entities.clear();
            if (session != null) {
                // Hibernate gets another one when it needs it.
                session.unwrap(SessionImplementor.class)
                        .getJdbcCoordinator()
                        .getLogicalConnection()
                        .manualDisconnect();
            }
        }
    }

    private static boolean isManaged(EntityManager entities, @Nullable Object argument) {
        if (argument instanceof Collection<?> several) {
            return several.stream().anyMatch(each -> isManaged(entities, each));
        }
        return argument != null
                && entities.getMetamodel().getEntities().stream()
                        .anyMatch(type -> type.getJavaType().isInstance(argument))
                && entities.contains(argument);
    }

    private static @Nullable Session ofHibernate(EntityManager entities) {
        return OptionalLibrary.HIBERNATE.isPresent() && entities.getDelegate() instanceof Session session
                ? session
                : null;
    }
}
