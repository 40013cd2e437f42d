package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.Tenants;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Clock;

/** Decides whether a node set is the cluster's Redis, which all namespaces use, or belongs to one. Thread-safe. */
public final class TenantDirectory implements Tenants.Directory {

    private final Tenants.Sources sources;
    private final NamespaceNodeSets namespaces;
    private final NodeSetSettings settings;
    private final NodeSetSecrets secrets;

    /** @param wallClock for how long a changed Secret takes to reach pods */
    public TenantDirectory(
            Tenants.Sources sources,
            NodeClient nodes,
            NamespaceNodeSets namespaces,
            Clock wallClock,
            NodeSetSettings settings) {
        this.sources = sources;
        this.namespaces = namespaces;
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
                ? new AllNamespaces(
                        set,
                        secrets,
                        sources.locks(),
                        namespaces,
                        () -> sources.reconcile().accept(ResourceID.fromResource(set)))
                : new OneNamespace(set, secrets, sources.locks());
    }
}
