package dev.holdfast.e2e;

import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import io.fabric8.kubernetes.client.informers.SharedIndexInformer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Records which pods the EndpointSlice of a lock's Service names as ready, and from when on. Thread-safe. */
final class ServiceHistory implements AutoCloseable {

    private record State(Instant since, List<String> pods) {}

    private final List<State> states = new CopyOnWriteArrayList<>(List.of(new State(Instant.EPOCH, List.of())));
    private final SharedIndexInformer<EndpointSlice> informer;

    ServiceHistory(Kube kube, String service) {
        informer = kube.client()
                .discovery()
                .v1()
                .endpointSlices()
                .inNamespace(kube.namespace())
                .withLabel("kubernetes.io/service-name", service)
                .inform(new ResourceEventHandler<>() {
                    @Override
                    public void onAdd(EndpointSlice slice) {
                        states.add(new State(Instant.now(), readyPods(slice)));
                    }

                    @Override
                    public void onUpdate(EndpointSlice before, EndpointSlice slice) {
                        onAdd(slice);
                    }

                    @Override
                    public void onDelete(EndpointSlice slice, boolean isFinalStateUnknown) {
                        states.add(new State(Instant.now(), List.of()));
                    }
                });
    }

    private static List<String> readyPods(EndpointSlice slice) {
        return slice.getEndpoints() == null
                ? List.of()
                : slice.getEndpoints().stream()
                        .filter(endpoint -> endpoint.getConditions().getReady())
                        .map(endpoint -> endpoint.getTargetRef().getName())
                        .toList();
    }

    boolean listsPod(String pod) {
        return states.getLast().pods.equals(List.of(pod));
    }

    /** For how long of a period the Service did not name this pod alone. */
    Duration timeWithout(String pod, Instant from, Instant to) {
        Duration sum = Duration.ZERO;
        Instant end = to;
        for (State state : List.copyOf(states).reversed()) {
            Instant start = state.since.isAfter(from) ? state.since : from;
            if (start.isBefore(end)) {
                sum = state.pods.equals(List.of(pod)) ? sum : sum.plus(Duration.between(start, end));
                end = start;
            }
        }
        return sum;
    }

    @Override
    public void close() {
        informer.close();
    }
}
