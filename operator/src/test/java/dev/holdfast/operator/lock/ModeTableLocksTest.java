package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.kit.ModeTable;
import dev.holdfast.kit.ModeTable.Cell;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.lock.clusters.SharingRules;
import dev.holdfast.operator.lock.migration.ShardMigration.LockLayout;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.config.SidecarConfig;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the fields of a lock, and sharing across clusters, against the tables of {@code docs/resources.md}. */
class ModeTableLocksTest {

    private static final LockFile.Nodes NODES = nodes(Optional.empty());

    @TempDir
    Path folder;

    static List<Cell> fields() {
        return ModeTable.cells("field");
    }

    static Stream<Cell> sharing() {
        return ModeTable.cells("setting").stream().filter(cell -> cell.row().equals("sharing across clusters"));
    }

    /** The field {@code mode} needs no row, because it has the columns. */
    @Test
    void eachFieldOfTheSpecHasARow() {
        Stream<String> ofSpec = names(DistributedLockSpec.class)
                .filter(name -> !name.equals("mode"))
                .flatMap(name -> name.equals("exposure")
                        ? names(Exposure.class).map(part -> "exposure." + part)
                        : Stream.of(name));

        assertThat(fields().stream().map(Cell::row).distinct()).containsExactlyInAnyOrderElementsOf(ofSpec.toList());
    }

    private static Stream<String> names(Class<? extends Record> type) {
        return Stream.of(type.getRecordComponents()).map(RecordComponent::getName);
    }

    @ParameterizedTest
    @MethodSource("fields")
    @ExtendWith(RealApiServer.class)
    void fieldHasAnEffectOrIsRejectedWithAdvice(Cell cell, KubernetesClient client) throws IOException {
        if (!cell.works()) {
            assertThatThrownBy(() -> admitted(client, cell.spec()))
                    .isInstanceOfSatisfying(
                            KubernetesClientException.class,
                            refusal -> assertThat(
                                            refusal.getStatus().getDetails().getCauses())
                                    .anyMatch(cause -> cell.isAdvisedBy(cause.getMessage()), "has the advice"));
            return;
        }
        DistributedLock without = admitted(client, cell.column().spec());
        DistributedLock with = admitted(client, cell.spec());

        switch (cell.row()) {
            // ModeTablePodsTest shows what these two fields change in a pod.
            case "nodeSet" -> assertThat(with.getSpec().nodeSet()).isNotNull();
            case "exposure.readinessGate" ->
                assertThat(with.getSpec().exposure().readinessGate()).isEqualTo(ReadinessGate.Holder);
            case "exposure.service" -> {
                assertThat(new LockResources(without).services()).isEmpty();
                assertThat(new LockResources(with).services()).hasSize(1);
            }
            default -> assertThat(settingsOf(with)).isNotEqualTo(settingsOf(without));
        }
    }

    @ParameterizedTest
    @MethodSource("sharing")
    void sharingReachesTheSidecarOrIsRejectedWithAdvice(Cell cell) throws IOException {
        Sharing sharing = new Sharing("fra", List.of("dub", "fra"));
        NodeSetResolution.Ready shared = new NodeSetResolution.Ready(nodes(Optional.of(sharing)), true, "");
        DistributedLock lock = Serialization.unmarshal(manifest(cell.column().spec()), DistributedLock.class);

        // With a configuration, the lock does not wait for the reports of the other clusters.
        NodeSetResolution allowed = SharingRules.checkSharedSetUsable(
                lock, shared, Optional.empty(), Optional.of(file(lock, shared.nodes())));

        if (cell.works()) {
            assertThat(allowed).isEqualTo(shared);
            assertThat(inSidecar(lock, shared.nodes()).cluster()).hasValue("fra");
        } else {
            assertThat(allowed).isInstanceOfSatisfying(NodeSetResolution.Waiting.class, waiting -> {
                assertThat(waiting.reason()).isEqualTo("NotAcrossClusters");
                assertThat(waiting.message()).matches(cell::isAdvisedBy, "has the advice");
            });
        }
    }

    /** The lock as the API server would store it. */
    private static DistributedLock admitted(KubernetesClient client, String spec) {
        GenericKubernetesResource stored = client.resource(
                        Serialization.unmarshal(manifest(spec), GenericKubernetesResource.class))
                .dryRun()
                .create();
        return Serialization.unmarshal(Serialization.asJson(stored), DistributedLock.class);
    }

    private static String manifest(String spec) {
        return """
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: modes, namespace: default}
                spec: %s
                """.formatted(spec);
    }

    /** The sidecar's configuration as text, without the revision and the addresses of lambdas, which always differ. */
    private String settingsOf(DistributedLock lock) throws IOException {
        return inSidecar(lock, NODES).toString().replaceAll("@\\p{XDigit}+|revision=\\S+", "");
    }

    private LockConfig inSidecar(DistributedLock lock, LockFile.Nodes nodes) throws IOException {
        Files.writeString(Files.createDirectories(folder.resolve("locks")).resolve("modes.json"), file(lock, nodes));
        return SidecarConfig.read(Map.of("HOLDFAST_CONFIG", folder.toString(), "HOLDFAST_POD", "pod"))
                .locks()
                .getFirst();
    }

    /** The file in the Secret that the operator writes for the lock. */
    private static String file(DistributedLock lock, LockFile.Nodes nodes) {
        LockLayout lockLayout = new LockLayout(
                new NodeSetResolution.Ready(nodes, true, ""),
                Objects.requireNonNullElse(lock.getSpec().shards(), 0),
                Optional.empty(),
                lock.getSpec().leaseDuration());
        return SecretStore.decodedValue(
                new LockResources(lock).configurationSecret(nodes, lockLayout, false, false), "modes.json");
    }

    private static LockFile.Nodes nodes(Optional<Sharing> sharing) {
        return new LockFile.Nodes(
                "own",
                "uid",
                Duration.ofMinutes(1),
                false,
                false,
                false,
                List.of("redis:6379"),
                true,
                sharing,
                Map.of());
    }
}
