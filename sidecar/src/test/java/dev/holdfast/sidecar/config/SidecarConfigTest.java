package dev.holdfast.sidecar.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.contract.Start;
import dev.holdfast.sidecar.config.SidecarConfig.Cluster;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SidecarConfigTest {

    private static final String LOCK = """
            {"lock":"payments","namespace":"shop","mode":"Leader","leaseDuration":"10s","lockDelay":"2s","maxHold":"1h",
             "nodeSet":{"name":"default","uid":"u-1","maxLeaseDuration":"60s","durable":false,"tls":false,
                        "nodes":["redis-0:6379","10.0.0.2:6379","[fd00::1]:6379"]}}
            """;

    @TempDir
    private Path directory;

    private SidecarConfig read(String lock) throws IOException {
        Path file = Files.createDirectories(directory.resolve("locks")).resolve("payments.json");
        Files.writeString(file, lock);
        return SidecarConfig.read(Map.of("HOLDFAST_CONFIG", directory.toString(), "HOLDFAST_POD", "pod-1"));
    }

    @Test
    void readsALockWithItsNodeSetAndCredentials() throws Exception {
        Path credentials = Files.createDirectories(directory.resolve("credentials/default"));
        Files.writeString(credentials.resolve("username"), "sidecar\n");
        Files.writeString(credentials.resolve("password"), "s3cret\n");
        SidecarConfig config = read(LOCK);
        LockConfig lock = config.locks().get(0);
        assertThat(config.apiPort()).isEqualTo(4040);
        assertThat(config.healthPort()).isEqualTo(4041);
        assertThat(lock.lock().name()).isEqualTo("payments");
        assertThat(lock.lock().leaseDuration()).isEqualTo(Duration.ofSeconds(10));
        assertThat(lock.lock().lockDelay()).isEqualTo(Duration.ofSeconds(2));
        assertThat(lock.lock().maxHold()).hasValue(Duration.ofHours(1));
        assertThat(lock.nodeSet().nodes()).hasToString("[redis-0:6379, 10.0.0.2:6379, [fd00::1]:6379]");
        assertThat(lock.nodeSet().security().credentials().get()).hasValueSatisfying(login -> {
            assertThat(login.user()).isEqualTo("sidecar");
            assertThat(login.password()).isEqualTo("s3cret");
        });
        assertThat(config.toString()).doesNotContain("s3cret");

        Files.writeString(credentials.resolve("username"), "\n");
        assertThat(lock.nodeSet().security().credentials().get())
                .hasValueSatisfying(login -> assertThat(login.user()).isEqualTo("default"));
    }

    @Test
    void whenHeldIsRefusedForShardsBecauseNoPodHoldsThem() throws Exception {
        assertThat(read(LOCK.replace("\"Leader\"", "\"Shards\",\"shards\":16"))
                        .locks()
                        .getFirst()
                        .shardCount())
                .isEqualTo(16);
        Map<String, String> environment =
                Map.of("HOLDFAST_CONFIG", directory.toString(), "HOLDFAST_POD", "pod-1", "HOLDFAST_START", "WhenHeld");

        assertThatThrownBy(() -> SidecarConfig.read(environment))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("no pod ever holds a lock of mode Shards; set Always");
    }

    @Test
    void eachConnectionTrustsTheAuthorityThatIsMountedThen() throws Exception {
        Path mounted = Files.createDirectories(directory.resolve("credentials/default"))
                .resolve("ca.crt");
        var authority = read(LOCK.replace("\"tls\":false", "\"tls\":true"))
                .locks()
                .getFirst()
                .nodeSet()
                .security()
                .certificateAuthority()
                .orElseThrow();
        for (String text : List.of("first", "renewed")) {
            Files.writeString(mounted, text);
            assertThat(authority.get()).asString().isEqualTo(text);
        }
        Files.delete(mounted);
        assertThatThrownBy(authority::get).hasMessageContaining(mounted + " cannot be read");
    }

    @Test
    void readsWhetherToCallFunctions() throws Exception {
        assertThat(read(LOCK).locks().getFirst().nodeSet().functions()).isFalse();

        String shared = LOCK.replace("\"tls\":false", "\"tls\":false,\"functions\":true");

        assertThat(read(shared).locks().getFirst().nodeSet().functions()).isTrue();
    }

    /** An upgrade of the operator adds the field while the pod runs. That is no move to other nodes. */
    @Test
    void readsWhetherTheNodesAreExternal() throws Exception {
        LockConfig released = read(LOCK).locks().getFirst();
        LockConfig external = read(LOCK.replace("\"tls\":false", "\"tls\":false,\"external\":true"))
                .locks()
                .getFirst();

        assertThat(released.nodeSet().external()).isFalse();
        assertThat(external.nodeSet().external()).isTrue();
        assertThat(external.hasSameRedisNodesAs(released)).isTrue();
    }

    @Test
    void readsThePodWhoseStatusItMayPatch() throws Exception {
        read(LOCK);
        Path token = Files.createDirectories(directory.resolve("kubernetes")).resolve("token");
        Files.writeString(token, "s3cret");
        Map<String, String> environment = new HashMap<>(Map.of(
                "HOLDFAST_CONFIG", directory.toString(),
                "HOLDFAST_POD", "pod-1",
                "HOLDFAST_NAMESPACE", "shop",
                "HOLDFAST_POD_UID", "u-7",
                "KUBERNETES_SERVICE_HOST", "10.96.0.1",
                "KUBERNETES_SERVICE_PORT", "6443"));
        SidecarConfig config = SidecarConfig.read(environment);
        assertThat(config.cluster())
                .isEqualTo(new Cluster.Pod(
                        "shop",
                        "pod-1",
                        "u-7",
                        "10.96.0.1",
                        6443,
                        token,
                        directory.resolve("kubernetes").resolve("ca.crt")));
        for (String needed : List.of("HOLDFAST_NAMESPACE", "HOLDFAST_POD_UID", "KUBERNETES_SERVICE_HOST")) {
            Map<String, String> without = new HashMap<>(environment);
            without.remove(needed);
            assertThat(SidecarConfig.read(without).cluster()).isEqualTo(new Cluster.None(needed + " is not set"));
        }
        environment.remove("KUBERNETES_SERVICE_PORT");
        assertThat(SidecarConfig.read(environment).cluster())
                .isInstanceOfSatisfying(
                        Cluster.Pod.class, pod -> assertThat(pod.apiPort()).isEqualTo(443));
        Files.delete(token);
        assertThat(SidecarConfig.read(environment).cluster()).isEqualTo(new Cluster.None("there is no file " + token));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "\"10s\",\"lockDelay\" | \"soon\",\"lockDelay\" | leaseDuration \"soon\" is not a duration",
                "\"Leader\" | \"Boss\" | use Leader, Mutex or Shards",
                "\"uid\":\"u-1\", | '' | uid is missing",
                "redis-0:6379 | redis-0 | use host:port",
                "\"payments\" | \"pay ments\" | without spaces",
                "{\"lock\" | {lock | payments.json",
            })
    void errorNamesTheFileAndTheMistake(String from, String to, String expected) {
        assertThatThrownBy(() -> read(LOCK.replace(from, to)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("payments.json")
                .hasMessageContaining(expected);
    }

    @Test
    void errorSaysWhatToMountOrSet() {
        assertThatThrownBy(() -> SidecarConfig.read(Map.of())).hasMessageContaining("HOLDFAST_POD");
        assertThatThrownBy(() -> SidecarConfig.read(Map.of("HOLDFAST_POD", "p", "HOLDFAST_PORT", "http")))
                .hasMessageContaining("1 to 65535");
        assertThatThrownBy(() -> SidecarConfig.read(Map.of(
                        "HOLDFAST_POD",
                        "p",
                        "HOLDFAST_CONFIG",
                        directory.resolve("none").toString())))
                .hasMessageContaining("mount");
    }

    @Test
    void onlyASidecarOutsideAPodAdmitsOtherContainers() throws Exception {
        assertThat(read(LOCK).localDevAddress()).isEmpty();
        Map<String, String> environment = new HashMap<>(Map.of(
                "HOLDFAST_CONFIG", directory.toString(), "HOLDFAST_POD", "p", "HOLDFAST_LOCAL_ADDRESS", "127.0.0.2"));
        assertThat(SidecarConfig.read(environment).localDevAddress()).hasValue(InetAddress.ofLiteral("127.0.0.2"));
        environment.put("HOLDFAST_LOCAL_ADDRESS", "docker0");
        assertThatThrownBy(() -> SidecarConfig.read(environment)).hasMessageContaining("set an IP address");
        environment.putAll(Map.of("HOLDFAST_LOCAL_ADDRESS", "127.0.0.2", "KUBERNETES_SERVICE_HOST", "127.0.0.1"));
        assertThatThrownBy(() -> SidecarConfig.read(environment)).hasMessageContaining("remove it from the pod");
    }

    /** By that, {@code kubectl holdfast upgrade} tells this image from those that do not resume from shared memory. */
    @Test
    void sidecarWithoutLocksAcceptsTheStartImmediately() {
        Map<String, String> environment =
                Map.of("HOLDFAST_POD", "check", "HOLDFAST_INJECT_LABEL", "false", "HOLDFAST_START", "Immediately");

        assertThat(SidecarConfig.read(environment).startMode()).isEqualTo(Start.Immediately);
    }

    @Test
    void applicationWaitsForNoLockByDefault() throws Exception {
        assertThat(read(LOCK).startMode()).isEqualTo(Start.Always);
        Map<String, String> environment = new HashMap<>(
                Map.of("HOLDFAST_CONFIG", directory.toString(), "HOLDFAST_POD", "pod-1", "HOLDFAST_START", "WhenHeld"));
        assertThat(SidecarConfig.read(environment).startMode()).isEqualTo(Start.WhenHeld);
        environment.put("HOLDFAST_START", "whenheld");
        assertThatThrownBy(() -> SidecarConfig.read(environment))
                .hasMessage("HOLDFAST_START is \"whenheld\"; set Always or WhenHeld");
    }
}
