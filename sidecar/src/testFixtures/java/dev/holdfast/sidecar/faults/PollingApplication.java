package dev.holdfast.sidecar.faults;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * A test application that polls its sidecar for shards ten times a second, resigns those that are being handed over,
 * and records each granted validity.
 */
final class PollingApplication implements AutoCloseable {

    /**
     * The time in which an application may work on a shard under one token, by {@link System#nanoTime}.
     *
     * @param from when the first answer with this token arrived
     * @param until when the last promise ends, or when the application resigned
     */
    record ShardTerm(String pod, int shard, long token, long from, long until) {}

    final SidecarProcess sidecar;

    private final Map<List<Long>, ShardTerm> terms = new HashMap<>();
    private final Thread thread;
    private volatile Map<Integer, Long> tokens = Map.of();

    PollingApplication(SidecarProcess sidecar) {
        this.sidecar = sidecar;
        this.thread = Thread.ofVirtual().name("shard-worker").start(this::run);
    }

    /** The token of each shard that stays, by the last answer. Empty while the sidecar does not answer. */
    Map<Integer, Long> tokens() {
        return tokens;
    }

    synchronized List<ShardTerm> terms() {
        return new ArrayList<>(terms.values());
    }

    private void run() {
        try {
            while (true) {
                long asked = System.nanoTime();
                Optional<JsonObject> answer = sidecar.state();
                if (answer.isPresent()) {
                    onResponse(answer.get(), asked, System.nanoTime());
                } else {
                    tokens = Map.of();
                }
                Thread.sleep(100);
            }
        } catch (InterruptedException _) {
            // The test has ended this application.
        }
    }

    private void onResponse(JsonObject answer, long asked, long answered) {
        Map<Integer, Long> now = new HashMap<>();
        JsonArray staying = answer.getJsonArray("shards");
        for (int i = 0; i < staying.size(); i++) {
            JsonObject shard = staying.getJsonObject(i);
            now.put(shard.getInteger("shard"), shard.getLong("fencingToken"));
            recordValidity(shard, answered, asked + TimeUnit.MILLISECONDS.toNanos(shard.getLong("validForMs")), false);
        }
        tokens = Map.copyOf(now);
        JsonArray leaving = answer.getJsonArray("leaving");
        for (int i = 0; i < leaving.size(); i++) {
            JsonObject shard = leaving.getJsonObject(i);
            recordValidity(shard, answered, answered, true);
            JsonObject body = new JsonObject()
                    .put("shard", shard.getInteger("shard"))
                    .put("fencingToken", shard.getLong("fencingToken"));
            sidecar.send("POST", "/v1/locks/" + answer.getString("lock") + "/resign", body.encode());
        }
    }

    /** A promise stays until its end, whatever later answers say. Only a resignation ends it earlier. */
    private synchronized void recordValidity(JsonObject shard, long from, long until, boolean resigns) {
        ShardTerm shardTerm =
                new ShardTerm(sidecar.pod(), shard.getInteger("shard"), shard.getLong("fencingToken"), from, until);
        terms.merge(
                List.of((long) shardTerm.shard(), shardTerm.token()),
                shardTerm,
                (known, _) -> new ShardTerm(
                        known.pod(),
                        known.shard(),
                        known.token(),
                        known.from(),
                        resigns ? Math.min(known.until(), until) : Math.max(known.until(), until)));
    }

    /** Asks no more. The sidecar runs on. */
    void stopPolling() throws InterruptedException {
        thread.interrupt();
        thread.join();
        tokens = Map.of();
    }

    @Override
    public void close() {
        thread.interrupt();
        sidecar.close();
    }
}
