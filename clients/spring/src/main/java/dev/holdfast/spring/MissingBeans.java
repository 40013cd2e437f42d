package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import org.springframework.aot.AotDetector;
import org.springframework.beans.factory.BeanFactoryUtils;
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
        if (!isSet("holdfast.url")) {
            return;
        }
        List<String> ignored = new ArrayList<>();
        addIfIgnored("holdfast.url", Holdfast.class, ignored);
        if (ClassUtils.isPresent(INTEGRATION, application.getClassLoader())) {
            addIfIgnored("holdfast.leader", HoldfastAutoConfiguration.Election.class, ignored);
            addIfIgnored("holdfast.lock", HoldfastAutoConfiguration.Locks.class, ignored);
        } else if (isSet("holdfast.leader") || isSet("holdfast.lock")) {
            // Only a warning, because the application may read these properties itself.
            LOG.log(
                    Level.WARNING,
                    "holdfast.leader and holdfast.lock give no events and no LockRegistry;"
                            + " add spring-boot-starter-integration");
        }
        if (!ignored.isEmpty() && AotDetector.useGeneratedArtifacts()) {
            throw new IllegalStateException("Spring AOT has left out the beans for " + String.join(", ", ignored)
                    + "; set these properties and holdfast.url in the build too, for example with"
                    + " HOLDFAST_URL=http://127.0.0.1:4040. The values of the pod replace those of the build.");
        }
    }

    private void addIfIgnored(String property, Class<?> bean, List<String> ignored) {
        if (isSet(property) && !hasBean(bean)) {
            ignored.add(property);
        }
    }

    private boolean hasBean(Class<?> type) {
        return BeanFactoryUtils.beanNamesForTypeIncludingAncestors(application, type).length > 0;
    }

    /** Has the rule of {@code ConditionalOnProperty}. */
    private boolean isSet(String property) {
        return !application.getEnvironment().getProperty(property, "false").equalsIgnoreCase("false");
    }
}
