package dev.holdfast.conformance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/** Three Redis nodes and the pods a and b. Each language has its own locks, so that a scenario runs for all at once. */
final class Testbed implements AutoCloseable {
    static final Duration LONG = Duration.ofSeconds(30);
    static final int SHARDS = 2;

    final RedisCluster nodes = new RedisCluster(3, LONG);
    final SidecarProcess a;
    final SidecarProcess b;
    private final List<Language> languages = new ArrayList<>();

    /** It never responds. */
    private final ServerSocket companyProxy = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());

    private Phaser barrier = new Phaser();
    private final AtomicInteger struck = new AtomicInteger();
    private volatile boolean isReusable = true;

    /** The clients of one language in both pods. That of pod a calls through a proxy. */
    record Language(String name, Driver a, Driver b, ResponseProxy proxy, Launcher launcher, List<Driver> others) {

        /** Starts another process, which is killed after the scenario. */
        Driver startInA() throws IOException {
            return start(proxy.url());
        }

        Driver start(String url) throws IOException {
            Driver process = launcher.start(url);
            others.add(process);
            assertThat(process.call("key", "lasting", "return", LONG, name).result())
                    .isEqualTo("ok");
            return process;
        }

        String lock(String kind) {
            return name + '-' + kind.replace("keys", "key");
        }

        Driver.Call inA(String kind, String behavior, Duration wait, String... keys) {
            return a.call(kind, lock(kind), behavior, wait, keys);
        }

        Driver.Call inB(String kind, String behavior, Duration wait, String... keys) {
            return b.call(kind, lock(kind), behavior, wait, keys);
        }
    }

    interface Launcher {
        Driver start(String url) throws IOException;
    }

    interface Scenario {
        void run(Language language) throws Exception;
    }

    interface Fault {
        void strike() throws Exception;
    }

    /**
     * @param elections how many further Leader locks there are, with the default lease
     * @param optionsOfA for the JVM of that sidecar
     */
    Testbed(Path folder, Map<String, List<String>> drivers, Duration lease, int elections, List<String> optionsOfA)
            throws Exception {
        Path locks = Files.createDirectory(folder.resolve("locks"));
        for (String name : drivers.keySet()) {
            write(locks, config(name + "-key", "Mutex", lease));
            write(locks, config(name + "-leader", "Leader", lease));
            write(locks, config(name + "-shards", "Shards", lease).put("shards", SHARDS));
        }
        for (int i = 0; i < elections; i++) {
            write(locks, config("election-" + i, "Leader", Duration.ofSeconds(10)));
        }
        write(locks, config("lasting", "Mutex", LONG));
        write(locks, config("pairs", "Mutex", lease).put("holders", 2));
        write(locks, config("delayed", "Mutex", lease).put("lockDelay", "12s"));
        a = sidecar(folder, "a", lease, optionsOfA);
        b = sidecar(folder, "b", lease, List.of());
        for (var driver : drivers.entrySet()) {
            var proxy = new ResponseProxy(URI.create(a.base()).getPort());
            Launcher launcher = url -> new Driver(driver.getValue(), url, companyProxy.getLocalPort());
            languages.add(new Language(
                    driver.getKey(),
                    launcher.start(proxy.url()),
                    launcher.start(b.base()),
                    proxy,
                    launcher,
                    new CopyOnWriteArrayList<>()));
        }
    }

    /** Call it before the first scenario. */
    void warmUp() {
        run(each -> {
            // While twelve processes start, a first response can take as long as the short lease.
            for (Driver driver : List.of(each.a, each.b)) {
                assertThat(driver.call("key", "lasting", "return", LONG, each.name)
                                .result())
                        .isEqualTo("ok");
            }
            assertThat(each.inA("key", "return", LONG, "first").result()).isEqualTo("ok");
            assertThat(each.inB("key", "return", LONG, "first").result()).isEqualTo("ok");
        });
    }

    private JsonObject config(String lock, String mode, Duration lease) {
        return SidecarProcess.config(lock, mode, lease, nodes.set(), nodes.set().nodes());
    }

    private static void write(Path locks, JsonObject config) throws IOException {
        Files.writeString(locks.resolve(config.getString("lock") + ".json"), config.encode());
    }

    private SidecarProcess sidecar(Path folder, String pod, Duration lease, List<String> options) throws IOException {
        var environment = Map.of(
                "HOLDFAST_CONFIG",
                folder.toString(),
                "HOLDFAST_STATE",
                Files.createDirectory(folder.resolve(pod)).toString());
        return new SidecarProcess(
                pod, "reports", lease, nodes.set(), nodes.set().nodes(), environment, options);
    }

    /** Runs a scenario for all languages at once, and fails if any work has overlapped. */
    void run(Scenario scenario) {
        assertThat(overlapsOf(scenario)).isEmpty();
    }

    List<String> overlapsOf(Scenario scenario) {
        barrier = new Phaser(languages.size());
        struck.set(-1);
        List<AssertionError> failures = new CopyOnWriteArrayList<>();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Language each : languages) {
                threads.execute(() -> {
                    try {
                        scenario.run(each);
                        each.proxy.requests = ResponseProxy.Filter.NONE;
                        each.proxy.responses = ResponseProxy.Filter.NONE;
                        for (Driver other : each.others) {
                            if (other.isAlive()) {
                                other.halt("KILL");
                            }
                        }
                        if (isReusable) {
                            each.a.cancelAll();
                            each.b.cancelAll();
                        }
                    } catch (Exception | AssertionError e) {
                        failures.add(new AssertionError(each.name + ": " + e, e));
                    } finally {
                        barrier.arriveAndDeregister();
                    }
                });
            }
        }
        if (!failures.isEmpty()) {
            isReusable = false;
            throw new AssertionError(failures + endOfLog("a", a) + endOfLog("b", b), failures.getFirst());
        }
        List<Driver.Entry> log = languages.stream()
                .flatMap(each -> Stream.concat(Stream.of(each.a, each.b), each.others.stream()))
                .flatMap(driver -> driver.takeLog().stream())
                .toList();
        languages.forEach(each -> each.others.clear());
        return Overlaps.in(log);
    }

    private static String endOfLog(String pod, SidecarProcess sidecar) {
        try {
            List<String> lines = sidecar.log().lines().toList();
            return "\nthe sidecar of pod " + pod + " at " + sidecar.base() + " ends its log with:\n"
                    + String.join("\n", lines.subList(Math.max(0, lines.size() - 8), lines.size()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Strikes once, when the scenario has come this far in all languages. The next scenario gets new pods. */
    void together(Fault fault) throws Exception {
        once(() -> {
            isReusable = false;
            fault.strike();
        });
    }

    /** Like {@link #together}, for a fault after which the pods work again. */
    void once(Fault fault) throws Exception {
        int phase = barrier.arriveAndAwaitAdvance();
        if (struck.getAndSet(phase) != phase) {
            fault.strike();
        }
        barrier.arriveAndAwaitAdvance();
    }

    boolean isReusable() {
        return isReusable;
    }

    int languages() {
        return languages.size();
    }

    @Override
    public void close() throws IOException {
        for (Language each : languages) {
            each.a.close();
            each.b.close();
            each.others.forEach(Driver::close);
            each.proxy.close();
        }
        a.close();
        b.close();
        nodes.close();
        companyProxy.close();
    }
}
