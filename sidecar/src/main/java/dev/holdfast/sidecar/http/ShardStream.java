package dev.holdfast.sidecar.http;

import dev.holdfast.sidecar.http.EventStream.State;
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
 * Produces the server-sent events of one stream for a Shards lock. Only a slow client can miss the loss of a shard
 * before another pod gets it, because the shard's election waits until the event has been written.
 */
final class ShardStream implements EventStream.Source {

    private final ShardState lock;

    /** The shards that are at risk, and for which an {@code at-risk} event has already been sent. */
    private final Set<Integer> warned = new HashSet<>();

    private @Nullable JsonObject sent;

    ShardStream(ShardState lock) {
        this.lock = lock;
    }

    /**
     * Returns the lock's current state. If nothing else has changed, its field {@code shard} names one shard that has
     * newly become at risk, so that each such shard gets an event of its own.
     */
    @Override
    public State state(boolean isSent) {
        JsonObject json = isSent ? lock.promise() : lock.look();
        List<Integer> atRisk = Stream.concat(shards(json, "shards"), shards(json, "leaving"))
                .map(shard -> shard.getInteger("shard"))
                .filter(lock.events()::isAtRisk)
                .toList();
        warned.retainAll(atRisk);
        if (sent != null && change(sent, json).isEmpty()) {
            atRisk.stream()
                    .filter(shard -> !warned.contains(shard))
                    .findFirst()
                    .ifPresent(shard -> json.put("shard", shard));
        }
        if (isSent) {
            sent = json;
            if (json.containsKey("shard")) {
                warned.add(json.getInteger("shard"));
            }
        }
        return new State(json, !atRisk.isEmpty());
    }

    @Override
    public Optional<String> event(@Nullable State before, State now) {
        if (before == null) {
            return Optional.of("state");
        }
        if (now.json().containsKey("shard")) {
            return Optional.of("at-risk");
        }
        boolean isSafeAgain = before.isAtRisk() && !now.isAtRisk();
        return change(before.json(), now.json()).or(() -> isSafeAgain ? Optional.of("state") : Optional.empty());
    }

    @Override
    public boolean mayHaveMore() {
        return true;
    }

    private static Optional<String> change(JsonObject before, JsonObject now) {
        if (!isSame("shards", before, now) || !isSame("leaving", before, now)) {
            return Optional.of("shards");
        }
        String state = now.getString("state");
        return state.equals(before.getString("state")) && now.getInteger("of").equals(before.getInteger("of"))
                ? Optional.empty()
                : Optional.of(state.equals("NoQuorum") ? "no-quorum" : "state");
    }

    private static boolean isSame(String list, JsonObject before, JsonObject now) {
        return terms(before, list).equals(terms(now, list));
    }

    private static List<List<Long>> terms(JsonObject json, String list) {
        return shards(json, list)
                .map(shard -> List.of(shard.getLong("shard"), shard.getLong("fencingToken")))
                .toList();
    }

    private static Stream<JsonObject> shards(JsonObject json, String list) {
        JsonArray shards = json.getJsonArray(list);
        return IntStream.range(0, shards.size()).mapToObj(shards::getJsonObject);
    }
}
