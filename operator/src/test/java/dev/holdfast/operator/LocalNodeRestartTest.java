package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.certificates.OpensslAuthority;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.managed.ConfiguredRedis;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.admin.RestartLease;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** The operator of the witness ams, and three real servers with TLS that run with the files of its node. */
@Tag("slice-clusters")
@ExtendWith(RealApiServer.class)
class LocalNodeRestartTest {

    private static final String NODE = "holdfast-eu-0";
    private static final String HOST = "127.0.0.1";
    private static final String STORAGE = "storage: {size: 1Gi},";

    private final Path scratch;
    private final TestNamespace namespace;
    private final LoginSecret login;
    private final OpensslAuthority authority;
    private final RedisNodeClient nodes = new RedisNodeClient();
    private final ReconcileLoops operator;
    private final List<Integer> ports = List.of(FreePorts.pair(), FreePorts.pair(), FreePorts.pair());
    private final List<ConfiguredRedis> servers = new ArrayList<>();

    LocalNodeRestartTest(ApiServer server, @TempDir Path scratch) throws Exception {
        this.scratch = scratch;
        this.namespace = TestNamespace.create(server.client());
        this.login = new LoginSecret(namespace);
        this.authority = OpensslAuthority.create(scratch, "genrsa 2048", "");
        var settings = new NodeSetSettings("holdfast-system", Duration.ZERO, Optional.empty(), "ams", false);
        this.operator = new ReconcileLoops(
                server.operatorClients(Chart.NAMESPACE),
                nodes,
                Set.of(namespace.name()),
                settings,
                Map.of(),
                Metrics.NOOP);
    }

    /** @param storage a field of the spec with its comma, or nothing */
    private void start(String storage) throws Exception {
        operator.start();
        login.write(authority, Map.of());
        namespace.createNodeSet("eu", """
                {maxLeaseDuration: 15s, %5$s external: {clusters: [fra, dub], credentialsSecret: login, tls: Enabled,
                  nodes: {ams: {address: '%1$s:%2$d', run: true}, dub: {address: '%1$s:%3$d', run: true}, fra: {address: '%1$s:%4$d', run: true}}}}\
                """.formatted(HOST, ports.get(0), ports.get(1), ports.get(2), storage));
        namespace.awaitNodeSet("eu", "LocalNodeReady", "NodeSilent");
        Path executable = RedisProcess.executables().toList().getLast();
        Map<String, byte[]> files = new HashMap<>(
                login.mountedFiles(namespace.list(StatefulSet.class).getFirst()));
        String users = new String(files.getOrDefault("users.acl", new byte[0]), UTF_8);
        files.put("users.acl", (users + "user test on >test ~* &* +@all\n").getBytes(UTF_8));
        for (int port : ports) {
            servers.add(new ConfiguredRedis(executable, files, port));
        }
        // Instead of the start of a shared set, which takes half a minute.
        await().atMost(AWAIT_TIMEOUT)
                .until(() ->
                        nodes.bootstrap(namespace.nodeSet("eu"), credentials()).isEmpty());
        login.triggerReread();
        namespace.awaitNodeSet("eu", "AllNodesVoting", "AllVote");
    }

    @AfterEach
    void stop() {
        operator.close();
        nodes.close();
        servers.forEach(ConfiguredRedis::close);
    }

    private Credentials credentials() {
        return new Credentials("holdfast", "first", authority.certificate());
    }

    private NodeSet set() {
        var resource = namespace.nodeSet("eu");
        return nodes.withAdminAccess(resource, credentials(), it -> it.set(NodeSetNames.uid(resource)));
    }

    @Test
    void aVotingNodeIsReplacedOnlyWhileAllVoteAndInItsTurn() throws Exception {
        start(STORAGE);
        // The witness has no engine. That of another cluster lets a node vote again after a restart.
        try (Redlock ofFra = set().sharedBy(List.of("fra", "dub")).open("operator")) {
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> ofFra.nodeStatus().stream().allMatch(node -> node.state() == NodeStatus.State.VOTING));
            replaceAfterTheOthers();
        }
    }

    @Test
    void aNodeWithoutStorageIsReplacedOnlyWhenTheOthersHaveTheKeptKeys() throws Exception {
        start("");
        namespace.awaitNodeSet("eu", "KeptKeysCopied", "Copied");
        NodeSet asTest = nodes.withAdminAccess(
                namespace.nodeSet("eu"),
                new Credentials("test", "test", authority.certificate()),
                it -> it.set(set().uid()));
        // The node of dub looks as if it had just restarted, and refuses the script of the copy for now.
        KeptKeysRolloutTest.call(asTest, 1, "ACL", "SETUSER", "holdfast", "-eval");
        KeptKeysRolloutTest.keep(asTest, 0, asTest.uid(), 1000);
        KeptKeysRolloutTest.call(asTest, 1, "DEL", "holdfast:{" + asTest.uid() + "}:copy");

        runOutdatedPod();
        awaitWaiting("until Redis node dub has the keys that were released with keepFor");
        namespace.awaitNodeSet("eu", "KeptKeysCopied", "CopyFailed");

        KeptKeysRolloutTest.call(asTest, 1, "ACL", "SETUSER", "holdfast", "+eval");
        awaitEviction();
        assertThat(KeptKeysRolloutTest.keptOn(asTest, 1)).isEqualTo(1000);
    }

    private void replaceAfterTheOthers() throws Exception {
        RestartLease ofFra = new RestartLease(set(), "fra");
        servers.get(1).stopProcess();
        runOutdatedPod();
        awaitWaiting("until Redis node dub votes again");

        assertThat(ofFra.take()).isTrue();
        servers.get(1).restart();
        awaitWaiting("until another cluster has replaced its Redis node");
        // The witness has withdrawn from the node that was away.
        await().atMost(AWAIT_TIMEOUT).until(() -> turnOn(ports.get(1)) == null);

        // Only where fra has the turn, because the witness may take it on the other node meanwhile.
        for (int port : List.of(ports.get(0), ports.get(2))) {
            try (Jedis redis = connect(port)) {
                redis.auth("holdfast", "first");
                redis.del(turnKey());
            }
        }
        awaitEviction();
        assertThat(ofFra.take()).isFalse();
    }

    @Test
    void aNodeThatDoesNotFitItsCredentialsIsReplacedAtOnceButASilentOneIsNot() throws Exception {
        start(STORAGE);
        holdALock();
        servers.getFirst().stopProcess();
        runOutdatedPod();
        awaitWaiting("until Redis node ams votes again");

        login.write(authority, Map.of("password", "another"));
        awaitNewTemplate(2);
        servers.getFirst().restart();
        awaitEviction();

        login.write(OpensslAuthority.create(scratch, OpensslAuthority.EC_KEY_COMMAND, ""), Map.of());
        awaitNewTemplate(3);
        runOutdatedPod();
        awaitEviction();
    }

    /** The node's user has the rights for that, and none beyond the set. */
    private void holdALock() throws Exception {
        try (Redlock engine = set().sharedBy(List.of("fra", "dub")).open("payments-0");
                Jedis redis = connect(ports.getFirst())) {
            Election election = new Election(engine, Lock.named("payments", Duration.ofSeconds(5)));
            election.start();
            await().atMost(AWAIT_TIMEOUT).until(() -> election.leadership() instanceof Leadership.Leading);
            election.stop();
            assertThatThrownBy(() -> redis.get("other")).hasMessageContaining("NOAUTH");
            redis.auth("holdfast", "first");
            assertThatThrownBy(() -> redis.get("other")).hasMessageContaining("NOPERM");
            assertThatThrownBy(redis::flushAll).hasMessageContaining("NOPERM");
        }
    }

    private void runOutdatedPod() {
        Pod wanted = namespace.outdatedPodOf(NODE);
        wanted.getMetadata().getLabels().put("app.kubernetes.io/managed-by", "holdfast");
        Pod created = namespace.client().resource(wanted).create();
        namespace
                .client()
                .resource(created)
                .unlock()
                .editStatus(pod -> new PodBuilder(pod)
                        .editOrNewStatus()
                        .addNewCondition()
                        .withType("ContainersReady")
                        .withStatus("True")
                        .endCondition()
                        .endStatus()
                        .build());
        namespace.makeOutdated(NODE);
    }

    /** Its controller has not seen the template yet, so the operator leaves the pod alone. */
    private void awaitNewTemplate(long generation) {
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace
                                .list(StatefulSet.class)
                                .getFirst()
                                .getMetadata()
                                .getGeneration()
                        == generation);
    }

    private void awaitWaiting(String text) {
        await().atMost(AWAIT_TIMEOUT).pollInterval(Duration.ofMillis(300)).untilAsserted(() -> {
            login.triggerReread();
            assertThat(namespace.nodeSetCondition("eu", "UpToDate").getMessage())
                    .endsWith(text);
        });
        assertThat(namespace.exists(Pod.class, NODE + "-0")).isTrue();
    }

    private void awaitEviction() {
        namespace.makeOutdated(NODE);
        await().atMost(AWAIT_TIMEOUT).pollInterval(Duration.ofMillis(300)).until(() -> {
            login.triggerReread();
            return !namespace.exists(Pod.class, NODE + "-0");
        });
    }

    private String turnKey() {
        return "holdfast:{shared." + namespace.name() + ".eu}:restarting";
    }

    private String turnOn(int port) throws Exception {
        try (Jedis redis = connect(port)) {
            redis.auth("holdfast", "first");
            return redis.get(turnKey());
        }
    }

    private Jedis connect(int port) throws Exception {
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry(
                "ca",
                CertificateFactory.getInstance("X.509")
                        .generateCertificate(
                                new ByteArrayInputStream(authority.certificate().getBytes(UTF_8))));
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(trusted);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        return new Jedis(() -> {
            try {
                return tls.getSocketFactory().createSocket(HOST, port);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }
}
