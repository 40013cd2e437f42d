package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** A single-node cluster in addition to the one that the tests share. It needs {@code e2e/cluster}. */
final class SmallCluster implements AutoCloseable {

    private static final Path SCRIPTS = Project.ROOT.resolve("e2e/cluster");
    private static final Pattern KUBECONFIG = Pattern.compile("(?m)^export KUBECONFIG=(.+)$");

    final Path kubeconfig;
    final Kube kube;
    private final List<String> variables;

    /** Starts the cluster, with these variables for the scripts. */
    SmallCluster(int machine, String... variables) {
        this.variables = new ArrayList<>(List.of(variables));
        this.variables.add("CLUSTER=" + machine);
        this.kubeconfig = Path.of(KUBECONFIG
                .matcher(script("start", "1"))
                .results()
                .findAny()
                .orElseThrow()
                .group(1));
        this.kube = Kube.of(kubeconfig, "default");
    }

    /** Installs the chart with one replica of the operator, and with these values as for {@code --set}. */
    void install(String values) {
        script(
                "load",
                Project.imageTar("operator").toString(),
                Project.imageTar("sidecar").toString());
        CommandLine.of(
                        "helm",
                        "install",
                        "holdfast",
                        Project.CHART.toString(),
                        "--kubeconfig=" + kubeconfig,
                        "--namespace=" + Installation.OPERATOR_NAMESPACE,
                        "--create-namespace",
                        "--wait",
                        "--set=operator.replicas=1," + values)
                .output();
    }

    Kubectl kubectl() {
        return Kubectl.find(kubeconfig, kube.namespace()).orElseThrow();
    }

    String script(String script, String... arguments) {
        List<String> command = new ArrayList<>(variables);
        command.addFirst("env");
        command.add(SCRIPTS.resolve(script).toString());
        command.addAll(List.of(arguments));
        return CommandLine.of(command).output();
    }

    @Override
    public void close() {
        kube.close();
        script("stop");
    }
}
