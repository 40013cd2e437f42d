package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/**
 * Warns at startup about {@code holdfast.*} properties that have no effect, because they are unknown or their beans
 * were not created. Otherwise the pod could hold its lock while the application waits for an event that never comes.
 */
final class MissingBeans implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(MissingBeans.class.getName());
    private static final String INTEGRATION = "org.springframework.integration.support.locks.LockRegistry";

    private final ApplicationContext application;
    private final Guards guards;
    private final JoinedElections elections;

    MissingBeans(ApplicationContext application, Guards guards, JoinedElections elections) {
        this.guards = guards;
        this.elections = elections;
        this.application = application;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (String name : StarterProperties.unknown(application.getEnvironment())) {
            LOG.log(
                    Level.WARNING,
                    "the starter ignores {0}; it knows holdfast.url, holdfast.leader, holdfast.lock,"
                            + " holdfast.shedlock and holdfast.shedlock-migration",
                    name);
        }
        List<String> named = Stream.of(
                        StarterProperties.LEADER,
                        StarterProperties.LOCK,
                        StarterProperties.SHEDLOCK,
                        StarterProperties.SHEDLOCK_MIGRATION)
                .filter(this::isSet)
                .toList();
        if (named.isEmpty() || StarterProperties.isSwitchedOff(application.getEnvironment())) {
            return;
        }
        Holdfast holdfast = application.getBeanProvider(Holdfast.class).getIfUnique();
        if (!StarterProperties.isOn(application.getEnvironment(), holdfast)) {
            LOG.log(
                    Level.WARNING,
                    "the starter ignores {0}, because HOLDFAST_URL is not set; label the pod with holdfast.dev/inject, or"
                            + " set holdfast.url=false if this process is not to lead or lock",
                    named);
            return;
        }
        // Only a warning, because the application may read these properties itself.
        boolean isUnused = (isSet(StarterProperties.LEADER) && elections.locks().isEmpty())
                || (isSet(StarterProperties.LOCK) && guards.mutexes().isEmpty());
        if (isUnused && !ClassUtils.isPresent(INTEGRATION, application.getClassLoader())) {
            LOG.log(
                    Level.WARNING,
                    "holdfast.leader and holdfast.lock give no events and no LockRegistry;"
                            + " add spring-boot-starter-integration");
        }
        if (isSet(StarterProperties.SHEDLOCK_MIGRATION)) {
            if (!application.containsBean("holdfastShedLockMigration")) {
                LOG.log(
                        Level.WARNING,
                        "the starter ignores {0}; add shedlock-spring",
                        StarterProperties.SHEDLOCK_MIGRATION);
            }
        } else if (isSet(StarterProperties.SHEDLOCK) && !application.containsBean("holdfastLockProvider")) {
            LOG.log(
                    Level.WARNING,
                    "the starter ignores {0}; add shedlock-spring, and remove any other LockProvider bean. To switch"
                            + " from that bean in a rolling update, first set holdfast.shedlock-migration instead",
                    StarterProperties.SHEDLOCK);
        }
    }

    private boolean isSet(String property) {
        return StarterProperties.read(application.getEnvironment(), property).isPresent();
    }
}
