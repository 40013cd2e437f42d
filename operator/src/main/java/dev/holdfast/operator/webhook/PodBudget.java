package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.Injection.Addition;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.util.Optional;

/**
 * Accounts for CPU or memory in a pod's pod-level {@code spec.resources}. The containers' requests must not add up to
 * more than the pod-level request.
 *
 * <p>If the pod has any pod-level limit, the API server defaults a missing request to the containers' sum before it
 * calls the webhook. Such a defaulted request is raised for the sidecar, up to the pod's limit. A request that the user
 * has set is never changed.
 */
record PodBudget(PodSpec pod, ComputeResource resource) {

    static boolean runsAlways(Container init) {
        return "Always".equals(init.getRestartPolicy());
    }

    /** Returns how much more the pod's sidecars may request without exceeding the pod-level resources. */
    long room() {
        Optional<Long> most =
                isDefaulted() ? resource.limitIn(pod.getResources()) : resource.requestIn(pod.getResources());
        return most.map(amount -> Math.max(0, amount - ofContainers())).orElse(ComputeResource.ENDLESS);
    }

    /**
     * Returns a patch that raises the pod-level request, if the API server defaulted it.
     *
     * @param ofSidecar the amount by which the sidecar's request increases
     * @param ofWait the request of a new init container that runs alongside the sidecar
     */
    Optional<Addition> growth(long ofSidecar, long ofWait) {
        long present = ofContainers();
        long more = Math.min(room(), ofSidecar + Math.max(0, ofWait - present));
        return isDefaulted() && more > 0
                ? Optional.of(new Addition("/spec/resources/requests/" + resource.key, resource.format(present + more)))
                : Optional.empty();
    }

    /** Whether the user has set a pod-level request, as opposed to one that is derived from the containers. */
    boolean isFixed() {
        return resource.requestIn(pod.getResources()).isPresent() && !isDefaulted();
    }

    /**
     * Whether the pod-level request appears to be defaulted by the API server. A user-written request that equals the
     * containers' sum is indistinguishable, and needs the same increase.
     */
    private boolean isDefaulted() {
        ResourceRequirements whole = pod.getResources();
        return whole != null
                && !whole.getLimits().isEmpty()
                && resource.in(whole.getRequests()).equals(Optional.of(ofContainers()));
    }

    /**
     * Returns the containers' effective request as Kubernetes computes it. A regular init container counts together
     * with the native sidecars that precede it.
     */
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
