package dev.holdfast.sidecar.history;

import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Collectors;

/**
 * Everything that applications observed of their locks, and all disturbances. Times are in nanoseconds, from one
 * monotonic clock. Thread-safe.
 */
final class History {

    private final long start = System.nanoTime();
    private final Queue<Event> events = new ConcurrentLinkedQueue<>();

    /** One lease of a Leader lock, or of a key as {@code lock/key}. */
    record Lease(String lock, long token) {}

    /** One part of the application in a pod. Two parts of one pod share the pod's leases, unless both are workers. */
    record Client(String pod, String part, boolean followsEvents, boolean isWorker) {
        Client(String pod, String part, boolean followsEvents) {
            this(pod, part, followsEvents, false);
        }

        static Client worker(String pod, String id) {
            return new Client(pod, "worker " + id, false, true);
        }
    }

    /** What a disturbance means for the leases of its pod. */
    enum Effect {
        /** The sidecar hands over in order. */
        HANDOVER,
        /** The sidecar hands over, because its application is unhealthy. */
        UNHEALTHY,
        /** The sidecar cannot renew for a whole lease. */
        VANISHED,
        /** The leases may survive. */
        NONE
    }

    sealed interface Event {
        long at();
    }

    /** An answer reports a held lease. The client relies on it from its arrival until {@code until}. */
    record Held(Client client, Lease lease, long requestedAt, long at, long until) implements Event {
        @Override
        public String toString() {
            return "from %.3f to %.3f s the %s of %s holds %s with token %d"
                    .formatted(at / 1e9, until / 1e9, client.part, client.pod, lease.lock, lease.token);
        }
    }

    /** The stream of events has ended a lease, the stream itself has ended, or a worker has crashed. The client has stopped. */
    record Lost(Client client, Lease lease, long at) implements Event {}

    /** The application of the pod has stopped, and reports that to its sidecar next. */
    record Stopped(Lease lease, long at) implements Event {}

    /** The application has died, so it no longer renews its key. */
    record Abandoned(Lease lease, long at) implements Event {}

    /** A caller requested a key with autoRenew, and hung up without reading the answer. */
    record HungUp(String lock, long at) implements Event {}

    /** A list that checks fencing tokens acknowledged a write. */
    record Written(Lease lease, String entry, long at) implements Event {}

    /** The final content of that list. */
    record FinalContent(String lock, List<String> entries, long at) implements Event {}

    /** A disturbance of a pod or of a Redis node. An empty lock means all locks. */
    record Disturbance(Effect effect, String what, String pod, String lock, long at, long until) implements Event {
        @Override
        public String toString() {
            return "from %.3f to %.3f s %s: %s (%s)".formatted(at / 1e9, until / 1e9, pod, what, effect);
        }
    }

    /** The last fault is over. */
    record FaultsEnded(long at) implements Event {}

    long now() {
        return System.nanoTime() - start;
    }

    void add(Event event) {
        events.add(event);
    }

    /** All events, in the order of their times. */
    List<Event> events() {
        return events.stream().sorted(Comparator.comparingLong(Event::at)).toList();
    }

    /** One line for each event. */
    @Override
    public String toString() {
        return events().stream()
                .map(event -> "%.4f %s%n".formatted(event.at() / 1e9, event))
                .collect(Collectors.joining());
    }
}
