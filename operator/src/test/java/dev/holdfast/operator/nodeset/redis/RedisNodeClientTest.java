package dev.holdfast.operator.nodeset.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.External;
import dev.holdfast.crds.RedisNodeSetSpec.Resources;
import dev.holdfast.crds.RedisNodeSetSpec.Scheduling;
import dev.holdfast.crds.RedisNodeSetSpec.Storage;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.certificates.CertificateRenewal;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.managed.ConfiguredRedis;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.redis.ExternalServers;
import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.Secret;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.opentest4j.TestAbortedException;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** The operator's Redis configuration, users and certificates on real servers. */
@Timeout(120)
class RedisNodeClientTest {

    private static final Duration QUARANTINE = Duration.ofSeconds(1);
    private static final Duration SOON = Duration.ofSeconds(30);
    private static final Credentials SIDECAR = new Credentials("holdfast", "password", "");

    static Stream<Path> servers() throws Exception {
        return RedisProcess.executables();
    }

    private static RedisNodeSet set(Tls tls, Optional<External> external) {
        return set(tls, external, QUARANTINE, null);
    }

    private static RedisNodeSet set(
            Tls tls, Optional<External> external, Duration quarantine, @Nullable Storage storage) {
        RedisNodeSet set = new RedisNodeSet();
        set.setMetadata(new ObjectMetaBuilder()
                .withName("default")
                .withNamespace("shop")
                .withUid(UUID.randomUUID().toString())
                .build());
        set.setSpec(new RedisNodeSetSpec(
                1,
                RedisNodeSetSpec.PODS,
                RedisNodeSetSpec.DEFAULT_IMAGE,
                List.of(),
                quarantine,
                storage,
                Resources.NONE,
                tls,
                Scheduling.NONE,
                external.orElse(null),
                Map.of(),
                Map.of(),
                null));
        return set;
    }

    /** Reaches the node at its local address. */
    private static RedisNodeClient reaching(ConfiguredRedis node) {
        return new RedisNodeClient(_ -> new Endpoint("localhost", node.port()));
    }

    /** The files that a node's pod mounts. */
    private static Map<String, byte[]> files(RedisNodeSet set, NodeFiles secrets) {
        Map<String, byte[]> files = new HashMap<>();
        Stream<Secret> all = Stream.concat(
                Stream.of(secrets.toSecret(set)),
                secrets.tls().stream().map(tls -> tls.toSecret(NodeSetNames.of(set))));
        all.forEach(secret ->
                List.of("redis.conf", "users.acl", "functions.rdb", "ca.crt", "tls.crt", "tls.key").stream()
                        .filter(secret.getData()::containsKey)
                        .forEach(key -> files.put(
                                key, Base64.getDecoder().decode(secret.getData().get(key)))));
        return files;
    }

    /** With the user of the set's sidecars. */
    private static NodeFiles secrets(RedisNodeSet set, Tls tls) {
        return new NodeFiles(
                "operator's",
                List.of(new NodeUser(
                        SIDECAR.user(),
                        Rights.SCRIPTS,
                        set.getMetadata().getUid(),
                        List.of(NodeUser.hash(SIDECAR.password())))),
                "",
                tls == Tls.Disabled
                        ? Optional.empty()
                        : Optional.of(new NodeFiles.Tls(
                                CertificateRenewal.renewIfDue(
                                                Purpose.NODES, Map.of(), "", List.of("localhost"), Instant.now())
                                        .toSecretData(),
                                Instant.EPOCH)));
    }

    private static Credentials sidecar(NodeFiles secrets, String password) {
        return new Credentials(
                SIDECAR.user(),
                password,
                secrets.tls().map(NodeFiles.Tls::caBundle).orElse(""));
    }

    private static Node inspect(RedisNodeClient nodes, RedisNodeSet set, Credentials credentials) {
        return nodes.inspect(set, credentials).nodes().getFirst();
    }

    @ParameterizedTest
    @MethodSource("servers")
    void nodesRunWithTheOperatorsFiles(Path server) throws Exception {
        for (Tls tls : Tls.values()) {
            RedisNodeSet set = set(tls, Optional.empty());
            NodeFiles secrets = secrets(set, tls);
            Credentials operator = secrets.credentials();
            try (ConfiguredRedis node = new ConfiguredRedis(server, files(set, secrets));
                    RedisNodeClient nodes = reaching(node)) {
                await().atMost(SOON)
                        .untilAsserted(() -> assertThat(nodes.inspect(set, operator)
                                        .nodes()
                                        .getFirst()
                                        .state())
                                .as(node.log())
                                .isEqualTo(State.Quarantined));

                assertThat(nodes.bootstrap(set, operator)).isEmpty();

                assertThat(inspect(nodes, set, sidecar(secrets, SIDECAR.password()))
                                .state())
                        .isEqualTo(State.Voting);
                Node refused = inspect(nodes, set, sidecar(secrets, "wrong"));
                assertThat(refused.state()).isEqualTo(State.Unreachable);
                assertThat(refused.reason()).doesNotContain("wrong");
                assertThat(nodes.bootstrap(set, operator).orElse(""))
                        .contains("the server has been a Redis node of a set before");
            }
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void anEmptyNodeVotesAgainWithoutAnySidecar(Path server) throws Exception {
        RedisNodeSet set = set(Tls.Enabled, Optional.empty());
        NodeFiles secrets = secrets(set, Tls.Enabled);
        Credentials login = secrets.credentials();
        Map<String, byte[]> files = files(set, secrets);
        try (ConfiguredRedis node = new ConfiguredRedis(server, files);
                RedisNodeClient nodes = reaching(node)) {
            await().atMost(SOON).until(() -> nodes.bootstrap(set, login).isEmpty());

            node.replace(files);

            await().atMost(SOON).until(() -> inspect(nodes, set, login).state() == State.Quarantined);
            long began = System.nanoTime();
            nodes.watchQuarantine(set, Set.of(set.getMetadata().getUid()), _ -> Optional.empty(), login);
            await().atMost(SOON).until(() -> inspect(nodes, set, login).state() == State.Voting);
            assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThan(QUARANTINE);

            // No other node can be read. The recovery counts once, however long the set stays watched.
            nodes.watchQuarantine(set, Set.of(set.getMetadata().getUid()), _ -> Optional.empty(), login);
            assertThat(nodes.countQuarantinesEndedByWallClock()).isEqualTo(1);
            nodes.watchQuarantine(set, Set.of(), _ -> Optional.empty(), login);
            assertThat(nodes.countQuarantinesEndedByWallClock()).isEqualTo(1);
        }
    }

    @Test
    void externalNodesStartWithoutAnySidecarAndAMistakeIsNamed() throws Exception {
        try (ExternalServers servers = new ExternalServers(3, QUARANTINE);
                RedisNodeClient nodes = new RedisNodeClient()) {
            List<String> endpoints =
                    servers.set().nodes().stream().map(Endpoint::toString).toList();
            RedisNodeSet set = set(
                    Tls.Disabled, Optional.of(new External(endpoints, null, Tls.Disabled, List.of(), null, Map.of())));
            assertThat(NodeSetResolution.ready(set, "uid", false, 3).nodes().external())
                    .isTrue();

            nodes.watchQuarantine(set, Set.of(set.getMetadata().getUid()), _ -> Optional.empty(), Credentials.NONE);
            await().atMost(SOON)
                    .untilAsserted(() -> assertThat(
                                    nodes.inspect(set, Credentials.NONE).nodes())
                            .allMatch(node -> node.state() == State.Voting));
            nodes.watchQuarantine(set, Set.of(), _ -> Optional.empty(), Credentials.NONE);

            servers.address(0)
                    .routeTo(servers.server(0).endpoint(), servers.newServer().endpoint());
            NodeClient.InspectionResult found = nodes.inspect(set, Credentials.NONE);
            Node several = found.nodes().getFirst();
            assertThat(found.failureCausesByNode()).containsEntry(several.name(), FailureCause.SEVERAL_SERVERS);
            assertThat(several.state()).isEqualTo(State.Quarantined);
            assertThat(several.reason()).startsWith("its address leads to several servers");
        }
    }

    /** Namespaces without pods need this. The reconciler also repeats the call. */
    @ParameterizedTest
    @MethodSource("servers")
    void aNodeVotesAgainForHundredsOfNodeSetsAtOnce(Path server) throws Exception {
        RedisNodeSet set = set(Tls.Disabled, Optional.empty());
        NodeFiles secrets = secrets(set, Tls.Disabled);
        Credentials login = secrets.credentials();
        Set<String> uids = IntStream.range(0, 500).mapToObj(i -> "uid-" + i).collect(Collectors.toSet());
        try (ConfiguredRedis node = new ConfiguredRedis(server, files(set, secrets));
                RedisNodeClient nodes = reaching(node)) {
            await().atMost(SOON).pollInterval(QUARANTINE).until(() -> {
                nodes.watchQuarantine(set, uids, _ -> Optional.empty(), login);
                return nodes.withAdminAccess(set, login, it -> it.voting(uids))
                        .equals(List.of(new MultiTenantNodes.Outcome.Done<>(uids)));
            });
        }
    }

    /** Its append-only file has transactions, which Redis reads back with the rights of its default user. */
    @ParameterizedTest
    @MethodSource("servers")
    void aNodeWithStorageKeepsItsDataWhenItIsKilled(Path server) throws Exception {
        Duration quarantine = Duration.ofMinutes(10);
        Storage storage = new Storage("64Mi", null);
        RedisNodeSet set = set(Tls.Disabled, Optional.empty(), quarantine, storage);
        NodeFiles secrets = secrets(set, Tls.Disabled);
        Credentials login = secrets.credentials();
        try (ConfiguredRedis node = new ConfiguredRedis(server, files(set, secrets));
                RedisNodeClient nodes = reaching(node)) {
            await().atMost(SOON).until(() -> nodes.bootstrap(set, login).isEmpty());

            node.restart();

            await().atMost(SOON).until(() -> inspect(nodes, set, login).state() == State.Quarantined);
            assertThat(node.log()).doesNotContain("NOPERM");
            nodes.watchQuarantine(set, Set.of(set.getMetadata().getUid()), _ -> Optional.empty(), login);
            await().atMost(SOON).until(() -> inspect(nodes, set, login).state() == State.Voting);
        }
    }

    /** So a node whose volume was lost does not need the operator. */
    @Test
    void aNodeWithAnEmptyVolumeHasTheFunctions() throws Exception {
        Path server = RedisProcess.executables()
                .skip(1) // The one from the test library has no functions.
                .findFirst()
                .orElseThrow(() -> new TestAbortedException("install Redis 7 or Valkey to run this test"));
        RedisNodeSet set = set(Tls.Disabled, Optional.empty(), QUARANTINE, new Storage("64Mi", null));
        NodeFiles secrets = secrets(set, Tls.Disabled);
        String functions = Base64.getEncoder().encodeToString(Functions.file(new byte[0]));
        try (ConfiguredRedis node =
                new ConfiguredRedis(server, files(set, secrets.withUsersAndFunctions(secrets.users(), functions)))) {
            await().atMost(SOON).until(() -> functions(node, secrets.operatorPassword()) == 1);

            node.restart();

            await().atMost(SOON).until(() -> functions(node, secrets.operatorPassword()) == 1);
        }
    }

    /** How many libraries a node has; -1 while it does not answer. */
    private static int functions(ConfiguredRedis node, String password) {
        try (Jedis jedis = new Jedis("localhost", node.port())) {
            jedis.auth("operator", password);
            return jedis.functionList().size();
        } catch (JedisConnectionException _) {
            return -1;
        }
    }

    /** A node set can name any server. The second answer announces more bytes than the operator has memory. */
    @ParameterizedTest
    @CsvSource({"+OK, its answer is not from Redis", "$2000000000, its reply is too large for a Redis node"})
    void aServerThatIsNoRedisNodeIsUnreachableAndItsStatusSaysWhy(String answer, String reason) throws Exception {
        try (ServerSocket odd = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                RedisNodeClient nodes = new RedisNodeClient()) {
            Thread.ofVirtual().start(() -> answerAll(odd, answer + "\r\n"));
            RedisNodeSet set = set(
                    Tls.Disabled,
                    Optional.of(new External(
                            List.of("localhost:" + odd.getLocalPort()),
                            null,
                            Tls.Disabled,
                            List.of(),
                            null,
                            Map.of())));

            Node node = nodes.inspect(set, Credentials.NONE).nodes().getFirst();

            assertThat(node.state()).isEqualTo(State.Unreachable);
            assertThat(node.reason()).startsWith(reason);
            assertThat(nodes.bootstrap(set, Credentials.NONE).orElse("")).contains(reason);
        }
    }

    private static void answerAll(ServerSocket server, String answer) {
        while (!server.isClosed()) {
            try (Socket client = server.accept()) {
                while (client.getInputStream().read(new byte[1024]) > 0) {
                    client.getOutputStream().write(answer.getBytes(StandardCharsets.US_ASCII));
                }
            } catch (IOException _) {
                // The client has gone, or the test is over.
            }
        }
    }

    /** Users can change the Secret of external nodes at any time, and its CA may have a megabyte. */
    @Test
    void oldCredentialsAreNotKeptInMemory() {
        try (RedisNodeClient nodes = new RedisNodeClient()) {
            RedisNodeSet set = set(
                    Tls.Enabled,
                    Optional.of(new External(List.of("localhost:1"), "login", Tls.Enabled, List.of(), null, Map.of())));

            WeakReference<String> replaced = useNodes(nodes, set, "a CA");
            useNodes(nodes, set, "another CA");

            await().atMost(SOON).until(() -> {
                System.gc();
                return replaced.get() == null;
            });
        }
    }

    private static WeakReference<String> useNodes(RedisNodeClient nodes, RedisNodeSet set, String text) {
        String authority = new String(text.toCharArray()); // Not the constant, which is never collected.
        Credentials credentials = new Credentials("", "", authority);
        nodes.inspect(set, credentials);
        nodes.watchQuarantine(set, Set.of(set.getMetadata().getUid()), _ -> Optional.empty(), credentials);
        return new WeakReference<>(authority);
    }

    @Test
    void theReasonNamesABadSetting() {
        try (RedisNodeClient nodes = new RedisNodeClient()) {
            RedisNodeSet nowhere = set(
                    Tls.Disabled,
                    Optional.of(new External(List.of("no port"), null, Tls.Disabled, List.of(), null, Map.of())));
            assertThat(nodes.inspect(nowhere, Credentials.NONE)
                            .nodes()
                            .getFirst()
                            .reason())
                    .contains("no port");

            RedisNodeSet untrusted = set(
                    Tls.Enabled,
                    Optional.of(new External(List.of("localhost:1"), "login", Tls.Enabled, List.of(), null, Map.of())));
            Credentials login = SIDECAR;
            Node first = nodes.inspect(untrusted, login).nodes().getFirst();
            assertThat(first.reason()).contains("there is no ca.crt");
            assertThat(nodes.inspect(untrusted, login).nodes().getFirst()).isEqualTo(first);
            Credentials large = new Credentials("", "", "x".repeat(300_000));
            assertThat(nodes.inspect(untrusted, large).nodes().getFirst().reason())
                    .startsWith("the credentials are larger than 256 KiB");
        }
    }
}
