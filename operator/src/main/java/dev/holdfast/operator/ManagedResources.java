package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.javaoperatorsdk.operator.api.config.informer.InformerConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.dependent.GarbageCollected;
import io.javaoperatorsdk.operator.processing.dependent.CRUDKubernetesBulkDependentResource;
import io.javaoperatorsdk.operator.processing.dependent.kubernetes.KubernetesDependentResource;
import io.javaoperatorsdk.operator.processing.dependent.kubernetes.KubernetesDependentResourceConfigBuilder;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * All objects of one kind that a resource owns. Server-side apply creates and updates them, and Kubernetes deletes
 * them with their owner. An object that this version does not know stays as it is. A newer version may have made it,
 * and its pods need it during an upgrade and after a rollback.
 *
 * @param <R> the objects' kind
 * @param <P> the owner's kind
 */
public final class ManagedResources<R extends HasMetadata, P extends HasMetadata>
        extends KubernetesDependentResource<R, P>
        implements CRUDKubernetesBulkDependentResource<R, P>, GarbageCollected<P> {

    private final BiPredicate<P, R> isKnown;

    /** For objects that are wanted as long as their owner exists. Deletes nothing. */
    public ManagedResources(Class<R> kind) {
        this(kind, (_, _) -> false);
    }

    /**
     * For objects that come and go.
     *
     * @param isKnown whether this version makes such an object, and so may delete it
     */
    public ManagedResources(Class<R> kind, BiPredicate<P, R> isKnown) {
        super(kind, kind.getSimpleName());
        this.isKnown = isKnown;
        configureWith(new KubernetesDependentResourceConfigBuilder<R>()
                // Never take over an object that the operator did not create.
                .withCreateResourceOnlyIfNotExistingWithSSA(true)
                .withKubernetesDependentInformerConfig(InformerConfiguration.builder(kind)
                        .withLabelSelector(Labels.SELECTOR)
                        .build())
                .build());
    }

    /** Creates and updates these objects, and deletes the owner's other known objects of this kind. */
    public void apply(P owner, List<R> wanted, Context<P> context) {
        context.managedWorkflowAndDependentResourceContext().put(this, wanted);
        reconcile(owner, context);
    }

    @Override
    @SuppressWarnings("unchecked")
    public Map<ResourceID, R> desiredResources(P primary, Context<P> context) {
        List<R> wanted = context.managedWorkflowAndDependentResourceContext().getMandatory(this, List.class);
        return wanted.stream().collect(Collectors.toMap(ResourceID::fromResource, Function.identity()));
    }

    @Override
    public Map<ResourceID, R> getSecondaryResources(P primary, Context<P> context) {
        Map<ResourceID, R> wanted = desiredResources(primary, context);
        return context.getSecondaryResourcesAsStream(resourceType())
                .filter(found -> wanted.containsKey(ResourceID.fromResource(found)) || isKnown.test(primary, found))
                .collect(Collectors.toMap(ResourceID::fromResource, Function.identity()));
    }
}
