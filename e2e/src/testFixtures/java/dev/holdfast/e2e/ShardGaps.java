package dev.holdfast.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.client.dsl.ContainerResource;
import io.fabric8.kubernetes.client.dsl.LogWatch;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Measures how long shards have no owner while they move between pods, from the sidecars' logs. The Kubernetes nodes
 * must share one clock.
 */
final class ShardGaps implements AutoCloseable {

    private final List<ByteArrayOutputStream> logs = new ArrayList<>();
    private final List<LogWatch> watches = new ArrayList<>();
    private final Instant began = Instant.now();
    private final Kube kube;

    /** Streams the logs of these pods, because Kubernetes deletes a log with its pod. */
    ShardGaps(Kube kube, List<String> pods) {
        this.kube = kube;
        for (String pod : pods) {
            ByteArrayOutputStream log = new ByteArrayOutputStream();
            logs.add(log);
            watches.add(sidecar(pod).watchLog(log));
        }
    }

    /** Returns the gap of each move since this object was created, in milliseconds, the shortest first. */
    List<Long> millis(List<String> remaining) {
        List<JsonNode> lines = Stream.concat(
                        logs.stream().map(log -> log.toString(UTF_8)),
                        remaining.stream().map(pod -> sidecar(pod).getLog()))
                .flatMap(String::lines)
                .filter(line -> line.contains("\"shard\":") && line.endsWith("}"))
                .distinct()
                .map(Kube::json)
                .sorted(Comparator.comparingLong(
                        line -> line.path("fencingToken").asLong()))
                .toList();
        Map<Integer, Instant> givenUp = new HashMap<>();
        List<Duration> gaps = new ArrayList<>();
        for (JsonNode line : lines) {
            int shard = line.path("shard").asInt();
            Instant time = Instant.parse(line.path("time").asText());
            String message = line.path("message").asText();
            if (message.equals("shard given up") && time.isAfter(began)) {
                givenUp.put(shard, time);
            } else if (message.equals("shard acquired") && givenUp.containsKey(shard)) {
                gaps.add(Duration.between(givenUp.remove(shard), time));
            }
        }
        return gaps.stream().map(Duration::toMillis).sorted().toList();
    }

    private ContainerResource sidecar(String pod) {
        return kube.client().pods().inNamespace(kube.namespace()).withName(pod).inContainer("holdfast");
    }

    @Override
    public void close() {
        watches.forEach(LogWatch::close);
    }
}
