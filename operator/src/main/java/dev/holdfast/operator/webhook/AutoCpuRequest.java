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
 * The sidecar's automatic CPU request: a tenth of the pod's, or what its locks need. The kernel divides a pod's
 * CPU by the requests of its containers, so a busy application leaves its sidecar only that share.
 *
 * <p>A later webhook, such as that of the Vertical Pod Autoscaler, may raise the application's request. The API server
 * then calls this one again.
 */
final class AutoCpuRequest {
    /** In millicores. With this much, a sidecar starts within half a minute even if it gets no more than its request. */
    private static final long GREATEST = 100;

    /** In millicores. With less, several elections that begin or move at once outlast their leases; see the report cpu.md. */
    private static final int OF_SEVERAL_ELECTIONS = 20;

    /** Notes the request that this webhook chose, so that it recognizes one that somebody else has set since. */
    private static final String VARIABLE = "HOLDFAST_AUTO_CPU_REQUEST";

    private AutoCpuRequest() {}

    /** What the locks need, in millicores. */
    static int ofLocks(int locksAndShards, long leaderLocks) {
        return locksAndShards + (leaderLocks > 1 ? OF_SEVERAL_ELECTIONS : 0);
    }

    /** The chart's values, with the automatic request if that is greater. */
    static ResourceRequirements raise(PodSpec pod, int ofLocks, ResourceRequirements configured) {
        long request = wanted(pod, 0, ofLocks);
        return request <= CPU.in(configured.getRequests()).orElse(0L)
                ? configured
                : new ResourceRequirementsBuilder(configured)
                        .addToRequests(CPU.key, new Quantity(CPU.format(request)))
                        .build();
    }

    /**
     * A new sidecar, with the note if its request follows the containers'. It does not under a fixed request of the pod,
     * which would look like one of the API server once the sidecar has filled it.
     */
    static Container noted(Pod pod, Container sidecar) {
        return CPU.requestIn(sidecar.getResources())
                .filter(_ -> !isAsked(pod) && !new PodBudget(pod.getSpec(), CPU).isFixed())
                .map(request ->
                        new ContainerBuilder(sidecar).addToEnv(note(request)).build())
                .orElse(sidecar);
    }

    /**
     * Raises the request of the sidecar that the pod has already, if it is still automatic and now too low. Apply it
     * before any init container or variable is inserted. A request up to the sidecar's limit meets every LimitRange that
     * the lower one met.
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

    /** @param ofSidecar the request of the sidecar that the pod has already, which does not count */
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
