package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.authentication.TokenRequestBuilder;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.List;

/**
 * The operator's service account, with a token and only the RBAC permissions that the chart grants, as in the
 * operator's pod.
 */
final class Account implements AutoCloseable {

    private static final String NAME = "holdfast-operator";

    private final ApiServer server;
    private final String userAgent = "operator-" + System.nanoTime();
    private final KubernetesClient client;

    Account(ApiServer server) {
        this.server = server;
        this.client = OperatorClient.builder().withConfig(config(server)).build();
    }

    private Config config(ApiServer server) {
        return server.configOf(token(server.client())).withUserAgent(userAgent).build();
    }

    static String token(KubernetesClient administrator) {
        return administrator
                .serviceAccounts()
                .inNamespace(Chart.NAMESPACE)
                .withName(NAME)
                .tokenRequest(new TokenRequestBuilder().withNewSpec().endSpec().build())
                .getStatus()
                .getToken();
    }

    KubernetesClient client() {
        return client;
    }

    List<ApiCall> calls() {
        List<ApiCall> calls = server.audit().callsOfAgent(userAgent);
        if (calls.stream()
                .anyMatch(call -> !call.user().equals("system:serviceaccount:" + Chart.NAMESPACE + ':' + NAME))) {
            throw new AssertionError("a call has another user");
        }
        return calls;
    }

    @Override
    public void close() {
        client.close();
    }
}
