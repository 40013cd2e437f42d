package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ProbePaths;
import dev.holdfast.crds.DistributedLockSpec.AppHealth;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerPort;
import io.fabric8.kubernetes.api.model.GRPCAction;
import io.fabric8.kubernetes.api.model.HTTPGetAction;
import io.fabric8.kubernetes.api.model.IntOrString;
import io.fabric8.kubernetes.api.model.LifecycleHandler;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Probe;
import io.fabric8.kubernetes.api.model.TCPSocketAction;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the TCP ports that a pod's application uses according to its container ports, probes, lifecycle hooks and
 * {@code appHealth} checks.
 */
final class DeclaredPorts {
    private static final String SIDECAR_HEALTH_PORT_NAME = "holdfast-health";

    private DeclaredPorts() {}

    /** Returns each declared port, mapped to a description of the container or lock that declares it. */
    static Map<Integer, String> of(PodSpec pod, List<RequestedLock> locks) {
        Map<Integer, String> ports = new HashMap<>();
        Stream.concat(pod.getContainers().stream(), pod.getInitContainers().stream())
                .filter(container -> !PodContract.SIDECAR.equals(container.getName()))
                .forEach(container -> portsIn(container)
                        .forEach(port -> ports.putIfAbsent(port, "container \"" + container.getName() + '"')));
        for (RequestedLock lock : locks) {
            AppHealth health = lock.spec().appHealth();
            if (health != null) {
                ports.putIfAbsent(health.httpGet().port(), "appHealth of lock \"" + lock.name() + '"');
            }
        }
        return ports;
    }

    private static Stream<Integer> portsIn(Container container) {
        Stream<Integer> listed = container.getPorts().stream()
                .filter(port -> !"UDP".equals(port.getProtocol()) && !"SCTP".equals(port.getProtocol()))
                .filter(port -> !SIDECAR_HEALTH_PORT_NAME.equals(port.getName()))
                .map(ContainerPort::getContainerPort)
                .filter(Objects::nonNull);
        Stream<Integer> probed = Stream.of(
                        container.getStartupProbe(), container.getLivenessProbe(), container.getReadinessProbe())
                .filter(Objects::nonNull)
                .flatMap(DeclaredPorts::portsIn);
        Stream<Integer> hooked = Stream.ofNullable(container.getLifecycle())
                .flatMap(hooks -> Stream.of(hooks.getPostStart(), hooks.getPreStop()))
                .filter(Objects::nonNull)
                .map(LifecycleHandler::getHttpGet)
                .flatMap(DeclaredPorts::portsIn);
        return Stream.of(listed, probed, hooked).flatMap(ports -> ports);
    }

    private static Stream<Integer> portsIn(Probe probe) {
        Stream<Integer> tcp = Stream.ofNullable(probe.getTcpSocket())
                .map(TCPSocketAction::getPort)
                .flatMap(DeclaredPorts::numericPort);
        Stream<Integer> grpc =
                Stream.ofNullable(probe.getGrpc()).map(GRPCAction::getPort).filter(Objects::nonNull);
        return Stream.of(portsIn(probe.getHttpGet()), tcp, grpc).flatMap(ports -> ports);
    }

    private static Stream<Integer> portsIn(@Nullable HTTPGetAction request) {
        return request == null
                ? Stream.empty()
                : numericPort(request.getPort())
                        .filter(port -> !isSidecarProbeTarget(Objects.requireNonNullElse(request.getPath(), ""), port));
    }

    /**
     * Whether an HTTP probe of an application container calls the sidecar, so that its port does not count as the
     * application's. Such a probe is either left over from {@link StopOnLoss} in a copied pod, or was written by a user
     * to call the sidecar's startup or liveness path.
     */
    private static boolean isSidecarProbeTarget(String path, int port) {
        return path.equals(ProbePaths.HELD)
                || (port == SidecarPorts.DEFAULT_API_PORT + 1
                        && (path.startsWith(ProbePaths.STARTUP) || path.equals(ProbePaths.LIVE)));
    }

    /**
     * Returns the port if it is numeric. A named port is skipped, because the container lists it among its ports
     * anyway.
     */
    private static Stream<Integer> numericPort(@Nullable IntOrString port) {
        return port == null ? Stream.empty() : Stream.ofNullable(port.getIntVal());
    }
}
