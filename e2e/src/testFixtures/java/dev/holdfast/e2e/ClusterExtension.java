package dev.holdfast.e2e;

import dev.holdfast.kit.Kubectl;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.testcontainers.DockerClientFactory;

/**
 * Gives all test classes of a run the same {@link Installation}. It uses the cluster that the environment names, or
 * starts one in Docker. If neither is possible, the tests fail, because they run only when somebody asks for them.
 */
final class ClusterExtension implements ParameterResolver, AfterTestExecutionCallback {

    private static final Namespace NAMESPACE = Namespace.create(ClusterExtension.class);
    private static final String KUBECONFIG_VARIABLE = "HOLDFAST_E2E_KUBECONFIG";
    private static final String LOAD_COMMAND_VARIABLE = "HOLDFAST_E2E_LOAD";
    private static final String SETUP_HINT =
            "there is no cluster, and Testcontainers finds no Docker; run e2e/gate as root, set DOCKER_HOST, or set "
                    + KUBECONFIG_VARIABLE + " to a cluster's kubeconfig and " + LOAD_COMMAND_VARIABLE
                    + " to a command that loads an image's tar into it";

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Installation.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        // The root context closes the installation after the last test.
        return context.getRoot()
                .getStore(NAMESPACE)
                .getOrComputeIfAbsent("installation", _ -> new Installation(find()), Installation.class);
    }

    /** Prints the state of the cluster after a failure, because the cluster is gone when a person reads the report. */
    @Override
    public void afterTestExecution(ExtensionContext context) {
        Installation installation = context.getRoot().getStore(NAMESPACE).get("installation", Installation.class);
        if (installation == null || context.getExecutionException().isEmpty()) {
            return;
        }
        Kubectl.find(installation.kubeconfig(), Installation.OPERATOR_NAMESPACE)
                .ifPresent(kubectl -> Stream.of(
                                "get nodes,pods,distributedlocks,redisnodesets --all-namespaces --output=wide",
                                "events --all-namespaces --types=Warning",
                                "logs --selector=app.kubernetes.io/component=operator --tail=30")
                        .forEach(command ->
                                System.out.println(kubectl.run((command + " --request-timeout=10s").split(" "))
                                        .output())));
    }

    private static Cluster find() {
        String kubeconfig = environment(KUBECONFIG_VARIABLE);
        if (kubeconfig == null) {
            if (!DockerClientFactory.instance().isDockerAvailable()) {
                throw new IllegalStateException(SETUP_HINT);
            }
            return K3sCluster.start();
        }
        String loader = environment(LOAD_COMMAND_VARIABLE);
        if (loader == null) {
            throw new IllegalStateException(KUBECONFIG_VARIABLE + " is set, but " + LOAD_COMMAND_VARIABLE
                    + " is not; set it to a command that loads an image's tar into that cluster");
        }
        return new ExistingCluster(Path.of(kubeconfig), loader);
    }

    private static @Nullable String environment(String name) {
        String value = System.getenv(name);
        return value == null || value.isEmpty() ? null : value;
    }
}
