package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.sidecar.mutex.Key;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class KeyNamesTest {

    /** The value is that of sha256sum. */
    @Test
    void longKeyHasTheSameNameInEveryVersion() {
        assertThat(KeyNames.hashIfTooLong("k".repeat(257)))
                .isEqualTo("sha256:a5de0e3c93b4322bf1d2e6cc13119219d665142374de7f2b06bae237759c73e2");
    }

    @Test
    void changesExactlyTheKeysThatTheSidecarRefuses() {
        List<String> parts = List.of("a", "Z", "/", "+", "~", " ", "%", "#", "\n", "\177", "ä", "鍵", "🔒");
        Random random = new Random(32);
        int changed = 0;
        for (int round = 0; round < 2000; round++) {
            StringBuilder builder = new StringBuilder();
            for (int left = 50 + random.nextInt(40); left > 0; left--) {
                builder.append(parts.get(random.nextInt(parts.size())));
            }
            String text = builder.toString();
            String key = KeyNames.hashIfTooLong(text);

            assertThat(isAccepted(key)).as(text).isTrue();
            assertThat(key.equals(text)).as(text).isEqualTo(isAccepted(text));
            changed += key.equals(text) ? 0 : 1;
        }
        assertThat(changed).isBetween(200, 1800);
    }

    private static boolean isAccepted(String text) {
        try {
            return new Key(text).text().equals(text);
        } catch (IllegalArgumentException refused) {
            return false;
        }
    }

    private static List<JsonObject> vectors(String list) throws IOException {
        return new JsonObject(Files.readString(Path.of("../conformance/vectors.json")))
                .getJsonArray(list).stream().map(JsonObject.class::cast).toList();
    }

    private static Lease lease(Holdfast client, String name, int slot) {
        return client.newLease(
                name,
                new Held("", 1, slot, Duration.ZERO, Duration.ofMinutes(1), false),
                System.nanoTime(),
                _ -> new CompletableFuture<>());
    }

    @Test
    void formatsMatchTheVectorsOfAllLanguages() throws IOException {
        try (Holdfast client = new InMemoryLocks().pod()) {
            for (JsonObject vector : vectors("keys")) {
                String key = vector.getString("key");
                assertThat(vector.getString("name"))
                        .isEqualTo(KeyNames.hashIfTooLong(key))
                        .isEqualTo(new Key(key).text());
                assertThat(KeyNames.fenceName("orders", KeyNames.hashIfTooLong(key)))
                        .isEqualTo(vector.getString("fence"));
                for (var shard : vector.getJsonObject("shards")) {
                    assertThat(new Shard(
                                            lease(client, "orders", (Integer) shard.getValue()),
                                            Integer.parseInt(shard.getKey()),
                                            "")
                                    .owns(key))
                            .as(key)
                            .isTrue();
                }
            }
            for (JsonObject vector : vectors("ids")) {
                assertThat(new Shard(lease(client, "orders", 0), vector.getInteger("of"), "")
                                .numberOf(vector.getLong("id")))
                        .isEqualTo(vector.getInteger("shard"));
            }
            for (JsonObject vector : vectors("fences")) {
                String lock = vector.getString("lock");
                String key = vector.getString("key");
                assertThat(lease(
                                        client,
                                        key.isEmpty() ? lock : KeyNames.fenceName(lock, key),
                                        vector.getInteger("slot"))
                                .fence())
                        .isEqualTo(vector.getString("fence"));
            }
        }
    }
}
