package dev.holdfast.sidecar.config;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.Sharing;
import java.lang.reflect.RecordComponent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The sidecar uses each setting of a lock's file. */
class SettingsReachTheSidecarTest {

    private static final LockFile ONE = file(1, LockMode.Leader, false);
    private static final LockFile OTHER = file(2, LockMode.Mutex, true);

    private static LockFile file(int number, LockMode mode, boolean flag) {
        Duration seconds = Duration.ofSeconds(number);
        return new LockFile(
                "lock-" + number,
                "namespace-" + number,
                mode,
                number,
                seconds,
                seconds,
                Optional.of(seconds),
                Optional.of(new LockFile.AppHealth(
                        "/" + number, number, seconds, number, LockFile.AppHealth.DEFAULT_STARTUP_TIMEOUT)),
                new LockFile.Nodes(
                        "set-" + number,
                        "uid-" + number,
                        seconds.multipliedBy(10),
                        flag,
                        flag,
                        flag,
                        List.of("redis-" + number + ":6379"),
                        flag,
                        Optional.empty(),
                        Map.of()),
                flag,
                number + 1,
                List.of(Map.of("size", "size-" + number)),
                number + 2,
                Optional.of(new LockFile.LeaseLimit(seconds.multipliedBy(4), flag)),
                Optional.of(flag ? LockFile.IdleUntil.Asked : LockFile.IdleUntil.Ready),
                Optional.of(seconds));
    }

    @Test
    void eachSettingChangesTheConfiguration() throws Exception {
        Map<String, Record> changed = changes(ONE, OTHER);
        // Only external nodes can be shared, so the test below changes that.
        assertThat(changed.remove("nodeSet.sharing")).isEqualTo(ONE);
        // Each connection reads these itself; see WithoutDnsTest.
        assertThat(changed.remove("nodeSet.clusterIps")).isEqualTo(ONE);
        // Only people read the namespace. This also shows that an unused setting would be found.
        assertThat(used((LockFile) Objects.requireNonNull(changed.remove("namespace"))))
                .isEqualTo(used(ONE));

        assertThat(changed).containsKeys("holders", "nodeSet.tls");
        changed.forEach((setting, file) -> assertThat(used((LockFile) file))
                .as("use %s in LockConfig", setting)
                .isNotEqualTo(used(ONE)));
    }

    @Test
    void eachSettingCountsAsAChangeWhileThePodRuns() throws Exception {
        LockConfig before = config(ONE);
        assertThat(config(ONE).hasSameSettingsAs(before)).isTrue();

        Map<String, Record> changed = changes(ONE, OTHER);
        changed.keySet().removeIf(setting -> setting.equals("namespace") || setting.startsWith("nodeSet."));

        assertThat(changed).containsKeys("handOverTimeout", "idleUntil");
        changed.forEach((setting, file) -> assertThat(config((LockFile) file).hasSameSettingsAs(before))
                .as(setting)
                .isFalse());
    }

    @Test
    void eachPartOfSharingChangesTheConfiguration() throws Exception {
        Sharing one = new Sharing("fra", List.of("dub", "fra"));
        LockConfig config = config(shared(Optional.of(one)));
        assertThat(config.nodeSet().clusters()).containsExactly("fra", "dub");
        assertThat(config(shared(Optional.empty())).multiClusterSharing()).isEmpty();

        Map<String, Record> changed = changes(one, new Sharing("dub", List.of("ams", "dub", "fra")));
        assertThat(changed).containsKeys("cluster", "clusters");
        changed.forEach((setting, sharing) -> assertThat(used(shared(Optional.of((Sharing) sharing))))
                .as("use %s in LockConfig", setting)
                .isNotEqualTo(used(shared(Optional.of(one)))));
    }

    private static LockFile shared(Optional<Sharing> sharing) {
        Duration lease = Duration.ofSeconds(10);
        LockFile.Nodes nodes =
                new LockFile.Nodes("eu", "uid", lease, false, false, false, List.of("a:6379"), true, sharing, Map.of());
        return new LockFile(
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
    }

    private static LockConfig config(LockFile file) {
        return LockConfig.of(Path.of("/etc/holdfast"), file, Optional.empty());
    }

    /** Without the addresses of lambdas, which always differ. */
    private static String used(LockFile file) {
        return config(file).toString().replaceAll("@\\p{XDigit}+", "");
    }

    /** For each setting, the first record with only that setting of the second. */
    private static Map<String, Record> changes(Record one, Record other) throws ReflectiveOperationException {
        Map<String, Record> changed = new LinkedHashMap<>();
        for (RecordComponent setting : one.getClass().getRecordComponents()) {
            Object value = setting.getAccessor().invoke(other);
            if (setting.getAccessor().invoke(one) instanceof Record part) {
                for (var inner : changes(part, (Record) value).entrySet()) {
                    changed.put(setting.getName() + '.' + inner.getKey(), with(one, setting, inner.getValue()));
                }
            } else {
                changed.put(setting.getName(), with(one, setting, value));
            }
        }
        return changed;
    }

    private static Record with(Record record, RecordComponent setting, Object value)
            throws ReflectiveOperationException {
        List<Object> values = new ArrayList<>();
        for (RecordComponent each : record.getClass().getRecordComponents()) {
            values.add(
                    each.getName().equals(setting.getName())
                            ? value
                            : each.getAccessor().invoke(record));
        }
        return (Record) Stream.of(record.getClass().getConstructors())
                .filter(it -> it.getParameterCount() == values.size())
                .findAny()
                .orElseThrow()
                .newInstance(values.toArray());
    }
}
