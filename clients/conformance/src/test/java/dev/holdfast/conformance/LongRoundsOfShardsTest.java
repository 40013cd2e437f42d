package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static dev.holdfast.conformance.LanguageClients.SHARDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.Driver.Entry;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rounds of shards that take long or hang. Each scenario also fails if any work has overlapped. */
@Tag("slice-shards")
class LongRoundsOfShardsTest extends Scenarios {
    private static final Duration MIN_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);
    private static final Pattern WARNING =
            Pattern.compile("shard (?<shard>\\d) of \\S+: a round has run for (?<age>\\d+) s\\."
                    + ".*nobody else.*give them a timeout"
                    + ".*long rounds: (?<other>\\d) \\(\\d+ s\\)");

    @Override
    Map<String, Duration> shardTimeouts() {
        return Map.of(
                "hung", MIN_TIMEOUT, "short", MIN_TIMEOUT, "failing", MIN_TIMEOUT, "batches", Duration.ofMinutes(2));
    }

    @Test
    void onlyRoundsThatOutlastTheTimeoutAreReportedAndTheWarningRepeats() {
        bed.run(each -> {
            Driver process = each.startInA();
            bed.injectRecoverableFault(() -> {}); // Processes that start would take the CPU from the first renewals.
            Call hung = process.call("shards", each.lock("hung"), "hold", LONG_TIMEOUT);
            Call brief = process.call("shards", each.lock("short"), "busy", LONG_TIMEOUT);
            Call failing = process.call("shards", each.lock("failing"), "throw", LONG_TIMEOUT);

            // The backoff before each shard's sixth round is 16 s, which is longer than the timeout.
            failing.await("start", 4 * SHARDS);
            failing.await("start", 6 * SHARDS);

            List<String> warnings =
                    await().atMost(LONG_TIMEOUT).until(() -> warnings(process), lines -> lines.size() >= 2);
            for (int i = 0; i < warnings.size(); i++) {
                Matcher warning = WARNING.matcher(warnings.get(i));
                assertThat(warnings.get(i)).contains(each.lock("hung"));
                assertThat(warning.find()).as(warnings.get(i)).isTrue();
                assertThat(List.of(warning.group("shard"), warning.group("other")))
                        .containsExactlyInAnyOrder("0", "1");
                assertThat(Long.parseLong(warning.group("age")))
                        .as("the age in warning " + i + ", after intervals that double")
                        .isBetween(MIN_TIMEOUT.toSeconds() << i, (MIN_TIMEOUT.toSeconds() << (i + 1)) - 1);
            }
            assertThat(hung.entries("stop")).as("the client takes no action").isEmpty();
            assertThat(brief.entries("stop")).hasSizeGreaterThan(10 * SHARDS);
        });
    }

    /** One shard has to move because a second pod joins, and the other because its process then gets SIGTERM. */
    @Test
    void handOverAndShutdownWaitForABatchThatOutlastsTheDefaultTimeout() {
        Duration batch = DEFAULT_TIMEOUT.plus(LEASE).plusSeconds(2);
        bed.run(each -> {
            String lock = each.lock("batches");
            Driver process = each.startInA();
            bed.injectRecoverableFault(() -> {});
            Call first = process.call("shards", lock, "step-" + batch.toMillis(), LONG_TIMEOUT);
            first.await("start", SHARDS);

            Call second = each.b().call("shards", lock, "hold", LONG_TIMEOUT);
            await().atMost(LONG_TIMEOUT)
                    .until(() -> !leaving(each.urlOfA(), lock).isEmpty());
            long leavingAt = System.currentTimeMillis();
            process.signal("TERM");

            await().atMost(batch.plus(LONG_TIMEOUT)).until(() -> !process.isAlive());
            second.await("start", SHARDS);
            assertThat(first.await("stop", SHARDS))
                    .extracting(Entry::atMillis)
                    .as("the batches outlast the default timeout")
                    .allMatch(at -> at > leavingAt + DEFAULT_TIMEOUT.toMillis());
            assertThat(warnings(process)).isEmpty();
            assertThat(process.errors()).noneMatch(line -> line.contains("still runs"));
        });
    }

    private static JsonArray leaving(String url, String lock) {
        return new JsonObject(send("GET", url + "/v1/locks/" + lock + "/status")).getJsonArray("leaving");
    }

    private static List<String> warnings(Driver process) throws IOException {
        return process.errors().stream()
                .filter(line -> line.contains("a round has run"))
                .toList();
    }
}
