package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;

/** Changes the password and the CA of a node set with TLS while a pod holds the lock. The holder must not change, and no kept key may be lost. */
@OnCluster
@Tag("slice-redis-nodes")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class NodeSetChangesE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    /** Longer than a minute, because the kubelet updates mounted Secrets only about once a minute. */
    private static final Duration SECRETS_ARRIVE = Duration.ofSeconds(100);

    private static final String CREDENTIALS = "holdfast-default-credentials";
    private static final String CERTIFICATES = "holdfast-default-tls";
    private static final int VOTES_OF_TWO = 2;
    private static final int KEPT_KEYS = 50_000;

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final HolderRecorder recorder;
    private final Payments payments;
    private FencedStore store;

    NodeSetChangesE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("changes");
        recorder = new HolderRecorder(kube, Payments.NAME);
        payments = new Payments(kube, recorder, kube, "default");
    }

    @BeforeAll
    void install() {
        installation.install(Map.of("operator.secretPropagationTimeout", SECRETS_ARRIVE.toSeconds() + "s"));
        store = FencedStore.start(kube);
        Example.named("leader-election")
                .applyWithNodes(
                        kube,
                        "maxLeaseDuration: 5s\ntls: \"On\"",
                        yaml -> FencedStore.withWriters(yaml, Payments.NAME));
        payments.awaitHolderAfter(0, PATIENCE);
        payments.awaitAllNodesVoting();
    }

    @AfterEach
    void holderNeverChanges() {
        assertThat(recorder.violations()).as(Leaders.VIOLATION_LABEL).isEmpty();
        assertThat(recorder.holders()).hasSize(1);
        assertThat(store.awaitToken(Payments.NAME, payments.holder().token())
                        .accepted()
                        .inOrder())
                .containsExactly(
                        new Leader(payments.holder().pod(), payments.holder().token()));
    }

    @AfterAll
    void printResults() {
        recorder.close();
        System.out.println(measured);
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(3)
    void passwordChangesWithoutARestart() {
        String old = password();
        Set<String> pods = redisPods();
        long began = System.nanoTime();

        kube.client()
                .genericKubernetesResources("holdfast.dev/v1alpha1", "RedisNodeSet")
                .inNamespace(kube.namespace())
                .withName("default")
                .patch(PatchContext.of(PatchType.JSON_MERGE), """
                        {"metadata":{"annotations":{"holdfast.dev/rotate-credentials":"once"}}}""");

        await("another password").atMost(PATIENCE).until(() -> !password().equals(old));
        assertThat(authenticated(old)).as("both passwords are valid").contains("PONG");
        assertThat(authenticated(password())).as("both passwords are valid").contains("PONG");
        measured.add("nodes know the new password beside the old one", Duration.ofNanos(System.nanoTime() - began));

        await("the old password is forgotten")
                .atMost(SECRETS_ARRIVE.plus(PATIENCE))
                .until(() -> !authenticated(old).contains("PONG"));
        measured.add("nodes have forgotten the old password", Duration.ofNanos(System.nanoTime() - began));
        assertThat(authenticated(password())).contains("PONG");
        assertThat(redisPods()).as("no node restarts").isEqualTo(pods);
    }

    @Test
    @Order(4)
    void deletedCaIsReplaced() {
        for (int node = 0; node < 3; node++) {
            String keep = "redis.call('SET',key,'0001767225600123 ! 1767229200000 3600000 0 -','PX',3600000)";
            assertThat(countKeptKeysFor(node, keep)).isEqualTo(Integer.toString(KEPT_KEYS));
        }
        String authorities = secret(CERTIFICATES, "ca.crt");
        Set<String> pods = redisPods();
        long began = System.nanoTime();

        kube.client()
                .secrets()
                .inNamespace(kube.namespace())
                .withName(CERTIFICATES)
                .delete();

        await("another CA beside the old one")
                .atMost(PATIENCE)
                .until(() -> secret(CREDENTIALS, "ca.crt").length() > authorities.length());
        assertThat(secret(CREDENTIALS, "ca.crt")).endsWith(authorities).isNotEqualTo(authorities);
        assertThat(redisPods()).isEqualTo(pods);
        awaitReplaced(pods, SECRETS_ARRIVE.plus(PATIENCE));
        measured.add("nodes present a certificate of another CA", Duration.ofNanos(System.nanoTime() - began));
        assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThan(SECRETS_ARRIVE);
        await("the last copy")
                .atMost(PATIENCE)
                .until(() -> condition("KeptKeysCopied").path("status").asText().equals("True"));
        for (int node = 0; node < 3; node++) {
            assertThat(countKeptKeysFor(node, "redis.call('GET',key)")).isEqualTo(Integer.toString(KEPT_KEYS));
        }
    }

    /** Evaluates a Lua expression for each kept {@code key} on a Redis node, and prints how often it was true. */
    private String countKeptKeysFor(int node, String expression) {
        String script = "local count=0 for i=1,ARGV[2] do local key=ARGV[1]..i if " + expression
                + " then count=count+1 end end return count";
        String prefix = "holdfast:{" + payments.nodeSet().at("/metadata/uid").asText() + "}:lock:jobs/order-";
        String command = "REDISCLI_AUTH=\"$1\" redis-cli --user holdfast --tls --cacert /etc/holdfast-redis/ca.crt"
                + " EVAL \"$2\" 0 \"$3\" " + KEPT_KEYS;
        return kube.exec(
                        "holdfast-default-" + node + "-0",
                        "redis",
                        "sh",
                        "-c",
                        command,
                        "sh",
                        password(),
                        script,
                        prefix)
                .strip();
    }

    /** Waits until all nodes are replaced. At least two of the three must vote at any time. */
    private void awaitReplaced(Set<String> pods, Duration atMost) {
        AtomicInteger fewestVotes = new AtomicInteger(Integer.MAX_VALUE);
        await("all nodes replaced")
                .atMost(atMost)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> {
                    Set<String> now = redisPods();
                    fewestVotes.accumulateAndGet(
                            payments.nodeSet().at("/status/voting").asInt(), Math::min);
                    return now.size() == 3
                            && now.stream().noneMatch(pods::contains)
                            && condition("UpToDate").path("status").asText().equals("True");
                });
        payments.awaitAllNodesVoting();
        assertThat(fewestVotes).hasValue(VOTES_OF_TWO);
    }

    private Set<String> redisPods() {
        return kube.pods("holdfast.dev/node-set", "default").stream()
                .map(pod -> pod.getMetadata().getUid())
                .collect(Collectors.toSet());
    }

    private JsonNode condition(String type) {
        for (JsonNode condition : payments.nodeSet().at("/status/conditions")) {
            if (condition.path("type").asText().equals(type)) {
                return condition;
            }
        }
        return Kube.json("{}");
    }

    private String password() {
        return secret(CREDENTIALS, "password");
    }

    private String secret(String name, String key) {
        var secret = kube.client()
                .secrets()
                .inNamespace(kube.namespace())
                .withName(name)
                .get();
        String encoded = secret == null || secret.getData() == null
                ? null
                : secret.getData().get(key);
        return encoded == null ? "" : new String(Base64.getDecoder().decode(encoded), StandardCharsets.UTF_8);
    }

    private String authenticated(String password) {
        return redis("REDISCLI_AUTH='" + password
                + "' redis-cli --user holdfast --tls --cacert /etc/holdfast-redis/ca.crt INFO server"
                + " | sed s/^redis_version.*/PONG/");
    }

    private String redis(String command) {
        return kube.exec("holdfast-default-0-0", "redis", "sh", "-c", command + " 2>&1; true");
    }
}
