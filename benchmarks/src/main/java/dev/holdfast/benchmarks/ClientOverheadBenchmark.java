package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.Rounds.Result;
import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Benchmark of client overhead. Compares the Holdfast client of each language with bare HTTP calls in that language,
 * and with that language's usual lock library.
 */
record ClientOverheadBenchmark(Contestants allContestants, Path home) implements Row {
    private static final int CALLERS = 64;
    private static final Duration ROUND_DURATION = Duration.ofMillis(250);
    private static final String PIP_INSTALL_COMMAND =
            "python3 -m venv target/python && target/python/bin/pip install -q -r python/requirements.txt ../clients/python";

    private enum AccessMethod {
        CLIENT,
        BARE_HTTP,
        LIBRARY
    }

    /** The commands run in the folder of the benchmarks. */
    private enum Language {
        GO("Go", "net/http", "redsync", "go", Redsync.BUILD_COMMAND, "target/go-pairs"),
        THREADS(
                "Python, threads",
                "http.client",
                "redis-py",
                "python3",
                PIP_INSTALL_COMMAND,
                "target/python/bin/python python/with_threads.py"),
        ASYNCIO(
                "Python, asyncio",
                "aiohttp",
                "redis-py",
                "python3",
                PIP_INSTALL_COMMAND,
                "target/python/bin/python python/with_asyncio.py"),
        NODE(
                "Node",
                "node:http",
                "node-redlock",
                "npm",
                "../clients/node/build && mkdir -p target/node_modules/@holdfast-dev && ln -sfn \"$PWD/../clients/node\" target/node_modules/@holdfast-dev/client",
                "node target/node-redlock/main.mjs"),
        JAVA("Java", "java.net.http", "Redisson RedLock", "bash", "true", "");

        private final String title;
        private final String http;
        private final String library;
        private final String program;
        private final String build;
        private final String command;

        Language(String title, String http, String library, String program, String build, String command) {
            this.title = title;
            this.http = http;
            this.library = library;
            this.program = program;
            this.build = build;
            this.command = command;
        }
    }

    private record LanguageContestant(Language language, AccessMethod accessMethod) implements Contestant {
        @Override
        public String name() {
            return language.title + ": "
                    + switch (accessMethod) {
                        case CLIENT -> "Holdfast's client";
                        case BARE_HTTP -> "bare calls with " + language.http;
                        case LIBRARY -> language.library;
                    };
        }

        @Override
        public Optional<String> unavailableReason() {
            return Executables.missing(language.program);
        }
    }

    /** Both are times, so that all ratios read alike. */
    private record Sample(double p50, double secondsPerPair) {}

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
        return Stream.of(AccessMethod.values()).map(accessMethod -> new LanguageContestant(language, accessMethod));
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var rounds = quick ? new Rounds(8, 8) : new Rounds(20, 30);
        var lines = new ArrayList<List<String>>();
        var overheads = new ArrayList<Double>();
        try (var sidecar = MeasuredSidecar.start(testbed, "pod", Duration.ofSeconds(30))) {
            for (var language : Language.values()) {
                var entrants =
                        contestantsFor(language).filter(present::contains).toList();
                if (!entrants.isEmpty()) {
                    build(testbed, language);
                }
                var results = rounds.alternate(
                        entrants,
                        entrant -> open(testbed, sidecar, (LanguageContestant) entrant),
                        loop -> new Sample(
                                Statistics.p50Of(loop.latencies(ROUND_DURATION)) / 1e6,
                                1 / loop.throughput(CALLERS, ROUND_DURATION)));
                for (var result : results) {
                    var client = new LanguageContestant(language, AccessMethod.CLIENT);
                    var one = Result.ratio(client, result.contestant(), results, Sample::p50);
                    var many = Result.ratio(client, result.contestant(), results, Sample::secondsPerPair);
                    lines.add(List.of(
                            result.contestant().name(),
                            String.format(Locale.ROOT, "%.3f", Statistics.median(result.rounds(), Sample::p50)),
                            Rounds.formatRatio(one),
                            String.format(
                                    Locale.ROOT,
                                    "%,.0f",
                                    1 / Statistics.median(result.rounds(), Sample::secondsPerPair)),
                            Rounds.formatRatio(many)));
                    if (result.contestant().equals(new LanguageContestant(language, AccessMethod.BARE_HTTP))) {
                        one.ifPresent(overheads::add);
                        many.ifPresent(overheads::add);
                    }
                }
            }
        }
        return new Section(
                "Acquire + release with each client, 3 local nodes",
                rounds.measured() + " rounds of " + ROUND_DURATION.toMillis() + " ms with one caller and as long with "
                        + CALLERS
                        + ". The contestants of a language take turns. A ratio is the client's time for a pair divided by that of the line, as the median of all rounds. Above 1, the client is slower.",
                List.of(
                        "contestant",
                        "one caller, p50 ms",
                        "client / this",
                        CALLERS + " callers, pairs/s",
                        "client / this"),
                lines,
                overheads.stream().max(Double::compare).map(Target.CLIENT_OVERHEAD::evaluate).stream()
                        .toList());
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
            return switch (languageContestant.accessMethod) {
                case CLIENT -> new InProcessPairLoop(new JavaClients.Client(Holdfast.connect(sidecar.uri(""))), "java");
                case BARE_HTTP -> new InProcessPairLoop(new JavaClients.BareHttp(sidecar), "java");
                case LIBRARY -> allContestants.redissonRedLock.openPairLoop(testbed);
            };
        }
        var command = CommandLine.of(
                        (languageContestant.language.command + " " + languageContestant.accessMethod).split(" ", -1))
                .in(home)
                .env("HOLDFAST_URL", "http://" + sidecar.uri("").getAuthority());
        return SubprocessPairLoop.start(testbed, command);
    }
}
