package dev.holdfast.operator.webhook;

import static dev.holdfast.operator.webhook.ComputeResource.CPU;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.webhook.Injection.Addition;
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
    private static final long GREATEST = 100;

    /**
     * The extra request for a pod with several leader elections. With less, elections that start or move at the same
     * time take longer than their leases; see the report cpu.md.
     */
    private static final int OF_SEVERAL_ELECTIONS = 20;

    /**
     * The environment variable that records the request that this webhook chose, so that it can tell when someone else
     * has changed the request.
     */
    private static final String VARIABLE = "HOLDFAST_AUTO_CPU_REQUEST";

    private AutoCpuRequest() {}

    /** Returns the CPU request that a pod's locks need, in millicores. */
    static int ofLocks(int locksAndShards, long leaderLocks) {
        return locksAndShards + (leaderLocks > 1 ? OF_SEVERAL_ELECTIONS : 0);
    }

    /** Returns the chart's sidecar resources, with the CPU request raised to the automatic value if that is higher. */
    static ResourceRequirements raise(PodSpec pod, int ofLocks, ResourceRequirements configured) {
        long request = wanted(pod, 0, ofLocks);
        return request <= CPU.in(configured.getRequests()).orElse(0L)
                ? configured
                : new ResourceRequirementsBuilder(configured)
                        .addToRequests(CPU.key, new Quantity(CPU.format(request)))
                        .build();
    }

    /**
     * Adds the environment variable that marks a new sidecar's CPU request as automatic, so that a reinvocation may
     * raise it.
     *
     * <p>The marker is omitted if an annotation sets the request, or if the user has fixed the pod-level request. Once
     * the sidecar fills that up, it could not be told apart from a request that the API server defaulted.
     */
    static Container noted(Pod pod, Container sidecar) {
        return CPU.requestIn(sidecar.getResources())
                .filter(_ -> !isAsked(pod) && !new PodBudget(pod.getSpec(), CPU).isFixed())
                .map(request ->
                        new ContainerBuilder(sidecar).addToEnv(note(request)).build())
                .orElse(sidecar);
    }

    /**
     * Returns a patch that raises an existing sidecar's CPU request, if it is still automatic and has become too low.
     * Apply it before any init container or environment variable is inserted, because it uses indexes. A request up to
     * the sidecar's limit satisfies every LimitRange that the lower one did.
     */
    static List<Addition> followPod(Pod pod, Container sidecar, int ofLocks) {
        Optional<Long> present = Optional.ofNullable(sidecar.getResources()).flatMap(it -> CPU.in(it.getRequests()));
        int note =
                present.map(request -> sidecar.getEnv().indexOf(note(request))).orElse(-1);
        if (note < 0 || isAsked(pod)) {
            return List.of();
        }
        long old = present.orElseThrow();
        PodBudget budget = new PodBudget(pod.getSpec(), CPU);
        long most = Math.min(
                old + budget.room(), CPU.limitIn(sidecar.getResources()).orElse(GREATEST));
        long request = Math.min(most, wanted(pod.getSpec(), old, ofLocks));
        if (request <= old) {
            return List.of();
        }
        String path =
                "/spec/initContainers/" + pod.getSpec().getInitContainers().indexOf(sidecar);
        List<Addition> patch = new ArrayList<>();
        patch.add(new Addition(path + "/resources/requests/" + CPU.key, CPU.format(request)));
        patch.add(new Addition("replace", path + "/env/" + note, note(request)));
        budget.growth(request - old, 0).ifPresent(patch::add);
        return patch;
    }

    /**
     * Computes the automatic request in millicores.
     *
     * @param ofSidecar the request of the pod's existing sidecar, which is excluded from the pod's total
     */
    private static long wanted(PodSpec pod, long ofSidecar, int ofLocks) {
        long ofPod = CPU.requestIn(pod.getResources())
                .orElseGet(() -> Stream.concat(
                                pod.getContainers().stream(),
                                pod.getInitContainers().stream().filter(PodBudget::runsAlways))
                        .mapToLong(container ->
                                CPU.requestIn(container.getResources()).orElse(0L))
                        .sum());
        return Math.min(GREATEST, Math.max((ofPod - ofSidecar) / 10, ofLocks));
    }

    private static boolean isAsked(Pod pod) {
        return Setting.of(pod, PodContract.CPU_REQUEST_ANNOTATION).isPresent();
    }

    private static EnvVar note(long request) {
        return new EnvVar(VARIABLE, CPU.format(request), null);
    }
}
