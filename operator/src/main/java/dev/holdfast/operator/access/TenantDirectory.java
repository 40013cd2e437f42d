package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.Tenants;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Clock;

/**
 * Provides the {@link Tenants} of each node set, which are the namespaces that may use it: all namespaces for the
 * cluster's Redis, and otherwise only the set's own namespace. Thread-safe.
 */
public final class TenantDirectory implements Tenants.Directory {

    private final Tenants.DirectoryContext directoryContext;
    private final NamespaceNodeSets namespaceNodeSets;
    private final NodeSetSettings settings;
    private final NodeSetSecrets secrets;

    /**
     * @param wallClock measures how long a changed Secret has had to propagate to pods
     */
    public TenantDirectory(
            Tenants.DirectoryContext directoryContext,
            NodeClient nodes,
            NamespaceNodeSets namespaceNodeSets,
            Clock wallClock,
            NodeSetSettings settings) {
        this.directoryContext = directoryContext;
        this.namespaceNodeSets = namespaceNodeSets;
        this.settings = settings;
        this.secrets = new NodeSetSecrets(
                directoryContext.sets(),
                directoryContext.secrets(),
                nodes,
                directoryContext.events(),
                wallClock,
                settings.secretPropagationTimeout());
    }

    @Override
    public Tenants of(RedisNodeSet set) {
        return settings.isClusterNodeSet(set)
                ? new ClusterWideTenants(
                        set,
                        secrets,
                        directoryContext.locks(),
                        namespaceNodeSets,
                        () -> directoryContext.requestReconcile().accept(ResourceID.fromResource(set)))
                : new SingleNamespaceTenants(set, secrets, directoryContext.locks());
    }
}
