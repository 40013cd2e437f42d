package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.core.env.Environment;

/**
 * Verifies that the sidecar has each lock that the application's annotations and properties name, in the right mode.
 * Runs at startup and for the health indicator. A wrong mode fails the startup. A missing lock does not, because another
 * workload with the same image may do that work. Thread-safe.
 */
final class LockConfigurationCheck implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(LockConfigurationCheck.class.getName());

    // The lock states that reveal a lock's mode. Other states, such as Stopping, occur in all modes.
    private static final Set<String> LEADER_MODE_STATES = Set.of("Leading", "Following");
    private static final Set<String> NON_LEADER_MODE_STATES = Set.of("Serving", "OtherShardCount");

    private static final int MAX_STARTUP_CHECK_ATTEMPTS = 10;

    private final ObjectProvider<Holdfast> holdfastProvider;
    private final Environment environment;
    private final GuardedMethodRegistry guardedMethodRegistry;
    private final JoinedElections elections;

    LockConfigurationCheck(
            ObjectProvider<Holdfast> holdfastProvider,
            Environment environment,
            GuardedMethodRegistry guardedMethodRegistry,
            JoinedElections elections) {
        this.holdfastProvider = holdfastProvider;
        this.environment = environment;
        this.guardedMethodRegistry = guardedMethodRegistry;
        this.elections = elections;
    }

    /**
     * The outcome of a health check.
     *
     * @param details the state of each lock, or its configuration error, by lock name
     */
    record HealthResult(boolean isUp, Map<String, String> details) {}

    /**
     * Queries the sidecar for the health indicator. The result is down if a lock is misconfigured or has no quorum.
     *
     * @throws HoldfastException if the sidecar does not respond
     */
    HealthResult checkHealth(Holdfast holdfast) {
        Map<String, String> details = new TreeMap<>(holdfast.states());
        Map<String, String> errors = holdfast.isInMemory() ? Map.of() : findConfigurationErrors(details);
        details.putAll(errors);
        return new HealthResult(errors.isEmpty() && !details.containsValue("NoQuorum"), details);
    }

    private Map<String, String> findConfigurationErrors(Map<String, String> states) {
        Map<String, String> errors = new TreeMap<>();
        String missing = "this pod has only the locks " + states.keySet()
                + "; correct the name, or add it to the annotation holdfast.dev/locks";
        for (String lock : leaderLockNames()) {
            String state = states.get(lock);
            if (state == null || NON_LEADER_MODE_STATES.contains(state)) {
                errors.put(lock, state == null ? missing : "it has no leader; name a lock of mode Leader");
            }
        }
        for (String lock : mutexLockNames()) {
            String state = states.get(lock);
            if (state == null || LEADER_MODE_STATES.contains(state)) {
                errors.put(lock, state == null ? missing : "it has no keys; name a lock of mode Mutex");
            }
        }
        return errors;
    }

    private List<String> leaderLockNames() {
        return withLockNameFromPropertyIfInEffect(
                List.copyOf(elections.lockNames()),
                StarterProperties.LEADER_LOCK_NAME_PROPERTY,
                OptionalLibrary.SPRING_INTEGRATION);
    }

    private List<String> mutexLockNames() {
        List<String> locks = withLockNameFromPropertyIfInEffect(
                guardedMethodRegistry.mutexLockNames(),
                StarterProperties.MUTEX_LOCK_NAME_PROPERTY,
                OptionalLibrary.SPRING_INTEGRATION);
        locks = withLockNameFromPropertyIfInEffect(
                locks, StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY, OptionalLibrary.SHEDLOCK);
        return withLockNameFromPropertyIfInEffect(
                locks, StarterProperties.SHEDLOCK_MIGRATION_PROPERTY, OptionalLibrary.SHEDLOCK);
    }

    /**
     * Adds the lock that a property names to a copy of the list. It does so only if {@code holdfast.url} is set and the
     * library that uses the property is present. Without the library, the application may be using the property for a
     * purpose of its own.
     */
    private List<String> withLockNameFromPropertyIfInEffect(
            List<String> locks, String property, OptionalLibrary library) {
        List<String> all = new ArrayList<>(locks);
        if (library.isPresent()
                && StarterProperties.read(environment, StarterProperties.SIDECAR_URL_PROPERTY)
                        .isPresent()) {
            StarterProperties.read(environment, property).ifPresent(all::add);
        }
        return all;
    }

    @Override
    public void afterSingletonsInstantiated() {
        if (leaderLockNames().isEmpty() && mutexLockNames().isEmpty()) {
            return;
        }
        holdfastProvider.ifUnique(holdfast -> {
            if (!holdfast.isInMemory()) {
                rejectWrongModes(holdfast);
                Thread thread = new Thread(() -> warnOfConfigurationErrors(holdfast), "holdfast-check");
                thread.setDaemon(true);
                thread.start();
            }
        });
    }

    private void rejectWrongModes(Holdfast holdfast) {
        try {
            Map<String, String> states = holdfast.states();
            findConfigurationErrors(states).forEach((lock, error) -> {
                if (states.containsKey(lock)) {
                    throw new IllegalStateException(lock + " cannot be used: " + error);
                }
            });
        } catch (HoldfastException e) {
            LOG.log(Level.DEBUG, "the sidecar may still be starting", e);
        }
    }

    private void warnOfConfigurationErrors(Holdfast holdfast) {
        for (int attempt = 1; ; attempt++) {
            try {
                findConfigurationErrors(holdfast.states())
                        .forEach((lock, error) -> LOG.log(Level.WARNING, "{0} cannot be used: {1}", lock, error));
                return;
            } catch (HoldfastException e) {
                if (attempt == MAX_STARTUP_CHECK_ATTEMPTS) {
                    LOG.log(Level.WARNING, "no lock can be used: {0}", e.getMessage());
                    return;
                }
            }
            try {
                Thread.sleep(500);
            } catch (InterruptedException e) {
                return;
            }
        }
    }
}
