package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/**
 * Warns at startup about {@code holdfast.*} properties that have no effect, because they are unknown or their beans
 * were not created. Otherwise the pod could hold its lock while the application waits for an event that never comes.
 * In Kubernetes, it fails the startup if a property names a lock and the pod has no sidecar.
 */
final class IgnoredPropertyWarnings implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(IgnoredPropertyWarnings.class.getName());

    private static final String LOCK_REGISTRY_CLASS_NAME = "org.springframework.integration.support.locks.LockRegistry";

    private final ApplicationContext applicationContext;
    private final GuardedMethodRegistry guardedMethodRegistry;
    private final JoinedElections elections;

    IgnoredPropertyWarnings(
            ApplicationContext applicationContext,
            GuardedMethodRegistry guardedMethodRegistry,
            JoinedElections elections) {
        this.guardedMethodRegistry = guardedMethodRegistry;
        this.elections = elections;
        this.applicationContext = applicationContext;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (String name : StarterProperties.findUnknownProperties(applicationContext.getEnvironment())) {
            LOG.log(
                    Level.WARNING,
                    "the starter ignores {0}; it knows holdfast.url, holdfast.leader, holdfast.lock,"
                            + " holdfast.shedlock and holdfast.shedlock-migration",
                    name);
        }
        List<String> named = Stream.of(
                        StarterProperties.LEADER_LOCK_NAME_PROPERTY,
                        StarterProperties.MUTEX_LOCK_NAME_PROPERTY,
                        StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY,
                        StarterProperties.SHEDLOCK_MIGRATION_PROPERTY)
                .filter(this::isPropertySet)
                .toList();
        if (named.isEmpty() || StarterProperties.isExplicitlyDisabled(applicationContext.getEnvironment())) {
            return;
        }
        Holdfast holdfast = applicationContext.getBeanProvider(Holdfast.class).getIfUnique();
        if (!StarterProperties.isStarterEnabled(applicationContext.getEnvironment(), holdfast)) {
            String advice =
                    "HOLDFAST_URL is not set; label the pod with holdfast.dev/inject, or set holdfast.url=false if"
                            + " this process is not to lead or lock";
            if (CloudPlatform.KUBERNETES.isActive(applicationContext.getEnvironment())) {
                throw new IllegalStateException("the starter cannot use " + named + ", because " + advice);
            }
            LOG.log(Level.WARNING, "the starter ignores {0}, because {1}", named, advice);
            return;
        }
        // An unused property causes a warning and not an error, because the application may read these properties
        // itself.
        boolean isUnused = (isPropertySet(StarterProperties.LEADER_LOCK_NAME_PROPERTY)
                        && elections.lockNames().isEmpty())
                || (isPropertySet(StarterProperties.MUTEX_LOCK_NAME_PROPERTY)
                        && guardedMethodRegistry.mutexLockNames().isEmpty());
        if (isUnused && !ClassUtils.isPresent(LOCK_REGISTRY_CLASS_NAME, applicationContext.getClassLoader())) {
            LOG.log(
                    Level.WARNING,
                    "holdfast.leader and holdfast.lock give no events and no LockRegistry;"
                            + " add spring-boot-starter-integration");
        }
        if (isPropertySet(StarterProperties.SHEDLOCK_MIGRATION_PROPERTY)) {
            if (!applicationContext.containsBean("holdfastShedLockMigration")) {
                LOG.log(
                        Level.WARNING,
                        "the starter ignores {0}; add shedlock-spring",
                        StarterProperties.SHEDLOCK_MIGRATION_PROPERTY);
            }
        } else if (isPropertySet(StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY)
                && !applicationContext.containsBean("holdfastLockProvider")) {
            LOG.log(
                    Level.WARNING,
                    "the starter ignores {0}; add shedlock-spring, and remove any other LockProvider bean. To switch"
                            + " from that bean in a rolling update, first set holdfast.shedlock-migration instead",
                    StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY);
        }
    }

    private boolean isPropertySet(String property) {
        return StarterProperties.read(applicationContext.getEnvironment(), property)
                .isPresent();
    }
}
