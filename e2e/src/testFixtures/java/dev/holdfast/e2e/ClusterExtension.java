package dev.holdfast.e2e;

import dev.holdfast.kit.Kubectl;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.testcontainers.DockerClientFactory;

/**
 * Gives all test classes of a run the same {@link Installation}. It uses the cluster that the environment names, or
 * starts one in Docker. If neither is possible, the tests are skipped.
 */
final class ClusterExtension implements ExecutionCondition, ParameterResolver, AfterTestExecutionCallback {

    private static final Namespace NAMESPACE = Namespace.create(ClusterExtension.class);
    private static final String KUBECONFIG_VARIABLE = "HOLDFAST_E2E_KUBECONFIG";
    private static final String LOAD_COMMAND_VARIABLE = "HOLDFAST_E2E_LOAD";
    private static final String SETUP_HINT =
            "e2e tests are skipped, because there is no cluster; run e2e/gate as root, start Docker, or set "
                    + KUBECONFIG_VARIABLE + " to a cluster's kubeconfig and " + LOAD_COMMAND_VARIABLE
                    + " to a command that loads an image's tar into it";

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        if (isClusterConfigured()
                || context.getRoot()
                        .getStore(NAMESPACE)
                        .getOrComputeIfAbsent("docker", _ -> isDockerAvailable(), Boolean.class)) {
            return ConditionEvaluationResult.enabled("there is a cluster");
        }
        return ConditionEvaluationResult.disabled(SETUP_HINT);
    }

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
            return K3sCluster.start();
        }
        String loader = environment(LOAD_COMMAND_VARIABLE);
        if (loader == null) {
            throw new IllegalStateException(KUBECONFIG_VARIABLE + " is set, but " + LOAD_COMMAND_VARIABLE
                    + " is not; set it to a command that loads an image's tar into that cluster");
        }
        return new ExistingCluster(Path.of(kubeconfig), loader);
    }

    private static boolean isClusterConfigured() {
        return environment(KUBECONFIG_VARIABLE) != null;
    }

    /** Prints how to provide a cluster if there is no Docker. The result is stored, so this happens once. */
    private static boolean isDockerAvailable() {
        boolean docker = DockerClientFactory.instance().isDockerAvailable();
        if (!docker) {
            System.out.println(SETUP_HINT);
        }
        return docker;
    }

    private static @Nullable String environment(String name) {
        String value = System.getenv(name);
        return value == null || value.isEmpty() ? null : value;
    }
}
