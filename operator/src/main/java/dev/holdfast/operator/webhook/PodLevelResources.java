package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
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
record PodLevelResources(PodSpec pod, ComputeResource resource) {

    static boolean isNativeSidecar(Container init) {
        return "Always".equals(init.getRestartPolicy());
    }

    /** Returns how much more the pod's sidecars may request without exceeding the pod-level resources. */
    long amountThatSidecarsMayStillRequest() {
        Optional<Long> ceiling =
                isRequestDefaulted() ? resource.limitIn(pod.getResources()) : resource.requestIn(pod.getResources());
        return ceiling.map(amount -> Math.max(0, amount - effectiveContainerRequest()))
                .orElse(ComputeResource.UNLIMITED);
    }

    /**
     * Returns a patch that raises the pod-level request, if the API server defaulted it.
     *
     * @param sidecarIncrease the amount by which the sidecar's request increases
     * @param waitContainerRequest the request of a new init container that runs alongside the sidecar
     */
    Optional<PatchOperation> requestIncreasePatch(long sidecarIncrease, long waitContainerRequest) {
        long present = effectiveContainerRequest();
        long more = Math.min(
                amountThatSidecarsMayStillRequest(), sidecarIncrease + Math.max(0, waitContainerRequest - present));
        return isRequestDefaulted() && more > 0
                ? Optional.of(new PatchOperation(
                        "/spec/resources/requests/" + resource.resourceName, resource.format(present + more)))
                : Optional.empty();
    }

    /** Whether the user has set a pod-level request, as opposed to one that is derived from the containers. */
    boolean hasExplicitRequest() {
        return resource.requestIn(pod.getResources()).isPresent() && !isRequestDefaulted();
    }

    /**
     * Whether the pod-level request appears to be defaulted by the API server, because it equals the containers' sum. A
     * user-written request of that amount cannot be told apart, and must be raised too to make room for the sidecar.
     */
    private boolean isRequestDefaulted() {
        ResourceRequirements whole = pod.getResources();
        return whole != null
                && !whole.getLimits().isEmpty()
                && resource.amountIn(whole.getRequests()).equals(Optional.of(effectiveContainerRequest()));
    }

    /**
     * Returns the containers' effective request as Kubernetes computes it. A regular init container counts together
     * with the native sidecars that precede it.
     */
    private long effectiveContainerRequest() {
        long sidecars = 0;
        long duringInit = 0;
        for (Container init : pod.getInitContainers()) {
            if (isNativeSidecar(init)) {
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
