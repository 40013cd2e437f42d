package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.SidecarVariables;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.IntOrString;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.IntPredicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The ports on which a pod's sidecar listens.
 *
 * @param apiPort the port for the application, on 127.0.0.1
 * @param healthPort the port for probes and metrics
 */
record SidecarPorts(int apiPort, int healthPort) {
    static final int DEFAULT_API_PORT = SidecarVariables.USUAL_PORT;

    /**
     * The first port to try if the default is taken. It is far from the default of 4040, because Spark uses that port
     * and then 4041, 4042 and so on. It is also below Linux's ephemeral port range.
     */
    private static final int FIRST_FALLBACK_PORT = 14_040;

    /** The lowest port that the unprivileged sidecar can bind. */
    private static final int MIN_PORT = 1024;

    private static final int MAX_PORT = 65_535;
    private static final Pattern PORT_PATTERN = Pattern.compile("\\d{1,5}");

    /**
     * Chooses the ports from the pod's annotations, avoiding those of the application. An existing sidecar keeps its
     * ports.
     *
     * @param declaredPorts the application's ports, from {@link DeclaredPorts}
     */
    static SidecarPorts of(Pod pod, Map<Integer, String> declaredPorts) throws PodRejectedException {
        Optional<SidecarAnnotation> api = SidecarAnnotation.of(pod, PodContract.PORT_ANNOTATION);
        Optional<SidecarAnnotation> health = SidecarAnnotation.of(pod, PodContract.HEALTH_PORT_ANNOTATION);
        Optional<Container> sidecar = SidecarContainer.findIn(pod.getSpec());
        if (sidecar.isPresent()) {
            SidecarPorts present = fromContainer(sidecar.get());
            requireMatchesExistingPort(api, present.apiPort);
            requireMatchesExistingPort(health, present.healthPort);
            return present;
        }
        Optional<Integer> requestedHealth = requestedPort(health, declaredPorts);
        Optional<Integer> requestedApi = requestedPort(api, declaredPorts);
        if (requestedApi.isPresent() && requestedApi.equals(requestedHealth)) {
            throw PodRejections.badPort(
                    health.orElseThrow(), "as is " + PodContract.PORT_ANNOTATION + "; the sidecar needs two ports");
        }
        IntPredicate isFree = port -> !declaredPorts.containsKey(port) && port != requestedHealth.orElse(0);
        int chosen = requestedApi.isPresent()
                ? requestedApi.get()
                : firstFreePort(DEFAULT_API_PORT, FIRST_FALLBACK_PORT, isFree);
        return new SidecarPorts(
                chosen,
                requestedHealth.isPresent()
                        ? requestedHealth.get()
                        : firstFreePort(chosen + 1, FIRST_FALLBACK_PORT + 1, isFree.and(port -> port != chosen)));
    }

    /**
     * Returns the preferred port if it is free, or else the first free fallback port. One always exists, because the
     * request size limit keeps a pod from declaring all ports.
     */
    private static int firstFreePort(int preferred, int fallbackStart, IntPredicate isFree) {
        return IntStream.concat(IntStream.of(preferred), IntStream.rangeClosed(fallbackStart, MAX_PORT))
                .filter(port -> port <= MAX_PORT && isFree.test(port))
                .findFirst()
                .orElseThrow();
    }

    private static Optional<Integer> requestedPort(
            Optional<SidecarAnnotation> setting, Map<Integer, String> declaredPorts) throws PodRejectedException {
        if (setting.isEmpty()) {
            return Optional.empty();
        }
        int port = parsePort(setting.get());
        if (declaredPorts.containsKey(port)) {
            throw PodRejections.badPort(
                    setting.get(),
                    "but " + declaredPorts.get(port) + " uses that port; write a free one for the sidecar, or"
                            + " remove the annotation");
        }
        return Optional.of(port);
    }

    private static int parsePort(SidecarAnnotation sidecarAnnotation) throws PodRejectedException {
        int port = PORT_PATTERN.matcher(sidecarAnnotation.value()).matches()
                ? Integer.parseInt(sidecarAnnotation.value())
                : 0;
        if (port < MIN_PORT || port > MAX_PORT) {
            throw PodRejections.badPort(
                    sidecarAnnotation,
                    "which is no port for the sidecar; write one number from " + MIN_PORT + " to " + MAX_PORT
                            + ", such as \"" + FIRST_FALLBACK_PORT + '"');
        }
        return port;
    }

    private static void requireMatchesExistingPort(Optional<SidecarAnnotation> setting, int port)
            throws PodRejectedException {
        if (setting.isPresent() && parsePort(setting.get()) != port) {
            throw PodRejections.badPort(
                    setting.get(),
                    "but the pod is a copy of one whose sidecar has port " + port
                            + "; remove the init container \"holdfast\" from the copy");
        }
    }

    /**
     * Reads the ports of an existing sidecar. Falls back to the defaults, because a copy of a stored pod may have no
     * port variables.
     */
    private static SidecarPorts fromContainer(Container sidecar) {
        int api = portFromEnv(sidecar, SidecarVariables.PORT).orElse(DEFAULT_API_PORT);
        return new SidecarPorts(
                api, portFromEnv(sidecar, SidecarVariables.HEALTH_PORT).orElse(api + 1));
    }

    private static Optional<Integer> portFromEnv(Container sidecar, String name) {
        return sidecar.getEnv().stream()
                .filter(variable -> name.equals(variable.getName()))
                .map(EnvVar::getValue)
                .filter(Objects::nonNull)
                .filter(PORT_PATTERN.asMatchPredicate())
                .map(Integer::valueOf)
                .findFirst();
    }

    /** The value of {@code HOLDFAST_URL}. */
    String url() {
        return "http://127.0.0.1:" + apiPort;
    }

    /**
     * Returns a warning for each sidecar port that another container declares. That can only be a container that was
     * added after the sidecar, for example by another webhook.
     */
    List<String> portConflictWarnings(Map<Integer, String> declaredPorts) {
        return IntStream.of(apiPort, healthPort)
                .filter(declaredPorts::containsKey)
                .mapToObj(port -> declaredPorts.get(port) + " declares port " + port + " of Holdfast's sidecar; set "
                        + (port == apiPort ? PodContract.PORT_ANNOTATION : PodContract.HEALTH_PORT_ANNOTATION))
                .toList();
    }

    /**
     * Returns a copy of the sidecar container with these ports in its variables, port list, probes and preStop hook.
     */
    Container applyTo(Container template) {
        Container sidecar = new ContainerBuilder(template)
                .editMatchingEnv(variable -> SidecarVariables.PORT.equals(variable.getName()))
                .withValue(Integer.toString(apiPort))
                .endEnv()
                .editMatchingEnv(variable -> SidecarVariables.HEALTH_PORT.equals(variable.getName()))
                .withValue(Integer.toString(healthPort))
                .endEnv()
                .editFirstPort()
                .withContainerPort(healthPort)
                .endPort()
                .build();
        Stream.of(sidecar.getStartupProbe(), sidecar.getLivenessProbe())
                .filter(Objects::nonNull)
                .forEach(probe -> probe.getHttpGet().setPort(new IntOrString(healthPort)));
        sidecar.getLifecycle().getPreStop().getHttpGet().setPort(new IntOrString(healthPort));
        return sidecar;
    }
}
