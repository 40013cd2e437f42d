package dev.holdfast.crds;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.contract.LockFile;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A field of a lock's spec either reaches the file of its sidecars, or is listed as the operator's alone. */
class SettingsReachTheFileTest {

    private static final Set<String> ONLY_FOR_THE_OPERATOR = Set.of("/nodeSet", "/exposure");
    private static final LockFile.Nodes NODES = new LockFile.Nodes(
            "own",
            "u-1",
            Duration.ofMinutes(1),
            true,
            false,
            true,
            List.of("a:6379"),
            true,
            Optional.empty(),
            Map.of());

    private static final String ONE = """
            {"mode": "Leader", "holders": 2, "leaseDuration": "11s", "lockDelay": "1s", "maxHold": "1h",
             "appHealth": {"httpGet": {"path": "/a", "port": 80}, "periodSeconds": 90, "failureThreshold": 1}}""";
    private static final String OTHER = """
            {"mode": "Mutex", "holders": 3, "leaseDuration": "12s", "lockDelay": "2s", "maxHold": "2h", "suspend": true,
             "shards": 16, "maxLeaseDuration": "20s", "prefer": [{"size": "large"}], "keepIdleHolder": true,
             "handOverTimeout": "5m", "shardHandOverTimeout": "6m",
             "appHealth": {"httpGet": {"path": "/b", "port": 81}, "periodSeconds": 2, "failureThreshold": 2,
                           "startupTimeout": "2m"}}""";

    private final ObjectMapper json = new ObjectMapper();

    @Test
    void eachFieldChangesTheFile() throws Exception {
        for (String field : fields("", DistributedLockSpec.class).toList()) {
            JsonNode other = json.readTree(OTHER).at(field);
            assertThat(other.isMissingNode())
                    .as("give %s a value in ONE and another in OTHER, or list it as only for the operator", field)
                    .isFalse();
            JsonNode changed = json.readTree(ONE);
            int slash = field.lastIndexOf('/');
            ((ObjectNode) changed.at(field.substring(0, slash))).set(field.substring(slash + 1), other);

            assertThat(file(changed))
                    .as("pass %s on in DistributedLockSpec.file", field)
                    .isNotEqualTo(file(json.readTree(ONE)));
        }
    }

    private static Stream<String> fields(String path, Class<?> type) {
        if (ONLY_FOR_THE_OPERATOR.contains(path)) {
            return Stream.empty();
        }
        return type.isRecord()
                ? Stream.<RecordComponent>of(type.getRecordComponents())
                        .flatMap(field -> fields(path + '/' + field.getName(), field.getType()))
                : Stream.of(path);
    }

    private LockFile file(JsonNode spec) throws Exception {
        return json.treeToValue(spec, DistributedLockSpec.class).file("payments", "shop", NODES);
    }

    /** Another text would make the operator write the Secret of each lock again after an upgrade. */
    @Test
    void fileHasTheTextThatTheLastReleaseWrites() throws Exception {
        DistributedLockSpec spec = json.readValue(ONE, DistributedLockSpec.class);

        assertThat(json.writeValueAsString(spec.file("payments", "shop", NODES).toJson()))
                .isEqualTo("""
                        {"lock":"payments","namespace":"shop","mode":"Leader","holders":2,"leaseDuration":"11s",\
                        "lockDelay":"1s","maxHold":"1h",\
                        "appHealth":{"path":"/a","port":80,"period":"90s","failureThreshold":1},\
                        "nodeSet":{"name":"own","uid":"u-1","maxLeaseDuration":"1m","durable":true,"tls":false,\
                        "functions":true,"external":true,"nodes":["a:6379"]},"idleUntil":"Asked"}""");
    }
}
