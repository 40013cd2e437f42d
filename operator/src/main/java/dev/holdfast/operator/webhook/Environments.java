package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.webhook.Injection.Addition;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.PodSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Adds the environment variables with which a pod's containers reach the sidecar: {@code HOLDFAST_URL} and the proxy
 * exclusions.
 */
record Environments(SidecarPorts ports, ProxyBypass bypass) {
    private static final String URL = "HOLDFAST_URL";
    private static final Pattern USUAL_URL =
            Pattern.compile("http://(?:127\\.0\\.0\\.1|localhost):" + SidecarPorts.USUAL_API + "(/?)");

    /**
     * Returns the patch for all application containers. Apply it before the sidecar is inserted, which shifts the init
     * containers' indexes. May block.
     */
    List<Addition> additions(PodSpec pod) {
        List<Addition> patch = new ArrayList<>();
        add("containers", pod.getContainers(), patch);
        add("initContainers", pod.getInitContainers(), patch);
        return patch;
    }

    private void add(String list, List<Container> containers, List<Addition> patch) {
        for (int i = 0; i < containers.size(); i++) {
            if (!PodContract.SIDECAR.equals(containers.get(i).getName()) && !WaitContainer.isOurs(containers.get(i))) {
                add("/spec/" + list + '/' + i + "/env", containers.get(i), patch);
            }
        }
    }

    private void add(String path, Container container, List<Addition> patch) {
        List<EnvVar> variables = new ArrayList<>(container.getEnv());
        int own = lastIndex(URL, variables);
        if (own < 0) {
            // Insert it first, because a variable can reference only earlier ones.
            insert(path, 0, new EnvVar(URL, ports.url(), null), variables, patch);
        } else if (ports.api() != SidecarPorts.USUAL_API) {
            // The application uses the default port, so a hard-coded default URL would make it call itself. Correct the
            // port.
            Matcher usual = USUAL_URL.matcher(
                    Objects.requireNonNullElse(variables.get(own).getValue(), ""));
            if (usual.matches()) {
                patch.add(new Addition(path + '/' + own + "/value", ports.url() + usual.group(1)));
            }
        }
        for (EnvVar list : bypass.variablesFor(container)) {
            // Insert it right after the variable that it extends. Otherwise kubectl apply would move it there, and fail
            // because a pod's spec is immutable.
            int extended = list.getValue().contains(list.getName()) ? lastIndex(list.getName(), variables) : -1;
            insert(path, extended < 0 ? variables.size() : extended + 1, list, variables, patch);
        }
    }

    /**
     * Adds a patch operation that inserts a variable. An empty {@code env} list is absent from the pod's JSON, so it is
     * created instead.
     */
    private static void insert(String path, int index, EnvVar variable, List<EnvVar> present, List<Addition> patch) {
        patch.add(
                present.isEmpty()
                        ? new Addition(path, List.of(variable))
                        : new Addition(path + '/' + (index == present.size() ? "-" : index), variable));
        present.add(index, variable);
    }

    private static int lastIndex(String name, List<EnvVar> variables) {
        int index = variables.size() - 1;
        while (index >= 0 && !name.equals(variables.get(index).getName())) {
            index--;
        }
        return index;
    }
}
