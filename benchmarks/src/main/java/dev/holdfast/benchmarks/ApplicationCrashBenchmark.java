package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.millis;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Benchmark of failover after an application crash. Measures the time from {@code kill -9} of an application that holds
 * a key through an event stream until a waiter on another sidecar acquires the key.
 */
record ApplicationCrashBenchmark(Contestants allContestants) implements Row {
    private static final Duration LEASE = Duration.ofSeconds(10);

    @Override
    public String name() {
        return "application-dies";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var kills = quick ? 3 : 60;
        var lines = new ArrayList<List<String>>();
        if (present.contains(allContestants.holdfast)) {
            try (var holding = MeasuredSidecar.start(testbed, "pod-a", LEASE);
                    var waiting = MeasuredSidecar.start(testbed, "pod-b", LEASE)) {
                var nanos = new long[kills];
                new CrashMeasurement(holding, waiting, testbed).run(); // Warms up.
                for (var i = 0; i < kills; i++) {
                    nanos[i] = new CrashMeasurement(holding, waiting, testbed).run();
                }
                var statistics = new Statistics(List.of(nanos));
                lines.add(List.of(
                        allContestants.holdfast.name() + ", stream-bound hold",
                        millis(statistics.p50()),
                        millis(statistics.p99()),
                        millis(statistics.max()),
                        Integer.toString(statistics.count())));
            }
        }
        return new Section(
                "Hand-over after kill -9 of the application",
                kills
                        + " kills. Both sidecars and the application that is killed are separate processes. The waiter is an"
                        + " HTTP client in the benchmark's process. The lease is " + LEASE.toSeconds()
                        + " s. Leader-elector sidecars do not notice the death of an application.",
                List.of("contestant", "p50 ms", "p99 ms", "max ms", "kills"),
                lines,
                List.of());
    }

    /** One measurement, with an application that is killed and a waiter. */
    private record CrashMeasurement(MeasuredSidecar holding, MeasuredSidecar waiting, Testbed testbed) {
        long run() throws Exception {
            var key = "key-" + ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE);
            var application = startApplication(holding.uri("keys/" + key + "/hold"));
            try (var client = HttpClient.newHttpClient()) {
                var taken = acquire(client, waiting.uri("keys/" + key + "/acquire"));
                Thread.sleep(200 + ThreadLocalRandom.current().nextInt(100));
                if (taken.isDone()) {
                    throw new IllegalStateException("the key was lost while its holder ran");
                }
                var killing = System.nanoTime();
                application.destroyForcibly();
                return taken.get() - killing;
            } finally {
                application.destroyForcibly();
            }
        }

        private static CompletableFuture<Long> acquire(HttpClient client, URI uri) {
            var request = HttpRequest.newBuilder(uri)
                    .POST(HttpRequest.BodyPublishers.ofString("{\"wait\":\"60s\"}"))
                    .build();
            return client.sendAsync(request, HttpResponse.BodyHandlers.ofString())
                    .thenApply(response -> {
                        var at = System.nanoTime();
                        if (response.statusCode() != 201) {
                            throw new IllegalStateException(response.statusCode() + " " + response.body());
                        }
                        return at;
                    });
        }

        private Process startApplication(URI uri) throws IOException {
            var process = CommandLine.java(
                            "-XX:+UseSerialGC",
                            "-XX:TieredStopAtLevel=1",
                            "-cp",
                            Jdk.classPath(),
                            StreamHolderMain.class.getName(),
                            uri.toString())
                    .redirectErrors(ProcessBuilder.Redirect.INHERIT)
                    .start();
            testbed.killAtEnd(process);
            var reader = process.inputReader(UTF_8);
            if (!HolderMain.HELD.equals(reader.readLine())) {
                throw new IOException("the application ended before it held its key");
            }
            return process;
        }
    }
}
