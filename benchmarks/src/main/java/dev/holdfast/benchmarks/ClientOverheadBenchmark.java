package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.ClientVariant.AUTO_PIPELINED;
import static dev.holdfast.benchmarks.ClientVariant.BARE_HTTP;
import static dev.holdfast.benchmarks.ClientVariant.CLIENT;
import static dev.holdfast.benchmarks.ClientVariant.LIBRARY;
import static dev.holdfast.benchmarks.ClientVariant.LIBRARY_KEYS;
import static dev.holdfast.benchmarks.ClientVariant.LIBRARY_LAST_SLOT;
import static dev.holdfast.benchmarks.ClientVariant.LIBRARY_REFUSAL;

import dev.holdfast.benchmarks.Rounds.Result;
import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * Benchmark of client overhead. Compares the Holdfast client of each language with bare HTTP calls in that language,
 * and with that language's usual lock library. It also times the client's other calls; see {@link ClientVariant}.
 */
record ClientOverheadBenchmark(Contestants allContestants, Path home) implements Row {
    private static final int CALLERS = 64;
    private static final Duration ROUND_DURATION = Duration.ofMillis(150);
    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final String PIP_INSTALL_COMMAND =
            "python3 -m venv target/python && target/python/bin/pip install -q -r python/requirements.txt ../clients/python";

    /**
     * The commands run in the folder of the benchmarks. A runtime with a JIT compiler needs more warm-up rounds, and
     * those of the first language also warm up the sidecar.
     */
    private enum Language {
        GO("Go", 10, "go", Redsync.BUILD_COMMAND, "target/go-pairs"),
        THREADS(
                "Python, threads",
                2,
                "python3",
                PIP_INSTALL_COMMAND,
                "target/python/bin/python python/with_threads.py"),
        ASYNCIO(
                "Python, asyncio",
                2,
                "python3",
                PIP_INSTALL_COMMAND,
                "target/python/bin/python python/with_asyncio.py"),
        NODE(
                "Node",
                8,
                "npm",
                "../clients/node/build && mkdir -p target/node_modules/@holdfast-dev && ln -sfn \"$PWD/../clients/node\" target/node_modules/@holdfast-dev/client",
                "node target/node-redlock/main.mjs"),
        JAVA("Java", 25, "bash", "true", "");

        private final String title;
        private final int warmUps;
        private final String program;
        private final String build;
        private final String command;

        Language(String title, int warmUps, String program, String build, String command) {
            this.title = title;
            this.warmUps = warmUps;
            this.program = program;
            this.build = build;
            this.command = command;
        }

        /** The names of the contestants beside Holdfast's client. */
        Map<ClientVariant, String> rivals() {
            return switch (this) {
                case GO -> Map.of(BARE_HTTP, "bare calls with net/http", LIBRARY, "redsync");
                case THREADS -> Map.of(BARE_HTTP, "bare calls with http.client", LIBRARY, "redis-py");
                case ASYNCIO -> Map.of(BARE_HTTP, "bare calls with aiohttp", LIBRARY, "redis-py");
                case NODE ->
                    Map.of(
                            BARE_HTTP,
                            "bare calls with undici",
                            LIBRARY,
                            "node-redlock",
                            AUTO_PIPELINED,
                            "node-redlock, auto-pipelining",
                            LIBRARY_KEYS,
                            "node-redlock, auto-pipelining",
                            LIBRARY_LAST_SLOT,
                            "redis-semaphore",
                            LIBRARY_REFUSAL,
                            "redis-semaphore");
                case JAVA ->
                    Map.of(
                            BARE_HTTP,
                            "bare calls with java.net.http",
                            LIBRARY,
                            "Redisson RedLock",
                            LIBRARY_KEYS,
                            "Redisson multi-lock, 1 node",
                            LIBRARY_LAST_SLOT,
                            "Redisson semaphore, 1 node",
                            LIBRARY_REFUSAL,
                            "Redisson semaphore, 1 node");
            };
        }
    }

    private record LanguageContestant(Language language, ClientVariant variant) implements Contestant {
        @Override
        public String name() {
            return language.title + ": " + language.rivals().getOrDefault(variant, "Holdfast's client");
        }

        LanguageContestant with(ClientVariant other) {
            return new LanguageContestant(language, other);
        }

        @Override
        public Optional<String> unavailableReason() {
            return Executables.missing(language.program);
        }
    }

    /** Both are times, so that all ratios read alike. The second is NaN for a call that has only one caller. */
    private record Sample(double p50, double secondsPerPair) {}

    private record Session(PairLoop loop, ClientVariant.CallKind call) implements AutoCloseable {
        Sample measure() throws Exception {
            return new Sample(
                    Statistics.p50Of(loop.latencies(ROUND_DURATION)) / 1e6,
                    call.hasKeyPerCaller() ? 1 / loop.throughput(CALLERS, ROUND_DURATION) : Double.NaN);
        }

        @Override
        public void close() throws IOException {
            loop.close();
        }
    }

    @Override
    public String name() {
        return "clients";
    }

    @Override
    public List<Contestant> contestants() {
        return Stream.of(Language.values())
                .flatMap(ClientOverheadBenchmark::contestantsFor)
                .toList();
    }

    private static Stream<Contestant> contestantsFor(Language language) {
        return Stream.of(ClientVariant.values())
                .filter(variant ->
                        variant == variant.withClient() || language.rivals().containsKey(variant))
                .map(variant -> new LanguageContestant(language, variant));
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var measuredRounds = quick ? 5 : 15;
        var results = new ArrayList<Result<Sample>>();
        try (var sidecar = MeasuredSidecar.startWithSemaphore(testbed, "pod", LEASE);
                var otherPod = MeasuredSidecar.startWithSemaphore(testbed, "other-pod", LEASE)) {
            otherPod.holdSlots("nearly-full", MeasuredSidecar.HOLDERS - 1);
            otherPod.holdSlots("full", MeasuredSidecar.HOLDERS);
            for (var language : Language.values()) {
                var entrants =
                        contestantsFor(language).filter(present::contains).toList();
                if (!entrants.isEmpty()) {
                    build(testbed, language);
                }
                var rounds = new Rounds(quick ? language.warmUps / 2 : language.warmUps, measuredRounds);
                results.addAll(rounds.alternate(
                        entrants,
                        entrant -> {
                            var contestant = (LanguageContestant) entrant;
                            return new Session(open(testbed, sidecar, contestant), contestant.variant.call);
                        },
                        Session::measure));
            }
        }
        return new Section(
                "Acquire + release with each client, 3 local nodes",
                measuredRounds + " rounds of " + ROUND_DURATION.toMillis() + " ms with one caller and as long with "
                        + CALLERS + ", who have their own keys. The contestants of a language take turns."
                        + " \"Client / this\" is the client's time for the same call divided by that of the line, so above 1 the client is slower."
                        + " \"This / one key\" compares a call of the client with its call for one key. Each ratio is the median of all rounds."
                        + " [The benchmarks' README](../README.md#the-calls-of-the-clients) describes the calls.",
                List.of(
                        "contestant",
                        "call",
                        "one caller, p50 ms",
                        "client / this",
                        "this / one key",
                        CALLERS + " callers, pairs/s",
                        "client / this",
                        "this / one key"),
                results.stream().map(result -> line(result, results)).toList(),
                verdicts(results));
    }

    private static List<String> line(Result<Sample> result, List<Result<Sample>> results) {
        var contestant = (LanguageContestant) result.contestant();
        var call = contestant.variant.call;
        var cells = new ArrayList<>(List.of(contestant.name(), call.title));
        cells.add(String.format(Locale.ROOT, "%.3f", Statistics.median(result.rounds(), Sample::p50)));
        cells.addAll(ratios(contestant, results, Sample::p50));
        if (call.hasKeyPerCaller()) {
            cells.add(String.format(
                    Locale.ROOT, "%,.0f", 1 / Statistics.median(result.rounds(), Sample::secondsPerPair)));
            cells.addAll(ratios(contestant, results, Sample::secondsPerPair));
        } else {
            cells.addAll(List.of("", "", ""));
        }
        return cells;
    }

    /** The cells "client / this" and "this / one key", of which a line has one. */
    private static List<String> ratios(
            LanguageContestant contestant, List<Result<Sample>> results, ToDoubleFunction<Sample> time) {
        var client = contestant.with(contestant.variant.withClient());
        return contestant.equals(client)
                ? List.of("", Rounds.formatRatio(Result.ratio(client, contestant.with(CLIENT), results, time)))
                : List.of(Rounds.formatRatio(Result.ratio(client, contestant, results, time)), "");
    }

    private static List<Verdict> verdicts(List<Result<Sample>> results) {
        var highestOverhead = Stream.of(Language.values())
                .flatMap(language -> Stream.of(
                        overhead(language, results, Sample::p50), overhead(language, results, Sample::secondsPerPair)))
                .flatMap(Optional::stream)
                .max(Double::compare);
        var rateOfNode =
                overhead(Language.NODE, results, Sample::secondsPerPair).map(ratio -> 1 / ratio);
        return Stream.of(
                        highestOverhead.map(Target.CLIENT_OVERHEAD::evaluate),
                        rateOfNode.map(Target.NODE_CLIENT::evaluate))
                .flatMap(Optional::stream)
                .toList();
    }

    /** The client's time for one key, divided by that of bare HTTP calls. */
    private static Optional<Double> overhead(
            Language language, List<Result<Sample>> results, ToDoubleFunction<Sample> time) {
        var client = new LanguageContestant(language, CLIENT);
        return Result.ratio(client, client.with(BARE_HTTP), results, time);
    }

    private void build(Testbed testbed, Language language) throws Exception {
        if (language == Language.NODE) {
            allContestants.nodeRedlock.prepare(testbed);
        }
        CommandLine.bash(home, language.build).output();
    }

    private PairLoop open(Testbed testbed, MeasuredSidecar sidecar, LanguageContestant languageContestant)
            throws Exception {
        if (languageContestant.language == Language.JAVA) {
            return switch (languageContestant.variant) {
                case BARE_HTTP -> new InProcessPairLoop(new JavaClients.BareHttp(sidecar), "java");
                case LIBRARY -> allContestants.redissonRedLock.openPairLoop(testbed);
                case LIBRARY_KEYS -> allContestants.redissonMultiLock.openPairLoop(testbed);
                case LIBRARY_LAST_SLOT -> allContestants.redissonLastSlot.openPairLoop(testbed);
                case LIBRARY_REFUSAL -> allContestants.redissonRefusal.openPairLoop(testbed);
                default ->
                    new InProcessPairLoop(
                            new JavaClients.Client(Holdfast.connect(sidecar.uri("")), languageContestant.variant.call),
                            "java");
            };
        }
        var command = CommandLine.of(
                        (languageContestant.language.command + " " + languageContestant.variant).split(" ", -1))
                .in(home)
                .env("HOLDFAST_URL", "http://" + sidecar.uri("").getAuthority());
        return SubprocessPairLoop.start(testbed, command);
    }
}
