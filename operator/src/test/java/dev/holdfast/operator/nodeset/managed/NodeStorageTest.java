package dev.holdfast.operator.nodeset.managed;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.operator.certificates.CertificateRenewal;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.RedisConfiguration;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.SslVerifyMode;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SetParams;

/**
 * The volume of a node while its image changes, with the pod's command and real servers. A node that finds its marker
 * votes at once, so it must have its newest data or none.
 */
@Timeout(120)
class NodeStorageTest {

    private static final String PASSWORD = "operator's";
    private static final String KEY = "lease";
    private static final String CONFIGURATION =
            RedisConfiguration.render(Serialization.unmarshal("storage: {size: 64Mi}", RedisNodeSetSpec.class));

    private final Map<String, String> certificates = CertificateRenewal.renewIfDue(
                    Purpose.NODES, Map.of(), "", List.of("localhost"), Instant.now())
            .toSecretData();

    private Path redis6;
    private Path redis;
    private Path valkey;

    @BeforeEach
    void findServers() throws IOException {
        List<Path> servers = RedisProcess.executables().toList();
        assumeThat(servers)
                .as("install Redis 7 or later and Valkey to run this test")
                .hasSize(3);
        redis6 = servers.get(0);
        redis = servers.get(1);
        valkey = servers.get(2);
    }

    @Test
    void aNodeThatVisitsRedis6ReturnsWithWhatItWroteThere() throws Exception {
        try (ConfiguredRedis node = new ConfiguredRedis(redis, files(CONFIGURATION))) {
            write(node, "before the visit");

            node.restart(redis6);
            assertThat(read(node)).isEmpty();
            write(node, "during the visit");
            node.restart();
            assertThat(read(node)).contains("during the visit");
            node.restart(redis);

            assertThat(read(node)).contains("during the visit");
        }
    }

    /** The command of older versions left both forms on a volume, and either may be the newer one. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aNodeWithDataInBothFormsStartsEmptyOnce(boolean onRedis6) throws Exception {
        try (ConfiguredRedis node = new ConfiguredRedis(redis6, files(CONFIGURATION))) {
            write(node, "old");
            byte[] old = Files.readAllBytes(node.volume().resolve("appendonly.aof"));
            node.restart(valkey);
            write(node, "new");
            Files.write(node.volume().resolve("appendonly.aof"), old);

            node.restart(onRedis6 ? redis6 : valkey);

            assertThat(read(node)).isEmpty();
            write(node, "newest");
            node.restart();
            assertThat(read(node)).contains("newest");
        }
    }

    @Test
    void dataAndFunctionsMoveBetweenRedisAndValkeyAfterARewrite() throws Exception {
        Map<String, byte[]> files = files(CONFIGURATION);
        files.put("functions.rdb", Functions.file(new byte[0]));
        try (ConfiguredRedis node = new ConfiguredRedis(redis, files)) {
            for (Path next : List.of(valkey, redis)) {
                write(node, "for " + next);
                call(node, Jedis::bgrewriteaof);
                await().until(() -> call(node, it -> it.info("persistence"))
                        .contains("aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0"));

                node.restart(next);

                assertThat(read(node)).contains("for " + next);
                assertThat(call(node, Jedis::functionList).size()).isOne();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aVolumeOfAnOlderVersionCanMoveAfterOneStart(boolean fromValkey) throws Exception {
        String older = CONFIGURATION.replace("aof-use-rdb-preamble no\n", "");
        try (ConfiguredRedis node = new ConfiguredRedis(fromValkey ? valkey : redis, files(older))) {
            write(node, "kept");
            Path folder = node.volume().resolve("appendonlydir");
            assertThat(folder).isDirectoryContaining("glob:**.base.rdb");

            node.replace(files(CONFIGURATION));
            assertThat(read(node)).contains("kept");
            assertThat(folder).isDirectoryNotContaining("glob:**.base.rdb");
            node.restart(fromValkey ? redis : valkey);

            assertThat(read(node)).contains("kept");
        }
    }

    private Map<String, byte[]> files(String configuration) {
        String users = NodeUser.file(new NodeFiles(PASSWORD, List.of(), "", Optional.empty()).allUsers());
        Map<String, byte[]> files = new HashMap<>();
        files.put("redis.conf", configuration.getBytes(UTF_8));
        files.put("users.acl", users.getBytes(UTF_8));
        certificates.forEach((name, pem) -> files.put(name, pem.getBytes(UTF_8)));
        return files;
    }

    private static void write(ConfiguredRedis node, String value) {
        call(node, it -> it.set(KEY, value, SetParams.setParams().px(3_600_000)));
    }

    private static Optional<String> read(ConfiguredRedis node) {
        return call(node, it -> Optional.ofNullable(it.get(KEY)));
    }

    /** Waits until the server has loaded its data. */
    private static <T> T call(ConfiguredRedis node, Function<Jedis, T> command) {
        await().atMost(Duration.ofSeconds(30))
                .pollInterval(Duration.ofMillis(20))
                .until(() -> {
                    assertThat(node.isRunning()).as(node.log()).isTrue();
                    try (Jedis jedis = connect(node)) {
                        return jedis.dbSize() >= 0;
                    } catch (JedisException _) {
                        return false;
                    }
                });
        try (Jedis jedis = connect(node)) {
            return command.apply(jedis);
        }
    }

    private static Jedis connect(ConfiguredRedis node) {
        return new Jedis(
                "localhost",
                node.port(),
                DefaultJedisClientConfig.builder()
                        .serverDefaultProtocol()
                        .sslOptions(SslOptions.builder()
                                .sslVerifyMode(SslVerifyMode.INSECURE)
                                .build())
                        .user("operator")
                        .password(PASSWORD)
                        .build());
    }
}
