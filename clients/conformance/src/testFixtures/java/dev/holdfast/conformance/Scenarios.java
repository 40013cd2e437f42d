package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.LanguageClients.Language;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class of the conformance tests. It provides healthy pods for each scenario, and the steps that scenarios share.
 */
@Timeout(150)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class Scenarios {
    static final Duration LEASE = Duration.ofSeconds(4);

    /** These scenarios break their pods. The others share theirs. */
    static final int RUN_LAST_ORDER = Integer.MAX_VALUE;

    Testbed bed;
    List<String> options;
    private Map<String, List<String>> drivers;
    private Path folder;

    /** The options of the JVM of pod a's sidecar. Pod b always has the current one. */
    List<String> sidecarOptions(Path scratch) throws Exception {
        return List.of();
    }

    /** The command of each language's driver. A test of released clients overrides it. */
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Driver.build();
    }

    Duration lease() {
        return LEASE;
    }

    /** The {@code shardHandOverTimeout} of further Shards locks, by the word that {@link Language#lock} takes. */
    Map<String, Duration> shardTimeouts() {
        return Map.of();
    }

    public LanguageClients languages() {
        return bed;
    }

    @BeforeAll
    @Timeout(900)
    void build(@TempDir Path scratch) throws Exception {
        folder = scratch;
        drivers = drivers(scratch);
        options = sidecarOptions(scratch);
        start(lease(), 0);
    }

    private void start(Duration lease, int elections) throws Exception {
        bed = new Testbed(
                Files.createTempDirectory(folder, "pods"), drivers, lease, elections, shardTimeouts(), options);
        bed.warmUp();
    }

    void replacePods(Duration lease, int elections) throws Exception {
        bed.close();
        start(lease, elections);
    }

    @BeforeEach
    void replaceBrokenPods() throws Exception {
        if (!bed.isReusable()) {
            replacePods(lease(), 0);
        }
    }

    @AfterAll
    void stop() throws IOException {
        bed.close();
    }

    /** Work of one kind in pod a, whose keys are named after that kind. */
    record Holder(Language language, String kind, Call call) {
        int leases() {
            return kind.equals("keys") || kind.equals("shards") ? 2 : 1;
        }

        boolean isOfKeys() {
            return kind.startsWith("key");
        }

        Holder rival() {
            return new Holder(language, kind, language.inB(kind, "hold", LONG_TIMEOUT, kind, "second"));
        }

        long token() {
            return call.entries("start").getFirst().number();
        }

        void await(String event) {
            call.await(event, leases());
        }
    }

    static Holder holder(Language each, String kind, String behavior) {
        return holder(each, each.a(), kind, behavior);
    }

    /** Returns when the work has started in this process of pod a. */
    static Holder holder(Language each, Driver process, String kind, String behavior) {
        Holder holder =
                new Holder(each, kind, process.call(kind, each.lock(kind), behavior, LONG_TIMEOUT, kind, "second"));
        if (kind.equals("leader")) {
            Awaitility.await().atMost(LONG_TIMEOUT).until(() -> {
                handOver(each.urlOfB(), each.lock(kind));
                return !holder.call.entries("start").isEmpty();
            });
        }
        holder.await("start");
        return holder;
    }

    /** A pod in which no worker has ever appeared leads by itself, as it does for plain HTTP. */
    static void leadOnceInB(Language each) {
        Call call = each.inB("leader", "return", Duration.ZERO);
        Awaitility.await().atMost(LONG_TIMEOUT).until(() -> {
            handOver(each.urlOfA(), each.lock("leader"));
            return !call.entries("result").isEmpty();
        });
    }

    static List<Driver.Entry> awaitRunning(List<Call> calls, int count) {
        return Awaitility.await()
                .atMost(LONG_TIMEOUT)
                .until(() -> Call.running(calls), running -> running.size() == count);
    }

    static List<Holder> rivals(List<Holder> holders) {
        return holders.stream().map(Holder::rival).toList();
    }

    static void handOver(SidecarProcess sidecar, String lock) {
        handOver(sidecar.baseUrl(), lock);
    }

    static void handOver(String url, String lock) {
        send("POST", url + "/v1/locks/" + lock + "/resign");
    }

    /** Returns the body of the response. */
    static String send(String method, String url) {
        return send(method, url, "");
    }

    static String send(String method, String url, String body) {
        return HttpCalls.send(method, url, body).body();
    }

    /** Waits for a line in the log of a client, and returns all that match. */
    static List<String> awaitLog(Driver process, String pattern) {
        return Awaitility.await(pattern)
                .atMost(LONG_TIMEOUT)
                .until(
                        () -> process.errors().stream()
                                .filter(Pattern.compile(pattern).asPredicate())
                                .toList(),
                        lines -> !lines.isEmpty());
    }

    static void assertUninterrupted(List<Holder> holders) {
        holders.forEach(holder -> assertThat(holder.call.entries("stop")).isEmpty());
    }
}
