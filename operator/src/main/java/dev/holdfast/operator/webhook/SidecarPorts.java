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
 * Where a pod's sidecar listens.
 *
 * @param api for the application, on 127.0.0.1
 * @param health for probes and metrics
 */
record SidecarPorts(int api, int health) {
    static final int USUAL_API = SidecarVariables.USUAL_PORT;

    /** Far from the usual ports, because Spark goes on with 4041, 4042 and so on. Linux gives clients higher ones. */
    private static final int SPARE = 14_040;

    /** The sidecar has no right to listen below it. */
    private static final int LEAST = 1024;

    private static final int GREATEST = 65_535;
    private static final Pattern NUMBER = Pattern.compile("\\d{1,5}");

    /** @param declared the result of {@link DeclaredPorts} */
    static SidecarPorts of(Pod pod, Map<Integer, String> declared) throws Refusal {
        Optional<Setting> api = Setting.of(pod, PodContract.PORT_ANNOTATION);
        Optional<Setting> health = Setting.of(pod, PodContract.HEALTH_PORT_ANNOTATION);
        Optional<Container> sidecar = SidecarContainer.in(pod.getSpec());
        if (sidecar.isPresent()) {
            SidecarPorts present = in(sidecar.get());
            requireSame(api, present.api);
            requireSame(health, present.health);
            return present;
        }
        Optional<Integer> askedHealth = asked(health, declared);
        Optional<Integer> askedApi = asked(api, declared);
        if (askedApi.isPresent() && askedApi.equals(askedHealth)) {
            throw Refusals.badPort(
                    health.orElseThrow(), "as is " + PodContract.PORT_ANNOTATION + "; the sidecar needs two ports");
        }
        IntPredicate isFree = port -> !declared.containsKey(port) && port != askedHealth.orElse(0);
        int chosen = askedApi.isPresent() ? askedApi.get() : first(USUAL_API, SPARE, isFree);
        return new SidecarPorts(
                chosen,
                askedHealth.isPresent()
                        ? askedHealth.get()
                        : first(chosen + 1, SPARE + 1, isFree.and(port -> port != chosen)));
    }

    /** A review is too small to declare all ports. */
    private static int first(int preferred, int otherwiseFrom, IntPredicate isFree) {
        return IntStream.concat(IntStream.of(preferred), IntStream.rangeClosed(otherwiseFrom, GREATEST))
                .filter(port -> port <= GREATEST && isFree.test(port))
                .findFirst()
                .orElseThrow();
    }

    private static Optional<Integer> asked(Optional<Setting> setting, Map<Integer, String> declared) throws Refusal {
        if (setting.isEmpty()) {
            return Optional.empty();
        }
        int port = number(setting.get());
        if (declared.containsKey(port)) {
            throw Refusals.badPort(
                    setting.get(),
                    "but " + declared.get(port) + " uses that port; write a free one for the sidecar, or"
                            + " remove the annotation");
        }
        return Optional.of(port);
    }

    private static int number(Setting setting) throws Refusal {
        int port = NUMBER.matcher(setting.text()).matches() ? Integer.parseInt(setting.text()) : 0;
        if (port < LEAST || port > GREATEST) {
            throw Refusals.badPort(
                    setting,
                    "which is no port for the sidecar; write one number from " + LEAST + " to " + GREATEST
                            + ", such as \"" + SPARE + '"');
        }
        return port;
    }

    private static void requireSame(Optional<Setting> setting, int port) throws Refusal {
        if (setting.isPresent() && number(setting.get()) != port) {
            throw Refusals.badPort(
                    setting.get(),
                    "but the pod is a copy of one whose sidecar has port " + port
                            + "; remove the init container \"holdfast\" from the copy");
        }
    }

    /** With the defaults of the sidecar, because the oldest webhook set no variables for them. */
    private static SidecarPorts in(Container sidecar) {
        int api = variable(sidecar, SidecarVariables.PORT).orElse(USUAL_API);
        return new SidecarPorts(
                api, variable(sidecar, SidecarVariables.HEALTH_PORT).orElse(api + 1));
    }

    private static Optional<Integer> variable(Container sidecar, String name) {
        return sidecar.getEnv().stream()
                .filter(variable -> name.equals(variable.getName()))
                .map(EnvVar::getValue)
                .filter(Objects::nonNull)
                .filter(NUMBER.asMatchPredicate())
                .map(Integer::valueOf)
                .findFirst();
    }

    /** The value of {@code HOLDFAST_URL}. */
    String url() {
        return "http://127.0.0.1:" + api;
    }

    /** Only a container that came after the sidecar can have its ports, as one of another webhook. */
    List<String> warnings(Map<Integer, String> declared) {
        return IntStream.of(api, health)
                .filter(declared::containsKey)
                .mapToObj(port -> declared.get(port) + " declares port " + port + " of Holdfast's sidecar; set "
                        + (port == api ? PodContract.PORT_ANNOTATION : PodContract.HEALTH_PORT_ANNOTATION))
                .toList();
    }

    /** Replaces the ports of the manifest. */
    Container setIn(Container manifest) {
        Container sidecar = new ContainerBuilder(manifest)
                .editMatchingEnv(variable -> SidecarVariables.PORT.equals(variable.getName()))
                .withValue(Integer.toString(api))
                .endEnv()
                .editMatchingEnv(variable -> SidecarVariables.HEALTH_PORT.equals(variable.getName()))
                .withValue(Integer.toString(health))
                .endEnv()
                .editFirstPort()
                .withContainerPort(health)
                .endPort()
                .build();
        Stream.of(sidecar.getStartupProbe(), sidecar.getLivenessProbe())
                .filter(Objects::nonNull)
                .forEach(probe -> probe.getHttpGet().setPort(new IntOrString(health)));
        sidecar.getLifecycle().getPreStop().getHttpGet().setPort(new IntOrString(health));
        return sidecar;
    }
}
