package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Passwords and certificates of a node set on a real API server. The test reports the pods' status. */
@Tag("slice-redis-nodes")
@ExtendWith(RealApiServer.class)
class NodeSecretsChangeTest {

    private static final String CREDENTIALS = "holdfast-default-credentials";
    private static final String NODES = "holdfast-default-nodes";
    private static final String TLS = "holdfast-default-tls";

    private TestNamespace namespace;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer server) {
        namespace = TestNamespace.create(server.client());
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    private void bringUp(String spec) {
        namespace.createNodeSet("default", spec);
        namespace.bringUpNodes();
        namespace.awaitNodeSet("default", "UpToDate", "AllReplaced");
    }

    private String text(String secret, String key) {
        Secret found = namespace.secret(secret);
        String encoded = found == null ? null : found.getData().get(key);
        return encoded == null ? "" : new String(Base64.getDecoder().decode(encoded), StandardCharsets.UTF_8);
    }

    private void rotate(String request) {
        namespace
                .client()
                .resource(namespace.nodeSet("default"))
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"holdfast.dev/rotate-credentials\":\"" + request + "\"}}}");
    }

    private Set<String> templates() {
        return namespace.list(StatefulSet.class).stream()
                .map(set -> set.getSpec()
                        .getTemplate()
                        .getMetadata()
                        .getAnnotations()
                        .getOrDefault("holdfast.dev/configuration", ""))
                .collect(Collectors.toSet());
    }

    private String awaitOtherTemplates(Set<String> than) {
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> templates().size() == 1 && templates().stream().noneMatch(than::contains));
        return templates().iterator().next();
    }

    private List<String> events() {
        return namespace.list(Event.class).stream()
                .filter(event -> event.getInvolvedObject().getKind().equals(RedisNodeSet.KIND))
                .map(Event::getReason)
                .filter(reason -> reason.startsWith("Password"))
                .toList();
    }

    /** The number of sidecar passwords that nodes accept. */
    private int accepted() {
        return text(NODES, "users.acl")
                        .lines()
                        .filter(line -> line.startsWith("user holdfast "))
                        .findAny()
                        .orElse("")
                        .split(" #", -1)
                        .length
                - 1;
    }

    @Test
    void aPasswordChangeReplacesNoNode() {
        bringUp("{}");
        String old = text(CREDENTIALS, "password");
        Set<String> templates = templates();
        for (String request : List.of("monday", "tuesday")) {
            String before = text(CREDENTIALS, "password");

            rotate(request);

            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> !text(CREDENTIALS, "password").equals(before));
            long changed = System.nanoTime();
            assertThat(accepted()).isEqualTo(2);
            namespace.awaitNodeSet("default", "UpToDate", "ChangingPassword");
            await().atMost(AWAIT_TIMEOUT).until(() -> accepted() == 1);
            assertThat(Duration.ofNanos(System.nanoTime() - changed))
                    .isGreaterThan(TestReconcileLoops.SECRET_PROPAGATION_TIMEOUT.minusSeconds(3));
            namespace.awaitNodeSet("default", "UpToDate", "AllReplaced");
        }
        assertThat(text(CREDENTIALS, "password")).isNotEqualTo(old);
        assertThat(templates()).isEqualTo(templates);
        assertThat(events())
                .containsExactlyInAnyOrder(
                        "PasswordChanging", "PasswordChanged", "PasswordChanging", "PasswordChanged");
    }

    @Test
    void aRequestChangesThePasswordOnce(ApiServer server) {
        bringUp("{}");
        rotate("monday");
        await().atMost(AWAIT_TIMEOUT).until(() -> events().contains("PasswordChanging"));
        String password = text(CREDENTIALS, "password");

        loops.close();
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);

        await().atMost(AWAIT_TIMEOUT).until(() -> events().contains("PasswordChanged"));
        assertThat(text(CREDENTIALS, "password")).isEqualTo(password);
        assertThat(accepted()).isEqualTo(1);
    }

    @Test
    void afterALostSecretNodesAcceptTheOldAndTheNewPassword() {
        bringUp("{}");
        String old = text(CREDENTIALS, "password");

        namespace
                .client()
                .resource(Objects.requireNonNull(namespace.secret(CREDENTIALS)))
                .delete();

        await().atMost(AWAIT_TIMEOUT).until(() -> !List.of("", old).contains(text(CREDENTIALS, "password")));
        assertThat(accepted()).isEqualTo(2);
    }

    @Test
    void aLostSecretOfTheNodesIsRestoredUnchanged() {
        bringUp("{}");
        Secret before = Objects.requireNonNull(namespace.secret(NODES));

        namespace.client().resource(before).delete();

        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.secret(NODES) != null);
        assertThat(Objects.requireNonNull(namespace.secret(NODES)).getData()).isEqualTo(before.getData());
    }

    /** The operator's own password is lost too, and a node reads a new one only at its start. */
    @Test
    void aSecretLostWithItsBackupDuringARestartReplacesNodesAndSidecarsKeepTheirPassword(ApiServer server) {
        bringUp("{}");
        String password = text(CREDENTIALS, "password");
        Set<String> templates = templates();
        loops.close();
        namespace
                .client()
                .resource(Objects.requireNonNull(namespace.secret(NODES.replace("-nodes", "-backup"))))
                .delete();

        namespace
                .client()
                .resource(Objects.requireNonNull(namespace.secret(NODES)))
                .delete();
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);

        awaitOtherTemplates(templates);
        assertThat(text(CREDENTIALS, "password")).isEqualTo(password);
        assertThat(accepted()).isEqualTo(1);
    }

    @Test
    void nodesUseTlsWithTheOperatorsCa() {
        bringUp("{tls: \"On\"}");

        assertThat(Objects.requireNonNull(namespace.secret(TLS)).getData())
                .containsOnlyKeys("ca.crt", "ca.key", "tls.crt", "tls.key");
        assertThat(text(CREDENTIALS, "ca.crt")).isNotEmpty().isEqualTo(text(TLS, "ca.crt"));
        assertThat(text(NODES, "redis.conf")).contains("port 0\n", "tls-port 6379\n", "tls-auth-clients no\n");
        assertThat(mountedKeys()).contains("tls.key").doesNotContain("ca.key", "operator-password");
    }

    private List<String> mountedKeys() {
        return namespace.list(StatefulSet.class).stream()
                .flatMap(set -> set.getSpec().getTemplate().getSpec().getVolumes().stream())
                .filter(volume -> volume.getProjected() != null)
                .flatMap(volume -> volume.getProjected().getSources().stream())
                .filter(source -> source.getSecret() != null)
                .flatMap(source -> source.getSecret().getItems().stream())
                .map(item -> item.getKey())
                .toList();
    }

    @Test
    void sidecarsTrustANewCaBeforeNodesUseIt() {
        bringUp("{tls: \"On\"}");
        String authorities = text(TLS, "ca.crt");
        Set<String> before = templates();

        namespace
                .client()
                .resource(Objects.requireNonNull(namespace.secret(TLS)))
                .delete();

        await().atMost(AWAIT_TIMEOUT).until(() -> text(CREDENTIALS, "ca.crt").length() > authorities.length());
        assertThat(text(CREDENTIALS, "ca.crt")).endsWith(authorities);
        awaitOtherTemplates(before);
        for (StatefulSet node : namespace.list(StatefulSet.class)) {
            namespace.makeOutdated(node.getMetadata().getName());
        }
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace
                        .nodeSetCondition("default", "UpToDate")
                        .getMessage()
                        .contains("all sidecars have the new secrets of the Redis nodes"));
        // There are no pods to replace, but the message names the next node.
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace
                        .nodeSetCondition("default", "UpToDate")
                        .getMessage()
                        .contains("holdfast-default-0 is being replaced"));
    }
}
