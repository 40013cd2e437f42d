package dev.holdfast.operator.nodeset.external;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Secrets as people write them, against a real server with a password. */
@TestInstance(Lifecycle.PER_CLASS)
class ExternalCredentialsSecretTest {

    private final RedisProcess server;
    private final RedisNodeSet set;
    private final RedisNodeClient nodes = new RedisNodeClient();

    ExternalCredentialsSecretTest() throws IOException {
        server = RedisProcess.startAny("--requirepass", "right");
        set = Serialization.unmarshal("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: shared, namespace: shop, uid: uid}
                spec: {external: {endpoints: ['%s']}}
                """.formatted(server.endpoint()), RedisNodeSet.class);
    }

    @AfterAll
    void stop() {
        nodes.close();
        server.close();
    }

    private static ExternalCredentialsSecret login(Map<String, String> texts) {
        return new ExternalCredentialsSecret(
                "login",
                Optional.of(SecretStore.secretBuilder("shared", "shop", "login", texts)
                        .build()));
    }

    private static ExternalCredentialsSecret login(String user, String password) {
        return login(Map.of("username", user, "password", password));
    }

    private Node inspect(ExternalCredentialsSecret login) {
        return login.explainLoginFailures(nodes.inspect(set, login.credentials()))
                .getFirst();
    }

    /** A server that is new to the set is in quarantine, which only a user that has logged in can see. */
    @ParameterizedTest
    @ValueSource(strings = {"", "\n", "\r\n", " "})
    void whiteSpaceAtTheEndIsLeftOutAsSidecarsDo(String end) {
        ExternalCredentialsSecret login = login("default" + end, "right" + end);

        assertThat(inspect(login).state()).isEqualTo(State.Quarantined);
        assertThat(login.validationError()).isEmpty();
    }

    static Stream<Arguments> mistakes() {
        String refused = "the Redis node does not accept the username and the password in Secret login";
        return Stream.of(
                Arguments.of(
                        new ExternalCredentialsSecret("", Optional.empty()),
                        "the node set has no external.credentialsSecret"),
                Arguments.of(new ExternalCredentialsSecret("login", Optional.empty()), "Secret login does not exist"),
                Arguments.of(
                        login(Map.of("redis-password", "right")),
                        "Secret login has no key username and no key password;"),
                Arguments.of(login(Map.of("username", "default")), "Secret login has no key password;"),
                Arguments.of(login("default", "\n"), "the password in Secret login is empty"),
                Arguments.of(login("default", "other"), refused + " ("),
                Arguments.of(login("nobody", "right"), refused + " ("),
                Arguments.of(login("default", "other\n"), refused + "; that password ends with a line break"),
                Arguments.of(login("default", " other"), refused + "; that password begins or ends with white space"));
    }

    @ParameterizedTest
    @MethodSource("mistakes")
    void aRefusedLoginNamesItsCause(ExternalCredentialsSecret login, String cause) {
        Node node = inspect(login);

        assertThat(node.state()).isEqualTo(State.Unreachable);
        assertThat(node.reason()).startsWith(cause).doesNotContain("right", "other");
    }

    @Test
    void aSecretWithoutAUserLetsOnlyTheOperatorIn() {
        ExternalCredentialsSecret login = login(Map.of("password", "right"));

        assertThat(inspect(login).state()).isEqualTo(State.Quarantined);
        assertThat(login.validationError().orElseThrow()).startsWith("Secret login has no key username;");
    }

    @Test
    void anotherFailureIsNotBlamedOnTheSecret() {
        Node silent = new Node("0", "a:6379", State.Unreachable, "no answer in time", null);

        assertThat(new ExternalCredentialsSecret("login", Optional.empty())
                        .explainLoginFailures(
                                new NodeClient.InspectionResult(List.of(silent), Map.of("0", FailureCause.TIMEOUT))))
                .containsExactly(silent);
    }
}
