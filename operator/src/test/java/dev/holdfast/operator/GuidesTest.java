package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.client.KubernetesClient;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The guides match the code, and their manifests are valid. */
class GuidesTest {

    private static final Path GUIDES = Path.of("../docs");
    private static final Path OPERATOR = Path.of("src/main/java/dev/holdfast/operator");
    private static final Path REASONS_OF_PODS =
            Path.of("../contract/src/main/java/dev/holdfast/contract/ConditionReasons.java");
    /** They create or read objects, and report no condition, reason or Event. */
    private static final Set<String> MANIFESTS = Set.of(
            "LockResources.java",
            "NodeSetResources.java",
            "NodeFiles.java",
            "RedisConfiguration.java",
            "SpreadRule.java",
            "SchedulingPredicates.java");

    private static final Pattern WORD = Pattern.compile("\"([A-Z][a-z]+(?:[A-Z][a-z]+)*)\"");

    /** Words in the reconcilers that are no condition, reason or Event. */
    private static final Set<String> OTHERS = Set.of(
            // kinds of objects
            "EndpointSlice",
            "Event",
            "Eviction",
            "NetworkPolicy",
            "PersistentVolumeClaim",
            "Pod",
            "PodDisruptionBudget",
            "RedisNodeSet",
            "RoleBinding",
            "Secret",
            "Service",
            "StatefulSet",
            // a condition of stored statuses, which the operator only reads
            "Admitted",
            // values of conditions and Events
            "True",
            "False",
            "Normal",
            "Warning",
            // values of a node set's field tls
            "Disabled",
            "Off",
            // the ClusterIP of a headless Service
            "None",
            // kinds and settings of workloads
            "ReplicaSet",
            "Recreate",
            "Parallel",
            "OnDelete",
            "ContainersReady",
            "PodScheduled",
            "ReadinessGatesNotReady",
            "FailedCreate",
            // reasons of containers
            "ContainerCreating",
            "PodInitializing",
            // phases of pods
            "Failed",
            "Pending",
            "Running",
            "Succeeded");

    @Test
    void theGuideNamesEveryConditionReasonAndEvent() throws IOException {
        Set<String> reported = new TreeSet<>();
        WORD.matcher(reconcilers()).results().forEach(word -> reported.add(word.group(1)));
        reported.removeAll(OTHERS);

        assertThat(named()).containsAll(reported);
        assertThat(reported).hasSizeGreaterThan(30);
    }

    @Test
    void theGuideNamesNoRemovedReason() throws IOException {
        String code = reconcilers();
        Set<String> elsewhere = Set.of("Unreachable", "Quarantined", "Recreate", "WhenHeld", "Init");

        assertThat(named())
                .filteredOn(name -> !elsewhere.contains(name))
                .allSatisfy(name -> assertThat(code).contains('"' + name + '"'));
    }

    /** The code that reports conditions, reasons and Events. */
    private static String reconcilers() throws IOException {
        StringBuilder code = new StringBuilder();
        for (String folder : List.of("lock", "nodeset", "access")) {
            try (Stream<Path> files = Files.walk(OPERATOR.resolve(folder)).filter(Files::isRegularFile)) {
                for (Path file : files.toList()) {
                    if (!MANIFESTS.contains(file.getFileName().toString())) {
                        code.append(Files.readString(file));
                    }
                }
            }
        }
        return code.append(Files.readString(REASONS_OF_PODS)).toString();
    }

    /** Words in backticks that look like a reason. */
    private static Set<String> named() throws IOException {
        String page = Files.readString(GUIDES.resolve("runbook.md")).split("\n## Alerts\n", 2)[0];
        return Pattern.compile("`([A-Z][a-z]+(?:[A-Z][a-z]+)*)`")
                .matcher(page)
                .results()
                .map(word -> word.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    @ExtendWith(RealApiServer.class)
    @Test
    void theNodeSetsInTheGuideAreAccepted(KubernetesClient client) throws IOException {
        TestNamespace namespace = TestNamespace.create(client);
        String text = Files.readString(GUIDES.resolve("redis-nodes.md"));

        var blocks = Pattern.compile("(?s)```yaml\\n(.*?)```")
                .matcher(text)
                .results()
                .toList();
        assertThat(blocks).isNotEmpty();
        for (var block : blocks) {
            assertThat(client.load(new ByteArrayInputStream(block.group(1).getBytes(StandardCharsets.UTF_8)))
                            .inNamespace(namespace.name())
                            .serverSideApply())
                    .isNotEmpty();
        }
    }
}
