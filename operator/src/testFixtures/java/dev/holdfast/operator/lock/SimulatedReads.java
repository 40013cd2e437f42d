package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.FaultSchedule.Kind;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.routing.Routing;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.NodeBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.util.Optional;

/** The uncached reads of one replica. Some of them fail while an API server lacks etcd. */
final class SimulatedReads extends LiveReads {

    private static final double FAILURE_RATE = 0.03;

    private final SimulatedWorld world;
    private final String replica;

    @SuppressWarnings("NullAway") // All reads are replaced.
    SimulatedReads(SimulatedWorld world, String replica) {
        super(null);
        this.world = world;
        this.replica = replica;
    }

    @Override
    public Optional<DistributedLock> readLock(DistributedLock cached) {
        return read(
                world.bug() == PlantedBug.READS_FROM_CACHE
                        ? cached
                        : world.api().lock());
    }

    @Override
    protected Optional<Pod> readPod(Pod cached) {
        return read(
                world.bug() == PlantedBug.READS_FROM_CACHE
                        ? cached
                        : world.api().pod(Routing.podName(cached)));
    }

    @Override
    public Optional<Node> readKubernetesNode(String name) {
        boolean isLost = world.api().lostNodes.contains(name);
        return read(new NodeBuilder()
                .withNewStatus()
                .addNewCondition()
                .withType("Ready")
                .withStatus(isLost ? "Unknown" : "True")
                .endCondition()
                .endStatus()
                .build());
    }

    private <T> Optional<T> read(T object) {
        if (world.faults().has(replica, Kind.STALE_WATCH) && world.random().nextDouble() < FAILURE_RATE) {
            world.logEvent("a read of " + replica + " fails");
            throw new KubernetesClientException("etcd does not respond");
        }
        return Optional.of(object);
    }
}
