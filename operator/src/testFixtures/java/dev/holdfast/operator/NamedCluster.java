package dev.holdfast.operator;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.redis.NodeSet;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One namespace of a named cluster, for multi-cluster tests. Its operator uses real Redis nodes, and in-process engines
 * replace its sidecars.
 */
final class NamedCluster implements AutoCloseable {

    final TestNamespace shop;
    final TestPods pods;

    private final KubernetesClientBuilder clients;
    private final RedisNodeClient nodes = new RedisNodeClient();
    private final List<Redlock> engines = new ArrayList<>();
    private final List<Election> elections = new ArrayList<>();
    private @Nullable ReconcileLoops operator;

    NamedCluster(ApiServer server, String namespace) {
        this.shop = TestNamespace.create(server.client(), namespace);
        this.pods = shop.pods();
        this.clients = server.operatorClients(Chart.NAMESPACE);
        shop.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
    }

    /** Starts the operator, or starts it again with another name. */
    void startOperator(String name) {
        stop();
        var settings = new NodeSetSettings(
                "holdfast-system", TestReconcileLoops.SECRET_PROPAGATION_TIMEOUT, Optional.empty(), name, false);
        operator = new ReconcileLoops(clients, nodes, Set.of(shop.name()), settings, Map.of(), Metrics.NOOP);
        operator.start();
    }

    private void stop() {
        if (operator != null) {
            operator.close();
        }
    }

    /** Starts a pod whose engine campaigns with the lock's configuration, and reports as a sidecar does. */
    Election campaign(String pod, String lock) {
        LockFile file = LockFile.ofJson(Json.parseObject(Objects.requireNonNull(shop.configuration(lock))));
        LockFile.Nodes told = file.nodeSet();
        List<NodeSet.Endpoint> endpoints =
                told.addresses().stream().map(NodeSet.Endpoint::parse).toList();
        Redlock engine = new NodeSet(
                        told.name(),
                        told.uid(),
                        endpoints,
                        told.maxLeaseDuration(),
                        told.durable(),
                        NodeSet.Security.none())
                .sharedBy(told.sharing().orElseThrow().ownFirst())
                .open(pod);
        engines.add(engine);
        pods.create(pod, "10.1.1." + engines.size(), lock);
        pods.reportCampaigning(pod, lock);
        Election election = new Election(engine, Lock.named(lock, file.leaseDuration()));
        election.observe(event -> {
            if (event instanceof ElectionEvent.Acquired
                    && election.leadership() instanceof Leadership.Leading leading) {
                pods.reportAcquired(pod, lock, leading.fencingToken());
            } else if (event instanceof ElectionEvent.Lost lost && lost.reason() == ElectionEvent.Reason.HANDED_OVER) {
                pods.report(pod, lock, "Campaigning", "no pod holds it");
            }
        });
        elections.add(election);
        election.start();
        return election;
    }

    void annotateLock(String lock, String name, String value) {
        annotate(DistributedLock.class, lock, name, value);
    }

    void annotateSet(String set, String name, String value) {
        annotate(RedisNodeSet.class, set, name, value);
    }

    private void annotate(Class<? extends HasMetadata> kind, String resource, String name, String value) {
        shop.client()
                .resources(kind)
                .inNamespace(shop.name())
                .withName(resource)
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"" + name + "\":\"" + value + "\"}}}");
    }

    /** With its configuration, which a garbage collector would delete. */
    void deleteLock(String lock) {
        shop.client()
                .resources(DistributedLock.class)
                .inNamespace(shop.name())
                .withName(lock)
                .delete();
        shop.client()
                .secrets()
                .inNamespace(shop.name())
                .withName(PodContract.lockObject(lock))
                .delete();
    }

    void deleteSet(String set) {
        shop.client()
                .resources(RedisNodeSet.class)
                .inNamespace(shop.name())
                .withName(set)
                .delete();
    }

    @Override
    public void close() {
        elections.forEach(Election::stop);
        engines.forEach(Redlock::close);
        stop();
        nodes.close();
        shop.delete();
    }
}
