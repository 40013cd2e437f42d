package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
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
record EnvVarInjector(SidecarPorts ports, ProxyBypass proxyBypass) {
    private static final String URL_ENV_VAR = "HOLDFAST_URL";
    private static final Pattern DEFAULT_URL_PATTERN =
            Pattern.compile("http://(?:127\\.0\\.0\\.1|localhost):" + SidecarPorts.DEFAULT_API_PORT + "(/?)");

    /**
     * Returns the patch for all application containers. Apply it before the sidecar is inserted, which shifts the init
     * containers' indexes. May block.
     */
    List<PatchOperation> buildPatch(PodSpec pod) {
        List<PatchOperation> patch = new ArrayList<>();
        addVariables("containers", pod.getContainers(), patch);
        addVariables("initContainers", pod.getInitContainers(), patch);
        return patch;
    }

    private void addVariables(String list, List<Container> containers, List<PatchOperation> patch) {
        for (int i = 0; i < containers.size(); i++) {
            if (!PodContract.SIDECAR.equals(containers.get(i).getName())
                    && !WaitContainer.isWaitContainer(containers.get(i))) {
                addVariables("/spec/" + list + '/' + i + "/env", containers.get(i), patch);
            }
        }
    }

    private void addVariables(String path, Container container, List<PatchOperation> patch) {
        List<EnvVar> variables = new ArrayList<>(container.getEnv());
        int own = lastIndexOf(URL_ENV_VAR, variables);
        if (own < 0) {
            // Insert HOLDFAST_URL first, so that the container's own variables can reference it. A variable can
            // reference only earlier ones.
            insert(path, 0, new EnvVar(URL_ENV_VAR, ports.url(), null), variables, patch);
        } else if (ports.apiPort() != SidecarPorts.DEFAULT_API_PORT) {
            // The sidecar is not on its default port, which the application may be using itself. If the container
            // hard-codes the default URL, correct its port.
            Matcher usual = DEFAULT_URL_PATTERN.matcher(
                    Objects.requireNonNullElse(variables.get(own).getValue(), ""));
            if (usual.matches()) {
                patch.add(new PatchOperation(path + '/' + own + "/value", ports.url() + usual.group(1)));
            }
        }
        for (EnvVar list : proxyBypass.noProxyVariablesToAdd(container)) {
            // An added variable such as no_proxy=$(no_proxy),127.0.0.1 repeats the name of an existing one. Insert it
            // directly after that one. Otherwise a later kubectl apply would try to move the two together, and would
            // fail because a pod's spec is immutable.
            int extended = list.getValue().contains(list.getName()) ? lastIndexOf(list.getName(), variables) : -1;
            insert(path, extended < 0 ? variables.size() : extended + 1, list, variables, patch);
        }
    }

    /**
     * Adds a patch operation that inserts a variable. An empty {@code env} list is absent from the pod's JSON, so it is
     * created instead.
     */
    private static void insert(
            String path, int index, EnvVar variable, List<EnvVar> existingVariables, List<PatchOperation> patch) {
        patch.add(
                existingVariables.isEmpty()
                        ? new PatchOperation(path, List.of(variable))
                        : new PatchOperation(path + '/' + (index == existingVariables.size() ? "-" : index), variable));
        existingVariables.add(index, variable);
    }

    private static int lastIndexOf(String name, List<EnvVar> variables) {
        int index = variables.size() - 1;
        while (index >= 0 && !name.equals(variables.get(index).getName())) {
            index--;
        }
        return index;
    }
}
