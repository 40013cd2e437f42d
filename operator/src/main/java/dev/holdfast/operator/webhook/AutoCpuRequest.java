package dev.holdfast.operator.webhook;

import static dev.holdfast.operator.webhook.ComputeResource.CPU;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.ResourceRequirementsBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Computes the sidecar's automatic CPU request: a tenth of the pod's request, or what its locks need if that is more.
 * The kernel divides a pod's CPU in proportion to its containers' requests, so a busy application leaves the sidecar
 * only that share.
 *
 * <p>A later webhook, such as the Vertical Pod Autoscaler's, may raise the application's request. The API server then
 * reinvokes this webhook, which raises the sidecar's request too.
 */
final class AutoCpuRequest {
    /**
     * The upper limit of the automatic request. With this much CPU, a sidecar starts within 30 seconds even if it gets
     * no more than its request.
     */
    private static final long MAX_REQUEST_MILLICORES = 100;

    /**
     * The CPU that is added to the sidecar's request if the pod has more than one leader election. With less CPU,
     * elections that start or change their leader at the same time take longer than their lease duration; see
     * benchmarks/reports/cpu.md.
     */
    private static final int MULTI_ELECTION_EXTRA_MILLICORES = 20;

    /**
     * The environment variable that records the request that this webhook chose, so that it can tell when someone else
     * has changed the request.
     */
    private static final String AUTO_REQUEST_ENV_VAR = "HOLDFAST_AUTO_CPU_REQUEST";

    private AutoCpuRequest() {}

    /** Returns the CPU request that a pod's locks need, in millicores. */
    static int millicoresForLocks(int locksAndShards, long leaderLocks) {
        return locksAndShards + (leaderLocks > 1 ? MULTI_ELECTION_EXTRA_MILLICORES : 0);
    }

    /** Returns the chart's sidecar resources, with the CPU request raised to the automatic value if that is higher. */
    static ResourceRequirements withAutoRequest(PodSpec pod, int lockMillicores, ResourceRequirements configured) {
        long request = computeRequest(pod, 0, lockMillicores);
        return request <= CPU.amountIn(configured.getRequests()).orElse(0L)
                ? configured
                : new ResourceRequirementsBuilder(configured)
                        .addToRequests(CPU.resourceName, new Quantity(CPU.format(request)))
                        .build();
    }

    /**
     * Adds the environment variable that marks a new sidecar's CPU request as automatic, so that a reinvocation of the
     * webhook may raise that request. The variable is omitted in two cases:
     *
     * <ul>
     *   <li>An annotation sets the sidecar's request.
     *   <li>The user has set a pod-level CPU request. If the containers' requests, including the sidecar's, added up to
     *       exactly that amount, a reinvocation would mistake the pod-level request for a default of the API server and
     *       raise it.
     * </ul>
     */
    static Container withEnvVarMarkingCpuRequestAsAutomatic(Pod pod, Container sidecar) {
        return CPU.requestIn(sidecar.getResources())
                .filter(_ ->
                        !hasRequestAnnotation(pod) && !new PodLevelResources(pod.getSpec(), CPU).hasExplicitRequest())
                .map(request -> new ContainerBuilder(sidecar)
                        .addToEnv(autoRequestVariable(request))
                        .build())
                .orElse(sidecar);
    }

    /**
     * Returns a patch that raises an existing sidecar's CPU request, if it is still automatic and has become too low.
     * Apply it before any init container or environment variable is inserted, because it uses indexes. LimitRanges need
     * no new check, because the request only rises, and never above the sidecar's limit.
     */
    static List<PatchOperation> raiseExistingRequest(Pod pod, Container sidecar, int lockMillicores) {
        Optional<Long> present =
                Optional.ofNullable(sidecar.getResources()).flatMap(it -> CPU.amountIn(it.getRequests()));
        int markerIndex = present.map(request -> sidecar.getEnv().indexOf(autoRequestVariable(request)))
                .orElse(-1);
        if (markerIndex < 0 || hasRequestAnnotation(pod)) {
            return List.of();
        }
        long old = present.orElseThrow();
        PodLevelResources budget = new PodLevelResources(pod.getSpec(), CPU);
        long maxRequest = Math.min(
                old + budget.amountThatSidecarsMayStillRequest(),
                CPU.limitIn(sidecar.getResources()).orElse(MAX_REQUEST_MILLICORES));
        long request = Math.min(maxRequest, computeRequest(pod.getSpec(), old, lockMillicores));
        if (request <= old) {
            return List.of();
        }
        String path =
                "/spec/initContainers/" + pod.getSpec().getInitContainers().indexOf(sidecar);
        List<PatchOperation> patch = new ArrayList<>();
        patch.add(new PatchOperation(path + "/resources/requests/" + CPU.resourceName, CPU.format(request)));
        patch.add(new PatchOperation("replace", path + "/env/" + markerIndex, autoRequestVariable(request)));
        budget.requestIncreasePatch(request - old, 0).ifPresent(patch::add);
        return patch;
    }

    /**
     * Computes the automatic request in millicores.
     *
     * @param sidecarRequest the request of the pod's existing sidecar, which is excluded from the pod's total
     */
    private static long computeRequest(PodSpec pod, long sidecarRequest, int lockMillicores) {
        long podRequest = CPU.requestIn(pod.getResources())
                .orElseGet(() -> Stream.concat(
                                pod.getContainers().stream(),
                                pod.getInitContainers().stream().filter(PodLevelResources::isNativeSidecar))
                        .mapToLong(container ->
                                CPU.requestIn(container.getResources()).orElse(0L))
                        .sum());
        return Math.min(MAX_REQUEST_MILLICORES, Math.max((podRequest - sidecarRequest) / 10, lockMillicores));
    }

    private static boolean hasRequestAnnotation(Pod pod) {
        return SidecarAnnotation.of(pod, PodContract.CPU_REQUEST_ANNOTATION).isPresent();
    }

    private static EnvVar autoRequestVariable(long request) {
        return new EnvVar(AUTO_REQUEST_ENV_VAR, CPU.format(request), null);
    }
}
