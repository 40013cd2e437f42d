package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.local.DeclaredResources.DeclaredLock;
import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.LockDiagnosis.ObservedPod;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.SidecarApiClient.OwnedShard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** {@link LockDiagnosis} gives the plugin's verdict for each of the plugin's examples that has {@code "local": true}. */
class PluginExamplesTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    private static JsonNode examples() throws IOException {
        return JSON.readTree(
                Path.of("../clients/kubectl/testdata/examples.json").toFile());
    }

    static Stream<Named<JsonNode>> localExamples() throws IOException {
        return examples()
                .path("locks")
                .valueStream()
                .filter(example -> example.path("local").asBoolean())
                .map(example -> Named.of(example.path("name").asText(), example));
    }

    @ParameterizedTest
    @MethodSource("localExamples")
    void bothGiveTheSameVerdict(JsonNode example, @TempDir Path directory) throws Exception {
        var file = Files.writeString(directory.resolve("lock.yaml"), """
            apiVersion: holdfast.dev/v1alpha1
            kind: DistributedLock
            metadata: {name: pay}
            spec: %s
            """.formatted(example.at("/lock/spec")));
        var lock = DeclaredResources.read(List.of(file)).locks().getFirst();

        var shown = new Replay(example, lock)
                .until(Instant.parse(examples().path("now").asText()));

        var want = example.path("want");
        assertThat(word(shown.verdict().group())).isEqualTo(want.path("group").asText());
        assertThat(shown.verdict().why()).isEqualTo(want.path("why").textValue());
        assertThat(shown.standby()).isEqualTo(want.path("standby").asLong());
        assertThat(shown.pods())
                .map(pod -> pod.pod() + ' ' + word(pod.state()) + ": " + pod.why())
                .containsExactlyElementsOf(want.path("pods")
                        .valueStream()
                        .map(pod -> pod.path("pod").asText() + ' '
                                + pod.path("state").asText() + ": "
                                + pod.path("why").asText())
                        .toList());
    }

    @Test
    void bothWriteTimesAlike() throws IOException {
        assertThat(examples().path("spans"))
                .isNotEmpty()
                .allSatisfy(span -> assertThat(LockDiagnosis.formatTimeSpan(
                                Duration.ofSeconds(span.path("seconds").asLong())))
                        .isEqualTo(span.path("text").asText()));
    }

    /** As the page gets it. */
    private static String word(Enum<?> value) {
        return JSON.valueToTree(value).asText();
    }

    /** Turns the lock's status and the pods' conditions into what local sidecars would have responded over time. */
    private record Replay(JsonNode example, DeclaredLock lock) {

        WebUiLock until(Instant now) {
            var turns = new LockTermHistory(lock.spec());
            terms().flatMap(term -> Stream.concat(time(term, "since").stream(), time(term, "until").stream()))
                    .sorted()
                    .forEach(at -> turns.updateFromPoll(
                            terms().map(term -> term.path("pod").asText())
                                    .distinct()
                                    .map(pod -> new PodLockState(pod, "pay", answer(pod, at)))
                                    .toList(),
                            at));
            var seen = example.path("pods")
                    .valueStream()
                    .map(pod -> pod.at("/metadata/name").asText())
                    .map(pod -> new ObservedPod(pod, new SidecarApiClient(4040), true, answer(pod, now)))
                    .toList();
            // A local lock is paused or free since its start.
            var started = time(
                    condition(example.path("lock"), lock.spec().suspends() ? "Suspended" : "Held"),
                    "lastTransitionTime");
            return new LockDiagnosis(lock, 3, turns, seen, started.orElse(now), now).toWebUiLock(List.of());
        }

        private Stream<JsonNode> terms() {
            var status = example.at("/lock/status");
            return Stream.concat(
                    status.path("history").valueStream().filter(term -> term.has("until")),
                    status.path("holders").valueStream());
        }

        private LockStateResponse answer(String pod, Instant at) {
            var held = terms().filter(term -> term.path("pod").asText().equals(pod))
                    .filter(term -> !time(term, "since").orElseThrow().isAfter(at))
                    .filter(term -> time(term, "until").orElse(Instant.MAX).isAfter(at))
                    .map(term -> new OwnedShard(
                            term.path("slot").asInt(), term.path("fencingToken").asLong(), false))
                    .toList();
            var shards = lock.spec().shards();
            if (shards != null) {
                return new LockStateResponse(
                        "pay", "Serving", false, null, Duration.ZERO, null, 3, null, false, shards, held);
            }
            if (held.isEmpty()) {
                return new LockStateResponse("pay", "Following", false, null, Duration.ZERO, null, 3, null, false);
            }
            var term = held.getFirst();
            return new LockStateResponse(
                    "pay", "Leading", true, term.fencingToken(), Duration.ZERO, pod, 3, term.shard(), false);
        }

        private static JsonNode condition(JsonNode object, String type) {
            return object.at("/status/conditions")
                    .valueStream()
                    .filter(it -> it.path("type").asText().equals(type))
                    .findAny()
                    .orElseGet(JSON::missingNode);
        }

        private static Optional<Instant> time(JsonNode object, String field) {
            return Optional.ofNullable(object.path(field).textValue()).map(Instant::parse);
        }
    }
}
