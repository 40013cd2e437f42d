package dev.holdfast.operator.lock.routing;

import dev.holdfast.crds.DistributedLockSpec;
import io.fabric8.kubernetes.api.model.ContainerPort;
import io.fabric8.kubernetes.api.model.IntOrString;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointPort;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointPortBuilder;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds the ports of a lock's Service in its holders. */
public final class ServicePorts {

    private ServicePorts() {}

    /**
     * Resolves a port of the Service to the port number that an EndpointSlice needs. A named target port is looked up
     * in the holders' containers. Empty if none of them has it.
     */
    public static Optional<EndpointPort> endpointPort(DistributedLockSpec.Port port, List<Pod> holders) {
        IntOrString target = port.targetPort() == null ? new IntOrString(port.port()) : port.targetPort();
        Optional<Integer> number = target.getIntVal() != null
                ? Optional.of(target.getIntVal())
                : holders.stream()
                        .flatMap(pod -> containerPort(pod, target.getStrVal()).stream())
                        .findFirst();
        return number.map(resolved -> new EndpointPortBuilder()
                .withName(port.name() == null ? "" : port.name())
                .withPort(resolved)
                .withProtocol("TCP")
                .build());
    }

    private static Optional<Integer> containerPort(Pod pod, String name) {
        return Stream.concat(pod.getSpec().getContainers().stream(), pod.getSpec().getInitContainers().stream())
                .flatMap(container -> container.getPorts().stream())
                .filter(port -> name.equals(port.getName()))
                .map(ContainerPort::getContainerPort)
                .findFirst();
    }
}
