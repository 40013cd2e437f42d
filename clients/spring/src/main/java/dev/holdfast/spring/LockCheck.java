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
 * Verifies that the sidecar has each lock that the application uses, in the right mode. Runs at startup and for the
 * health indicator. Thread-safe.
 */
final class LockCheck implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(LockCheck.class.getName());

    // The lock states that reveal a lock's mode. Other states, such as Stopping, occur in all modes.
    private static final Set<String> OF_LEADERS = Set.of("Leading", "Following");
    private static final Set<String> OF_OTHERS = Set.of("Serving", "OtherShardCount");

    private static final int ATTEMPTS = 10;

    private final ObjectProvider<Holdfast> clients;
    private final Environment environment;
    private final Guards guards;
    private final JoinedElections elections;

    LockCheck(ObjectProvider<Holdfast> clients, Environment environment, Guards guards, JoinedElections elections) {
        this.clients = clients;
        this.environment = environment;
        this.guards = guards;
        this.elections = elections;
    }

    /**
     * The outcome of a health check.
     *
     * @param details the state of each lock, or its configuration error, by lock name
     */
    record Result(boolean isUp, Map<String, String> details) {}

    /**
     * Queries the sidecar for the health indicator. The result is down if a lock is misconfigured or has no quorum.
     *
     * @throws HoldfastException if the sidecar does not respond
     */
    Result check(Holdfast holdfast) {
        Map<String, String> details = new TreeMap<>(holdfast.states());
        Map<String, String> mistakes = holdfast.isInMemory() ? Map.of() : mistakes(details);
        details.putAll(mistakes);
        return new Result(mistakes.isEmpty() && !details.containsValue("NoQuorum"), details);
    }

    private Map<String, String> mistakes(Map<String, String> states) {
        Map<String, String> mistakes = new TreeMap<>();
        String missing = "this pod has only the locks " + states.keySet()
                + "; correct the name, or add it to the annotation holdfast.dev/locks";
        for (String lock : leaders()) {
            String state = states.get(lock);
            if (state == null || OF_OTHERS.contains(state)) {
                mistakes.put(lock, state == null ? missing : "it has no leader; name a lock of mode Leader");
            }
        }
        for (String lock : mutexes()) {
            String state = states.get(lock);
            if (state == null || OF_LEADERS.contains(state)) {
                mistakes.put(lock, state == null ? missing : "it has no keys; name a lock of mode Mutex");
            }
        }
        return mistakes;
    }

    private List<String> leaders() {
        return withProperty(List.copyOf(elections.locks()), StarterProperties.LEADER, OptionalLibrary.INTEGRATION);
    }

    private List<String> mutexes() {
        List<String> locks = withProperty(guards.mutexes(), StarterProperties.LOCK, OptionalLibrary.INTEGRATION);
        locks = withProperty(locks, StarterProperties.SHEDLOCK, OptionalLibrary.SHEDLOCK);
        return withProperty(locks, StarterProperties.SHEDLOCK_MIGRATION, OptionalLibrary.SHEDLOCK);
    }

    /**
     * Returns the locks plus the one that a property names, if the property's library is present and
     * {@code holdfast.url} is set. Without the library, the application may be using the property for a purpose of its
     * own.
     */
    private List<String> withProperty(List<String> locks, String property, OptionalLibrary library) {
        List<String> all = new ArrayList<>(locks);
        if (library.isPresent()
                && StarterProperties.read(environment, StarterProperties.URL).isPresent()) {
            StarterProperties.read(environment, property).ifPresent(all::add);
        }
        return all;
    }

    @Override
    public void afterSingletonsInstantiated() {
        if (leaders().isEmpty() && mutexes().isEmpty()) {
            return;
        }
        clients.ifUnique(holdfast -> {
            if (!holdfast.isInMemory()) {
                Thread thread = new Thread(() -> warn(holdfast), "holdfast-check");
                thread.setDaemon(true);
                thread.start();
            }
        });
    }

    private void warn(Holdfast holdfast) {
        for (int attempt = 1; ; attempt++) {
            try {
                mistakes(holdfast.states())
                        .forEach((lock, mistake) -> LOG.log(Level.WARNING, "{0} cannot be used: {1}", lock, mistake));
                return;
            } catch (HoldfastException e) {
                if (attempt == ATTEMPTS) {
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
