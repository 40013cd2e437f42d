package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.lock.FaultSchedule.Exposure;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.api.model.PodReadinessGate;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The simulated API server state (the content of etcd) for one lock. A write replaces the object instead of mutating
 * it, so a cache can keep the old version.
 */
final class SimulatedApi {

    static final String LOCK = "pay";
    static final String CONDITION_TYPE = PodContract.conditionType(LOCK);

    /** The second at which the pods started. */
    static final int POD_START_SECOND = -3600;

    /** The Kubernetes nodes whose condition {@code Ready} is {@code Unknown}. */
    final Set<String> lostNodes = new HashSet<>();

    private final Map<String, Pod> pods = new TreeMap<>();
    private DistributedLock lock = new DistributedLock();

    /** The EndpointSlice: whether each pod in it is ready. */
    private Map<String, Boolean> endpoints = Map.of();

    private long version;
    private long podsVersion;

    SimulatedApi(FaultSchedule schedule) {
        String exposure = switch (schedule.exposed()) {
            case SERVICE -> ", exposure: {service: {ports: [{port: 80}]}}";
            case GATE -> ", exposure: {readinessGate: Holder}";
            case NONE -> "";
        };
        lock.setMetadata(new ObjectMetaBuilder()
                .withName(LOCK)
                .withUid(LOCK)
                .withResourceVersion("0")
                .build());
        lock.setSpec(Serialization.unmarshal(
                "---\n{holders: %d, leaseDuration: %ds%s}"
                        .formatted(schedule.holders(), schedule.leaseSeconds(), exposure),
                DistributedLockSpec.class));
        for (int i = 0; i < schedule.pods(); i++) {
            String name = "pod-" + i;
            pods.put(
                    name,
                    new PodBuilder()
                            .withNewMetadata()
                            .withName(name)
                            .withUid(name)
                            .addToAnnotations(PodContract.LOCKS_ANNOTATION, LOCK)
                            .endMetadata()
                            .withNewSpec()
                            .withNodeName(name)
                            .withReadinessGates(
                                    schedule.exposed() == Exposure.GATE
                                            ? List.of(new PodReadinessGate(CONDITION_TYPE))
                                            : List.of())
                            .endSpec()
                            .withNewStatus()
                            .withPhase("Running")
                            .endStatus()
                            .build());
        }
    }

    List<String> podNames() {
        return List.copyOf(pods.keySet());
    }

    List<Pod> pods() {
        return List.copyOf(pods.values());
    }

    /** Rises with each change of a pod. */
    long podsVersion() {
        return podsVersion;
    }

    Pod pod(String name) {
        return Objects.requireNonNull(pods.get(name));
    }

    /** Like the API server, it makes no new version for a patch that changes nothing. */
    void patch(String name, Consumer<Pod> change) {
        Pod changed = new PodBuilder(pod(name)).build();
        change.accept(changed);
        if (!changed.equals(pod(name))) {
            podsVersion = ++version;
            changed.getMetadata().setResourceVersion(Long.toString(version));
            pods.put(name, changed);
        }
    }

    DistributedLock lock() {
        return lock;
    }

    void writeStatus(DistributedLockStatus status) {
        DistributedLock changed = new DistributedLock();
        changed.setMetadata(new ObjectMetaBuilder(lock.getMetadata())
                .withResourceVersion(Long.toString(++version))
                .build());
        changed.setSpec(lock.getSpec());
        changed.setStatus(status);
        lock = changed;
    }

    Map<String, Boolean> endpoints() {
        return endpoints;
    }

    void writeEndpoints(Map<String, Boolean> updated) {
        endpoints = updated;
    }

    static Optional<PodCondition> condition(Pod pod, String type) {
        for (PodCondition condition : pod.getStatus().getConditions()) {
            if (condition.getType().equals(type)) {
                return Optional.of(condition);
            }
        }
        return Optional.empty();
    }

    static boolean isTrue(Pod pod, String type) {
        return condition(pod, type).filter(it -> it.getStatus().equals("True")).isPresent();
    }

    static void setCondition(Pod pod, String type, boolean status, String reason, String message, int since) {
        PodCondition condition = condition(pod, type).orElseGet(PodCondition::new);
        if (condition.getType() == null) {
            pod.getStatus().getConditions().add(condition);
        }
        condition.setType(type);
        condition.setStatus(status ? "True" : "False");
        condition.setReason(reason.isEmpty() ? null : reason);
        condition.setMessage(message);
        condition.setLastTransitionTime(Timeline.timestamp(since));
    }

    static boolean hasHolderLabel(Pod pod) {
        return pod.getMetadata().getLabels().containsKey(PodContract.holderLabel(LOCK));
    }
}
