package dev.holdfast.sidecar.http.shards;

import dev.holdfast.sidecar.http.locks.ShardState;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.EventStream.State;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Produces the server-sent events of one stream for a Shards lock. The client is told that it has lost a shard before
 * another pod gets it, because the shard's election waits until that event has been written. A client that reads too
 * slowly may learn of it later.
 */
final class ShardEventSource implements EventStream.Source {

    private final ShardState lock;

    /** The shards that are at risk, and for which an {@code at-risk} event has already been sent. */
    private final Set<Integer> shardsReportedAtRisk = new HashSet<>();

    private @Nullable JsonObject lastSentJson;

    ShardEventSource(ShardState lock) {
        this.lock = lock;
    }

    /**
     * Returns the Shards lock's current state for the next server-sent event. Each shard whose lease is at risk of
     * expiring is announced once, in a separate {@code at-risk} event. If no other event is due, the JSON field
     * {@code shard} names the next at-risk shard that has not been announced yet.
     */
    @Override
    public State state(boolean willBeSent) {
        JsonObject json = willBeSent ? lock.renderAndGrantValidity() : lock.renderWithoutValidity();
        List<Integer> atRisk = Stream.concat(shardEntries(json, "shards"), shardEntries(json, "leaving"))
                .map(shard -> shard.getInteger("shard"))
                .filter(lock.eventDispatcher()::isAtRisk)
                .toList();
        shardsReportedAtRisk.retainAll(atRisk);
        if (lastSentJson != null && eventNameForChange(lastSentJson, json).isEmpty()) {
            atRisk.stream()
                    .filter(shard -> !shardsReportedAtRisk.contains(shard))
                    .findFirst()
                    .ifPresent(shard -> json.put("shard", shard));
        }
        if (willBeSent) {
            lastSentJson = json;
            if (json.containsKey("shard")) {
                shardsReportedAtRisk.add(json.getInteger("shard"));
            }
        }
        return new State(json, !atRisk.isEmpty());
    }

    @Override
    public Optional<String> eventName(@Nullable State before, State current) {
        if (before == null) {
            return Optional.of("state");
        }
        if (current.json().containsKey("shard")) {
            return Optional.of("at-risk");
        }
        boolean isSafeAgain = before.isAtRisk() && !current.isAtRisk();
        return eventNameForChange(before.json(), current.json())
                .or(() -> isSafeAgain ? Optional.of("state") : Optional.empty());
    }

    @Override
    public boolean mayEmitSeveralEventsPerChange() {
        return true;
    }

    private static Optional<String> eventNameForChange(JsonObject before, JsonObject current) {
        if (!hasSameShardsAndTokens("shards", before, current) || !hasSameShardsAndTokens("leaving", before, current)) {
            return Optional.of("shards");
        }
        String state = current.getString("state");
        return state.equals(before.getString("state"))
                        && current.getInteger("of").equals(before.getInteger("of"))
                ? Optional.empty()
                : Optional.of(state.equals("NoQuorum") ? "no-quorum" : "state");
    }

    private static boolean hasSameShardsAndTokens(String fieldName, JsonObject before, JsonObject current) {
        return shardTokenPairs(before, fieldName).equals(shardTokenPairs(current, fieldName));
    }

    private static List<List<Long>> shardTokenPairs(JsonObject json, String fieldName) {
        return shardEntries(json, fieldName)
                .map(shard -> List.of(shard.getLong("shard"), shard.getLong("fencingToken")))
                .toList();
    }

    private static Stream<JsonObject> shardEntries(JsonObject json, String fieldName) {
        JsonArray shards = json.getJsonArray(fieldName);
        return IntStream.range(0, shards.size()).mapToObj(shards::getJsonObject);
    }
}
