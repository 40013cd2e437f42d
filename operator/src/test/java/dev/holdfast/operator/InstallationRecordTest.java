package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.NamespaceBuilder;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(RealApiServer.class)
class InstallationRecordTest {
    private KubernetesClient client;
    private String namespace;

    @BeforeEach
    void createNamespace(ApiServer server) {
        client = server.client();
        namespace = client.resource(new NamespaceBuilder()
                        .withNewMetadata()
                        .withGenerateName("installation-")
                        .endMetadata()
                        .build())
                .create()
                .getMetadata()
                .getName();
    }

    private Lease election() {
        return new LeaseBuilder()
                .withNewMetadata()
                .withNamespace(namespace)
                .withName("holdfast-operator")
                .endMetadata()
                .build();
    }

    /** Does what a replica does at its start, and returns whether it counts as upgraded. */
    private boolean startReplica() {
        InstallationRecord installationRecord = new InstallationRecord(client, namespace);
        installationRecord.load();
        assertThat(installationRecord.recordUpgradeUnlessInUse(Optional::empty)).isEmpty();
        client.resource(election()).serverSideApply();
        return installationRecord.wasUpgradedFromOldVersion();
    }

    @Test
    void newInstallationStaysNewForAllReplicasAlthoughTheyElectALeader() throws Exception {
        List<Callable<Boolean>> replicas = Stream.<Callable<Boolean>>generate(() -> this::startReplica)
                .limit(8)
                .toList();

        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            assertThat(threads.invokeAll(replicas)).map(Future::resultNow).containsOnly(false);
        }
        assertThat(startReplica()).isFalse();
    }

    @Test
    void installationThatAReleasedVersionRecordedAsNewStaysNew() {
        Lease record = Released.version("eaf571bc").object(Lease.class, "holdfast-installation");
        record.getMetadata().setNamespace(namespace);
        record.getMetadata().setResourceVersion(null);
        client.resource(record).create();
        client.resource(election()).create();

        assertThat(startReplica()).isFalse();
    }

    @Test
    void upgradedInstallationStaysUpgradedWithoutItsOldElection() {
        client.resource(election()).create();
        assertThat(startReplica()).isTrue();

        client.resource(election()).delete();

        assertThat(startReplica()).isTrue();
    }
}
