package dev.holdfast.operator.api;

import static java.net.HttpURLConnection.HTTP_CONFLICT;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.crds.DistributedLock;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.api.reconciler.dependent.GarbageCollected;
import io.javaoperatorsdk.operator.processing.dependent.CRUDKubernetesBulkDependentResource;
import io.javaoperatorsdk.operator.processing.dependent.Matcher.Result;
import io.javaoperatorsdk.operator.processing.dependent.kubernetes.KubernetesDependentResource;
import io.javaoperatorsdk.operator.processing.dependent.kubernetes.KubernetesDependentResourceConfigBuilder;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.SecondaryToPrimaryMapper;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * All objects of one kind that a resource owns. Server-side apply creates and updates them, and Kubernetes deletes
 * them with their owner. An object that this version does not know stays as it is. A newer version may have made it,
 * and its pods need it during an upgrade and after a rollback.
 *
 * <p>An {@linkplain Orphans orphan} with the name and the labels of a wanted object is taken back. Backups leave all these
 * objects out.
 *
 * @param <R> the objects' kind
 * @param <P> the owner's kind
 */
public final class ManagedResources<R extends HasMetadata, P extends HasMetadata>
        extends KubernetesDependentResource<R, P>
        implements CRUDKubernetesBulkDependentResource<R, P>, GarbageCollected<P> {

    /**
     * How many objects a list request returns. They are trimmed while they arrive, but the API server must prepare a
     * page of the largest objects before the request times out.
     */
    public static final long PAGE_SIZE = 20;

    /** If an object is forgotten, it is applied once more, which changes nothing. */
    private static final int MOST_REMEMBERED = 2048;

    private final BiPredicate<P, R> isKnown;
    private final BiConsumer<P, R> beforeCreation;

    /** What was last applied to objects that are too large to compare, by their uids, the oldest first. */
    private final LinkedHashMap<String, Applied> applied = new LinkedHashMap<>();

    /**
     * @param version of the object afterwards
     * @param wanted a digest of what was applied
     */
    private record Applied(String version, UUID wanted) {

        static Applied of(HasMetadata found, HasMetadata wanted, Context<?> context) {
            String json = context.getClient().getKubernetesSerialization().asJson(wanted);
            return new Applied(found.getMetadata().getResourceVersion(), UUID.nameUUIDFromBytes(json.getBytes(UTF_8)));
        }
    }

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
        this(kind, isKnown, (_, _) -> {});
    }

    /** @param beforeCreation throws an {@link IllegalArgumentException} if the object must not be created */
    public ManagedResources(Class<R> kind, BiPredicate<P, R> isKnown, BiConsumer<P, R> beforeCreation) {
        super(kind, kind.getSimpleName());
        this.isKnown = isKnown;
        this.beforeCreation = beforeCreation;
        configureWith(new KubernetesDependentResourceConfigBuilder<R>()
                // Never take over an object that the operator did not create.
                .withCreateResourceOnlyIfNotExistingWithSSA(true)
                .build());
    }

    /** Creates and updates these objects, and deletes the owner's other known objects of this kind. */
    public void apply(P owner, List<R> wanted, Context<P> context) {
        wanted.forEach(Labels::excludeFromBackups);
        context.managedWorkflowAndDependentResourceContext().put(this, wanted);
        reconcile(owner, context);
    }

    @Override
    protected InformerEventSource<R, P> createEventSource(EventSourceContext<P> context) {
        SecondaryToPrimaryMapper<R> byOwner =
                getSecondaryToPrimaryMapper(context).orElseThrow();
        String kind =
                context.getPrimaryResourceClass() == DistributedLock.class ? Labels.OF_A_LOCK : Labels.OF_A_NODE_SET;
        return new TidyEventSource<>(
                informerConfigurationBuilder(context)
                        .withName(name())
                        .withLabelSelector(Labels.SELECTOR)
                        .withInformerListLimit(PAGE_SIZE)
                        .withSecondaryToPrimaryMapper((R found) -> Orphans.isOrphan(found)
                                ? Orphans.namedOwner(found, kind)
                                : byOwner.toPrimaryResourceIDs(found))
                        .build(),
                context);
    }

    /** An object that is too large to compare is applied once after each change, of itself or of what is wanted. */
    @Override
    public Result<R> match(R found, R wanted, P owner, Context<P> context) {
        if (Orphans.isOrphan(found)) {
            return Result.computed(false, wanted);
        }
        if (!Trimmed.isIncomplete(found)) {
            return super.match(found, wanted, owner, context);
        }
        addReferenceHandlingMetadata(wanted, owner);
        Applied now = Applied.of(found, wanted, context);
        synchronized (applied) {
            return Result.computed(now.equals(applied.get(found.getMetadata().getUid())), wanted);
        }
    }

    @Override
    public R create(R wanted, P owner, Context<P> context) {
        beforeCreation.accept(owner, wanted);
        try {
            return super.create(wanted, owner, context);
        } catch (KubernetesClientException e) {
            // The SDK creates by an apply with a version that no object has, so the API server reports a taken name
            // like a concurrent change.
            if (e.getCode() == HTTP_CONFLICT && e.getStatus() != null) {
                e.getStatus().setReason(ApplyErrors.ALREADY_EXISTS);
            }
            throw e;
        }
    }

    @Override
    public R update(R found, R wanted, P owner, Context<P> context) {
        // The SDK replaces Secrets, and applies all other kinds.
        R whole = found instanceof Secret secret
                ? resourceType().cast(SecretView.forUpdate(context.getClient(), secret))
                : found;
        if (found instanceof Secret present) {
            if (Orphans.isOrphan(found)) {
                whole.addOwnerReference(owner); // The SDK keeps the owners that a Secret has.
                // It writes nothing if the rest matches. Other data must change in one step with the owner, which
                // admits pods.
                if (present.getData().equals(((Secret) wanted).getData())) {
                    whole = context.getClient().resource(whole).update();
                }
            }
        } else if (!found.hasOwnerReferenceFor(owner)) {
            prepareTakeBack(found, wanted, context);
        }
        R updated = super.update(whole, wanted, owner, context);
        if (Trimmed.isIncomplete(updated)) {
            Applied now = Applied.of(updated, wanted, context);
            synchronized (applied) {
                applied.putLast(updated.getMetadata().getUid(), now);
                if (applied.size() > MOST_REMEMBERED) {
                    applied.pollFirstEntry();
                }
            }
        }
        return updated;
    }

    /** The apply then fails if somebody else has taken the object since it was cached. */
    private void prepareTakeBack(R found, R wanted, Context<P> context) {
        // The cache keeps only the operator's own entry.
        R taken = found.getMetadata().getManagedFields().isEmpty()
                ? Orphans.takeFields(
                        context.getClient(),
                        found,
                        context.getControllerConfiguration().fieldManager())
                : found;
        wanted.getMetadata().setResourceVersion(taken.getMetadata().getResourceVersion());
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
                .filter(found -> isManaged(primary, found, wanted.get(ResourceID.fromResource(found))))
                .collect(Collectors.toMap(ResourceID::fromResource, Function.identity()));
    }

    private boolean isManaged(P owner, R found, @Nullable R wanted) {
        if (wanted == null) {
            return isKnown.test(owner, found);
        }
        // The garbage collector makes orphans on purpose while it deletes their owner.
        return !Orphans.isOrphan(found) || (!owner.isMarkedForDeletion() && Orphans.hasLabelsOf(found, wanted));
    }
}
