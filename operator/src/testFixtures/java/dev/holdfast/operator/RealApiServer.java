package dev.holdfast.operator;

import dev.holdfast.sidecar.kubernetes.ApiServerProcess;
import io.fabric8.kubernetes.client.KubernetesClient;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * A JUnit extension that injects one shared real API server, or a client of it, into tests. The tests are skipped if
 * its binaries are not installed.
 */
public final class RealApiServer implements ExecutionCondition, ParameterResolver {

    private static final String STORE_KEY = "api-server";

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        return ApiServerProcess.binariesFolder().isPresent()
                ? ConditionEvaluationResult.enabled("the API server's programs exist")
                : ConditionEvaluationResult.disabled(ApiServerProcess.NOT_INSTALLED_MESSAGE);
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == KubernetesClient.class || type == ApiServer.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        // Stopped with the root context, after every extension of a test class.
        ApiServer server = context.getRoot()
                .getStore(ExtensionContext.Namespace.create(RealApiServer.class))
                .getOrComputeIfAbsent(STORE_KEY, _ -> new ApiServer(), ApiServer.class);
        return parameter.getParameter().getType() == ApiServer.class ? server : server.client();
    }

    /** Starts the API server of a second cluster. The caller closes it. */
    static ApiServer startSecondServer() {
        return new ApiServer();
    }
}
