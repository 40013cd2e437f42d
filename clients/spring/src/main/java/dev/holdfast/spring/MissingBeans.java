package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/**
 * Reports properties whose beans do not exist. Otherwise the pod would hold its lock, and its application would wait for
 * an event that never comes.
 */
final class MissingBeans implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(MissingBeans.class.getName());
    private static final String INTEGRATION = "org.springframework.integration.support.locks.LockRegistry";

    private final ApplicationContext application;

    MissingBeans(ApplicationContext application) {
        this.application = application;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (String name : StarterProperties.unknown(application.getEnvironment())) {
            LOG.log(
                    Level.WARNING,
                    "the starter ignores {0}; it knows holdfast.url, holdfast.leader and holdfast.lock",
                    name);
        }
        boolean isWanted =
                isSet(StarterProperties.URL) && (isSet(StarterProperties.LEADER) || isSet(StarterProperties.LOCK));
        if (isWanted && !ClassUtils.isPresent(INTEGRATION, application.getClassLoader())) {
            // Only a warning, because the application may read these properties itself.
            LOG.log(
                    Level.WARNING,
                    "holdfast.leader and holdfast.lock give no events and no LockRegistry;"
                            + " add spring-boot-starter-integration");
        }
    }

    private boolean isSet(String property) {
        return StarterProperties.read(application.getEnvironment(), property).isPresent();
    }
}
