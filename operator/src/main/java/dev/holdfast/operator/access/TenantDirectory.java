package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.Tenants;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Clock;

/**
 * Provides the {@link Tenants} of each node set: all namespaces for the cluster's Redis, and otherwise only the set's
 * own namespace. Thread-safe.
 */
public final class TenantDirectory implements Tenants.Directory {

    private final Tenants.Sources sources;
    private final NamespaceNodeSets namespaceNodeSets;
    private final NodeSetSettings settings;
    private final NodeSetSecrets secrets;

    /**
     * @param wallClock measures how long a changed Secret has had to propagate to pods
     */
    public TenantDirectory(
            Tenants.Sources sources,
            NodeClient nodes,
            NamespaceNodeSets namespaceNodeSets,
            Clock wallClock,
            NodeSetSettings settings) {
        this.sources = sources;
        this.namespaceNodeSets = namespaceNodeSets;
        this.settings = settings;
        this.secrets = new NodeSetSecrets(
                sources.sets(),
                sources.secrets(),
                nodes,
                sources.events(),
                wallClock,
                settings.secretPropagationTimeout());
    }

    @Override
    public Tenants of(RedisNodeSet set) {
        return settings.isForAll(set)
                ? new ClusterWideTenants(
                        set,
                        secrets,
                        sources.locks(),
                        namespaceNodeSets,
                        () -> sources.reconcile().accept(ResourceID.fromResource(set)))
                : new SingleNamespaceTenants(set, secrets, sources.locks());
    }
}
