package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;

/** The operator sends the password of an external node set to its nodes, so the author must be able to read it. */
@ExtendWith(RealApiServer.class)
@TestInstance(Lifecycle.PER_CLASS)
class ReadableCredentialsTest {

    /** User {@code author} may write node sets and read one Secret. */
    private static final String ROLE = """
            apiVersion: rbac.authorization.k8s.io/v1
            kind: Role
            metadata: {name: author}
            rules:
              - {apiGroups: [holdfast.dev], resources: [redisnodesets], verbs: [get, create, patch]}
              - {apiGroups: [""], resources: [secrets], resourceNames: [redis], verbs: [get]}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: author}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: author}
            subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: author}]
            """;

    private static final String REFUSAL = "Secret postgres, which you may not read";

    private final ApiServer server;
    private final Chart chart = Chart.render();
    private final TestNamespace namespace;
    private final KubernetesClient author;

    ReadableCredentialsTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
        this.author = new KubernetesClientBuilder()
                .withConfig(server.config().withImpersonateUsername("author").build())
                .build();
    }

    @BeforeAll
    void install() {
        chart.install(server.client());
        namespace.apply(ROLE);
        // The API server loads a policy with a delay.
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(() -> asAuthor()
                                .createNodeSet("probe-" + System.nanoTime(), external("mine:6379", "postgres")))
                        .hasMessageContaining(REFUSAL));
    }

    @AfterAll
    void uninstall() {
        author.close();
        chart.uninstall(server.client());
    }

    private TestNamespace asAuthor() {
        return new TestNamespace(author, namespace.name());
    }

    private static String external(String endpoint, String secret) {
        return "{external: {endpoints: ['%s'], credentialsSecret: %s}}".formatted(endpoint, secret);
    }

    @Test
    void anAuthorCanUseAReadableSecret() {
        asAuthor().createNodeSet("own", external("redis:6379", "redis"));

        assertThat(namespace.nodeSet("own")).isNotNull();
    }

    @Test
    void anAuthorCannotSendAForeignSecretToAServer() {
        namespace.createNodeSet("shared", external("mine:6379", "redis"));

        assertThatThrownBy(() -> asAuthor().createNodeSet("shared", external("mine:6379", "postgres")))
                .hasMessageContaining(REFUSAL);
    }

    @Test
    void anAuthorCannotMoveAForeignNodeSetToAnotherServer() {
        namespace.createNodeSet("foreign", external("redis:6379", "postgres"));

        assertThatThrownBy(() -> asAuthor().createNodeSet("foreign", external("mine:6379", "postgres")))
                .hasMessageContaining("endpoints never changes");
    }

    private static String run(String image, String secret) {
        return "{image: %s, external: {clusters: [fra], nodes: {fra: {address: 'a:1', run: true}}, tls: Enabled, credentialsSecret: %s}}"
                .formatted(image, secret);
    }

    @Test
    void anAuthorCannotSendAForeignSecretToAnotherImage() {
        namespace.createNodeSet("run", run("redis", "postgres"));

        assertThatThrownBy(() -> asAuthor().createNodeSet("run", run("mine", "postgres")))
                .hasMessageContaining(REFUSAL);
    }

    @Test
    void anAuthorOpensANodeToOtherClustersOnlyWithTheRightsForThat() {
        assertThatThrownBy(() -> asAuthor().createNodeSet("open", run("redis", "redis")))
                .hasMessageContaining("the right to create Services");

        allowToCreate("''", "services");
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(() -> asAuthor().createNodeSet("open", run("redis", "redis")))
                        .hasMessageContaining("the right to create NetworkPolicies"));

        allowToCreate("networking.k8s.io", "networkpolicies");
        await().atMost(AWAIT_TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> asAuthor().createNodeSet("open", run("redis", "redis")));
    }

    private void allowToCreate(String group, String resource) {
        namespace.apply("""
                apiVersion: rbac.authorization.k8s.io/v1
                kind: Role
                metadata: {name: %2$s}
                rules: [{apiGroups: [%1$s], resources: [%2$s], verbs: [create]}]
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: RoleBinding
                metadata: {name: %2$s}
                roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: %2$s}
                subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: author}]
                """.formatted(group, resource));
    }

    @Test
    void aNodeSetWithoutASecretNeedsNoRightToRead() {
        asAuthor().createNodeSet("plain", "{nodes: 1}");

        assertThat(namespace.nodeSet("plain")).isNotNull();
    }
}
