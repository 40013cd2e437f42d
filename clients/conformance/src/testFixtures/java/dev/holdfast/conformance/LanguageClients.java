package dev.holdfast.conformance;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * The clients of all languages, running in the pods a and b. Each language has its own locks, so that a scenario can
 * run for all languages concurrently.
 */
abstract class LanguageClients implements AutoCloseable {
    static final Duration LONG_TIMEOUT = Duration.ofSeconds(30);
    static final int SHARDS = 2;

    private final List<Language> languages = new ArrayList<>();

    /** It never responds. */
    private final ServerSocket unresponsiveHttpProxy = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());

    private Phaser barrier = new Phaser();
    private final AtomicInteger lastFaultPhase = new AtomicInteger();
    private volatile boolean isReusable = true;

    /** The clients of one language in both pods. That of pod a calls through a proxy. */
    record Language(
            String name,
            Driver a,
            Driver b,
            String urlOfA,
            String urlOfB,
            ResponseProxy proxy,
            Launcher launcher,
            List<Driver> others) {

        /** Starts another process, which is killed after the scenario. */
        Driver startInA() throws IOException {
            return start(proxy.url());
        }

        Driver start(String url) throws IOException {
            Driver process = launcher.start(url);
            others.add(process);
            assertThat(process.call("key", "lasting", "return", LONG_TIMEOUT, name)
                            .result())
                    .isEqualTo("ok");
            return process;
        }

        String lock(String kind) {
            return name + '-' + kind.replaceAll("keys|once|try", "key");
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

    LanguageClients() throws IOException {}

    /** For the message of a failure. */
    abstract String logs();

    final void add(String name, List<String> command, String urlOfA, String urlOfB) throws IOException {
        var proxy = new ResponseProxy(URI.create(urlOfA).getPort());
        Launcher launcher = url -> new Driver(command, url, unresponsiveHttpProxy.getLocalPort());
        languages.add(new Language(
                name,
                launcher.start(proxy.url()),
                launcher.start(urlOfB),
                urlOfA,
                urlOfB,
                proxy,
                launcher,
                new CopyOnWriteArrayList<>()));
    }

    /** Call it before the first scenario. */
    void warmUp() {
        run(each -> {
            // While twelve processes start, a first response can take as long as the short lease.
            for (Driver driver : List.of(each.a, each.b)) {
                assertThat(driver.call("key", "lasting", "return", LONG_TIMEOUT, each.name)
                                .result())
                        .isEqualTo("ok");
            }
            assertThat(each.inA("key", "return", LONG_TIMEOUT, "first").result())
                    .isEqualTo("ok");
            assertThat(each.inB("key", "return", LONG_TIMEOUT, "first").result())
                    .isEqualTo("ok");
        });
    }

    /** Runs a scenario for all languages at once, and fails if any work has overlapped. */
    void run(Scenario scenario) {
        assertThat(overlapsOf(scenario)).isEmpty();
    }

    List<String> overlapsOf(Scenario scenario) {
        barrier = new Phaser(languages.size());
        lastFaultPhase.set(-1);
        List<AssertionError> failures = new CopyOnWriteArrayList<>();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Language each : languages) {
                threads.execute(() -> {
                    try {
                        scenario.run(each);
                        each.proxy.requestFilter = ResponseProxy.Filter.NONE;
                        each.proxy.responseFilter = ResponseProxy.Filter.NONE;
                        for (Driver other : each.others) {
                            if (other.isAlive()) {
                                if (isReusable) {
                                    other.cancelAll(); // Two crashes would lower the pod's priority for later
                                    // scenarios.
                                }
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
            throw new AssertionError(failures + logs(), failures.getFirst());
        }
        List<List<Driver.Entry>> logs = languages.stream()
                .map(each -> Stream.concat(Stream.of(each.a, each.b), each.others.stream())
                        .flatMap(driver -> driver.takeLog().stream())
                        .toList())
                .toList();
        languages.forEach(each -> each.others.clear());
        return overlapsIn(logs);
    }

    /** Takes the log of each language. They share their sidecars, so they must also exclude each other. */
    List<String> overlapsIn(List<List<Driver.Entry>> logs) {
        return OverlapChecker.findOverlaps(logs.stream().flatMap(List::stream).toList());
    }

    /** Strikes once, when the scenario has come this far in all languages. The next scenario gets new pods. */
    void injectFaultAndReplacePods(Fault fault) throws Exception {
        injectRecoverableFault(() -> {
            isReusable = false;
            fault.strike();
        });
    }

    /** Like {@link #injectFaultAndReplacePods}, for a fault after which the pods work again. */
    void injectRecoverableFault(Fault fault) throws Exception {
        int phase = barrier.arriveAndAwaitAdvance();
        if (lastFaultPhase.getAndSet(phase) != phase) {
            fault.strike();
        }
        barrier.arriveAndAwaitAdvance();
    }

    boolean isReusable() {
        return isReusable;
    }

    int count() {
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
        unresponsiveHttpProxy.close();
    }
}
