package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LockFileTest {

    private static final Map<String, Object> NODES =
            Map.of("name", "own", "uid", "u-1", "maxLeaseDuration", "1m", "nodes", List.of("a:6379"));
    private static final Map<String, Object> LEAST =
            Map.of("lock", "payments", "mode", "Leader", "leaseDuration", "10s", "nodeSet", NODES);

    private final Random random = new Random(33);

    /** The files come from the components of the records. So this fails for a new one that is not written or read. */
    @Test
    void readsWhatItWrites() throws Exception {
        for (int i = 0; i < 500; i++) {
            LockFile file = ((LockFile) any(LockFile.class)).withShards(random.nextInt(2, 65), 0);

            assertThat(LockFile.ofJson(file.toJson())).isEqualTo(file);
        }
    }

    private Object any(Type type) throws ReflectiveOperationException {
        if (type instanceof ParameterizedType generic) {
            Type element = generic.getActualTypeArguments()[0];
            if (generic.getRawType().equals(List.class)) {
                return List.of(any(element), any(element));
            }
            if (generic.getRawType().equals(Map.class)) {
                return Map.of(any(element), any(element));
            }
            return random.nextBoolean() ? Optional.of(any(element)) : Optional.empty();
        }
        Class<?> plain = (Class<?>) type;
        if (plain.isRecord()) {
            List<Object> values = new ArrayList<>();
            for (RecordComponent component : plain.getRecordComponents()) {
                values.add(any(component.getGenericType()));
            }
            return Stream.of(plain.getConstructors())
                    .filter(it -> it.getParameterCount() == values.size())
                    .findAny()
                    .orElseThrow()
                    .newInstance(values.toArray());
        }
        if (plain.isEnum()) {
            return plain.getEnumConstants()[random.nextInt(plain.getEnumConstants().length)];
        }
        int number = random.nextInt(1, 5000);
        return switch (plain.getSimpleName()) {
            case "String" -> "/" + number;
            case "int" -> number;
            case "boolean" -> random.nextBoolean();
            case "Duration" -> Duration.ofSeconds(number);
            default -> throw new AssertionError("add a value for " + plain);
        };
    }

    @Test
    void hasDefaultsForWhatOlderOperatorsDoNotWrite() {
        LockFile.Nodes nodes = new LockFile.Nodes(
                "own",
                "u-1",
                Duration.ofMinutes(1),
                false,
                false,
                false,
                List.of("a:6379"),
                false,
                Optional.empty(),
                Map.of());

        assertThat(LockFile.ofJson(with("ofANewerVersion", 1)))
                .isEqualTo(new LockFile(
                        "payments",
                        "",
                        LockMode.Leader,
                        1,
                        Duration.ofSeconds(10),
                        Duration.ZERO,
                        Optional.empty(),
                        Optional.empty(),
                        nodes,
                        false,
                        0,
                        List.of(),
                        0,
                        Optional.empty(),
                        Optional.empty(),
                        Optional.empty()));
    }

    @Test
    void sharedSetListsItsNodesUnderAnotherKey() {
        Optional<Sharing> sharing = Optional.of(new Sharing("fra", List.of("dub", "fra")));
        LockFile.Nodes nodes = new LockFile.Nodes(
                "eu",
                "shared.shop.eu",
                Duration.ofMinutes(1),
                true,
                false,
                false,
                List.of("a:6379"),
                true,
                sharing,
                Map.of());
        Duration lease = Duration.ofSeconds(10);
        LockFile file = new LockFile(
                "payments",
                "",
                LockMode.Leader,
                1,
                lease,
                lease,
                Optional.empty(),
                Optional.empty(),
                nodes,
                false,
                0,
                List.of(),
                0,
                Optional.empty(),
                Optional.empty(),
                Optional.empty());

        assertThat(((Map<?, ?>) file.toJson().getOrDefault("nodeSet", NODES)).containsKey("nodes"))
                .isFalse();
    }

    @Test
    void modeShardsNeedsAShardCount() {
        Map<String, Object> json = with("mode", "Shards");
        json.put("shards", 16);

        assertThat(LockFile.ofJson(json).toJson())
                .containsEntry("mode", "Shards")
                .containsEntry("shards", 16);
        assertThatThrownBy(() -> LockFile.ofJson(with("mode", "Shards"))).hasMessage("shards is 0; set 2 to 64");
    }

    @ParameterizedTest
    @CsvSource({
        "Leader, 10, 0, , , 10",
        "Leader, 10, 5, , , 15",
        "Leader, 40, 30, , , 60",
        "Shards, 10, 5, , , 25",
        "Mutex, 10, 0, , , 60",
        "Mutex, 10, 5, 20, true, 25",
        "Mutex, 10, 0, 20, false, 60",
        "Mutex, 10, 0, 5, true, 10",
        "Mutex, 10, 0, 600, true, 60"
    })
    void quarantineOutlastsWhatAnySidecarDoes(
            String mode, int lease, int delay, String limit, String isRequired, int seconds) {
        Map<String, Object> json = with("mode", mode);
        json.putAll(Map.of("leaseDuration", lease + "s", "lockDelay", delay + "s", "shards", 2));
        LockFile file = LockFile.ofJson(json)
                .withLeaseLimit(Optional.ofNullable(limit)
                        .map(it -> new LockFile.LeaseLimit(
                                Duration.ofSeconds(Long.parseLong(it)), Boolean.parseBoolean(isRequired))));

        assertThat(file.quarantine()).hasSeconds(seconds);
    }

    @Test
    void errorNamesTheField() {
        Map<String, Object> health = Map.of("path", "healthz", "port", 80, "period", "5s", "failureThreshold", 3);
        Map.<String, Object>of("mode", "Queue", "holders", "2", "maxHold", 30, "nodeSet", "own", "appHealth", health)
                .forEach((field, value) -> assertThatThrownBy(() -> LockFile.ofJson(with(field, value)))
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessageStartingWith(field));
    }

    @Test
    void findsTheNodesInAFileOfAnUnknownMode() {
        assertThat(LockFile.uidIn(with("mode", "Queue"))).contains("u-1");
        assertThat(LockFile.maxLeaseIn(with("mode", "Queue"))).contains(Duration.ofMinutes(1));
        assertThat(LockFile.uidIn(with("nodeSet", "own"))).isEmpty();
    }

    private static Map<String, Object> with(String field, Object value) {
        Map<String, Object> json = new HashMap<>(LEAST);
        json.put(field, value);
        return json;
    }
}
