package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.Injection.Addition;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.util.Optional;

/**
 * One resource of a pod's own {@code spec.resources}. The requests of the containers must not add up to more than the
 * pod's.
 *
 * <p>If a pod has any limit there, the API server sets a missing request to that sum before it calls the webhook. Such a
 * request grows with the sidecar's, up to the pod's limit. Any other request is the user's, and stays.
 */
record PodBudget(PodSpec pod, ComputeResource resource) {

    static boolean runsAlways(Container init) {
        return "Always".equals(init.getRestartPolicy());
    }

    /** How much more the pod's sidecars may request. */
    long room() {
        Optional<Long> most =
                isDefaulted() ? resource.limitIn(pod.getResources()) : resource.requestIn(pod.getResources());
        return most.map(amount -> Math.max(0, amount - ofContainers())).orElse(ComputeResource.ENDLESS);
    }

    /**
     * Raises the pod's request, if the API server has set it.
     *
     * @param ofSidecar how much more the sidecar requests than in this pod
     * @param ofWait the request of a new init container that runs beside the sidecar
     */
    Optional<Addition> growth(long ofSidecar, long ofWait) {
        long present = ofContainers();
        long more = Math.min(room(), ofSidecar + Math.max(0, ofWait - present));
        return isDefaulted() && more > 0
                ? Optional.of(new Addition("/spec/resources/requests/" + resource.key, resource.format(present + more)))
                : Optional.empty();
    }

    /** Whether the pod has a request that does not depend on its containers. */
    boolean isFixed() {
        return resource.requestIn(pod.getResources()).isPresent() && !isDefaulted();
    }

    /** A user who writes exactly the sum looks the same, and needs the same. */
    private boolean isDefaulted() {
        ResourceRequirements whole = pod.getResources();
        return whole != null
                && !whole.getLimits().isEmpty()
                && resource.in(whole.getRequests()).equals(Optional.of(ofContainers()));
    }

    /** As Kubernetes adds them: an ordinary init container runs beside the sidecars before it. */
    private long ofContainers() {
        long sidecars = 0;
        long duringInit = 0;
        for (Container init : pod.getInitContainers()) {
            if (runsAlways(init)) {
                sidecars += requestOf(init);
            } else {
                duringInit = Math.max(duringInit, sidecars + requestOf(init));
            }
        }
        return Math.max(
                duringInit,
                sidecars
                        + pod.getContainers().stream()
                                .mapToLong(this::requestOf)
                                .sum());
    }

    private long requestOf(Container container) {
        return resource.requestIn(container.getResources()).orElse(0L);
    }
}
