package dev.holdfast.operator.webhook;

import dev.holdfast.contract.Start;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.PodSpec;
import java.util.Objects;

/**
 * Lets an application start beside its sidecar, because the sidecar's startup probe would delay it by more than a
 * second. The sidecar opens its socket first, so an early call waits for its answer. Only a call that comes before Java
 * has started is refused.
 */
final class QuickStart {

    private QuickStart() {}

    /** Removes the startup probe, unless a refused call would be likely, or would fail the pod. */
    static Container of(Container sidecar, Start start, PodSpec pod) {
        boolean restarts =
                Objects.requireNonNullElse(pod.getRestartPolicy(), "Always").equals("Always");
        // An init container often calls once, as its first act.
        boolean hasOwnInit = !pod.getInitContainers().isEmpty();
        boolean isThrottled = sidecar.getResources().getLimits().containsKey("cpu");
        if (start != Start.Always || !restarts || hasOwnInit || isThrottled) {
            return sidecar;
        }
        return new ContainerBuilder(sidecar)
                .withStartupProbe(null)
                // Otherwise the first probe would often fail, with a warning among the pod's Events.
                .editLivenessProbe()
                .withInitialDelaySeconds(sidecar.getLivenessProbe().getPeriodSeconds())
                .endLivenessProbe()
                .build();
    }
}
