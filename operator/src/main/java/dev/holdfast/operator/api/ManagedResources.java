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
 * Manages all objects of one kind that a custom resource owns. Server-side apply creates and updates them, and
 * Kubernetes deletes them with their owner. An object that this operator version would never create is left unchanged:
 * a newer version may have created it, and pods of that version need it during an upgrade and after a rollback.
 *
 * <p>An {@linkplain Orphans orphan} with the name and the labels of a desired object is adopted. All these objects are
 * labelled to be excluded from backups.
 *
 * @param <R> the objects' kind
 * @param <P> the owner's kind
 */
public final class ManagedResources<R extends HasMetadata, P extends HasMetadata>
        extends KubernetesDependentResource<R, P>
        implements CRUDKubernetesBulkDependentResource<R, P>, GarbageCollected<P> {

    /**
     * Maximum number of objects per list request. It is small: although objects are trimmed as they arrive, the API
     * server must be able to prepare a page of the largest ones before the request times out.
     */
    public static final long LIST_PAGE_SIZE = 20;

    /** Capacity of the cache of last applied states. An evicted object is applied once more, which is harmless. */
    private static final int MAX_LAST_APPLIED_ENTRIES = 2048;

    private final BiPredicate<P, R> isDeletableByThisOperatorVersion;
    private final BiConsumer<P, R> creationValidator;

    /** The last applied state of each object that is too large to compare, by uid. The oldest entry is first. */
    private final LinkedHashMap<String, AppliedState> lastAppliedByUid = new LinkedHashMap<>();

    /**
     * Identifies what was last applied to an object.
     *
     * @param resourceVersion the object's resourceVersion after the apply
     * @param desiredDigest a digest of the desired state that was applied
     */
    private record AppliedState(String resourceVersion, UUID desiredDigest) {

        static AppliedState of(HasMetadata actual, HasMetadata desired, Context<?> context) {
            String json = context.getClient().getKubernetesSerialization().asJson(desired);
            return new AppliedState(
                    actual.getMetadata().getResourceVersion(), UUID.nameUUIDFromBytes(json.getBytes(UTF_8)));
        }
    }

    /** Creates a manager that never deletes, for objects that are needed as long as their owner exists. */
    public ManagedResources(Class<R> kind) {
        this(kind, (_, _) -> false);
    }

    /**
     * Creates a manager that also deletes objects that are no longer desired.
     *
     * @param isDeletableByThisOperatorVersion whether this version of the operator creates such an object, and so may delete it
     */
    public ManagedResources(Class<R> kind, BiPredicate<P, R> isDeletableByThisOperatorVersion) {
        this(kind, isDeletableByThisOperatorVersion, (_, _) -> {});
    }

    /**
     * Creates a manager that also validates each object before it creates it.
     *
     * @param creationValidator throws an {@link IllegalArgumentException} if the object must not be created
     */
    public ManagedResources(
            Class<R> kind, BiPredicate<P, R> isDeletableByThisOperatorVersion, BiConsumer<P, R> creationValidator) {
        super(kind, kind.getSimpleName());
        this.isDeletableByThisOperatorVersion = isDeletableByThisOperatorVersion;
        this.creationValidator = creationValidator;
        configureWith(new KubernetesDependentResourceConfigBuilder<R>()
                // Never take over an object that the operator did not create.
                .withCreateResourceOnlyIfNotExistingWithSSA(true)
                .build());
    }

    /**
     * Creates and updates these objects, and deletes the owner's other objects of this kind if {@link
     * #isDeletableByThisOperatorVersion} allows it.
     */
    public void apply(P owner, List<R> desired, Context<P> context) {
        desired.forEach(Labels::excludeFromBackups);
        context.managedWorkflowAndDependentResourceContext().put(this, desired);
        reconcile(owner, context);
    }

    @Override
    protected InformerEventSource<R, P> createEventSource(EventSourceContext<P> context) {
        SecondaryToPrimaryMapper<R> byOwner =
                getSecondaryToPrimaryMapper(context).orElseThrow();
        String kind = context.getPrimaryResourceClass() == DistributedLock.class
                ? Labels.LOCK_APP_NAME
                : Labels.NODE_SET_APP_NAME;
        return new OwnerAwareEventSource<>(
                informerConfigurationBuilder(context)
                        .withName(name())
                        .withLabelSelector(Labels.MANAGED_BY_SELECTOR)
                        .withInformerListLimit(LIST_PAGE_SIZE)
                        .withSecondaryToPrimaryMapper((R actual) -> Orphans.isOrphan(actual)
                                ? Orphans.ownerFromLabels(actual, kind)
                                : byOwner.toPrimaryResourceIDs(actual))
                        .build(),
                context);
    }

    /**
     * Compares an object with its desired state. If the cached object was truncated for its size, its fields cannot be
     * compared. It then matches if neither its resourceVersion nor the desired state has changed since the last apply.
     */
    @Override
    public Result<R> match(R actual, R desired, P owner, Context<P> context) {
        if (Orphans.isOrphan(actual)) {
            return Result.computed(false, desired);
        }
        if (!TrimAnnotations.isTruncated(actual)) {
            return super.match(actual, desired, owner, context);
        }
        addReferenceHandlingMetadata(desired, owner);
        AppliedState current = AppliedState.of(actual, desired, context);
        synchronized (lastAppliedByUid) {
            return Result.computed(
                    current.equals(lastAppliedByUid.get(actual.getMetadata().getUid())), desired);
        }
    }

    @Override
    public R create(R desired, P owner, Context<P> context) {
        creationValidator.accept(owner, desired);
        try {
            return super.create(desired, owner, context);
        } catch (KubernetesClientException e) {
            // Report the conflict as AlreadyExists. The SDK creates an object by applying it with a resourceVersion
            // that no object has, so the API server reports a taken name as if it were a concurrent modification.
            if (e.getCode() == HTTP_CONFLICT && e.getStatus() != null) {
                e.getStatus().setReason(ApplyErrors.ALREADY_EXISTS_REASON);
            }
            throw e;
        }
    }

    @Override
    public R update(R actual, R desired, P owner, Context<P> context) {
        // The SDK updates a Secret by replacing it, which needs the full metadata that the cache has trimmed. For all
        // other kinds it uses server-side apply, which does not.
        R whole = actual instanceof Secret secret
                ? resourceType().cast(SecretView.withFullMetadata(context.getClient(), secret))
                : actual;
        if (actual instanceof Secret present) {
            if (Orphans.isOrphan(actual)) {
                // Add the owner here, because the SDK keeps the owners that a Secret already has.
                whole.addOwnerReference(owner);
                // If only the owner changes, the SDK would skip the write, so write it here. If the data differs too,
                // leave the write to the SDK, which changes both at once. The owner must not be set before the data,
                // because the webhook accepts a lock's pods as soon as the lock owns its Secret, and they would then
                // mount the outdated data.
                if (present.getData().equals(((Secret) desired).getData())) {
                    whole = context.getClient().resource(whole).update();
                }
            }
        } else if (!actual.hasOwnerReferenceFor(owner)) {
            prepareAdoption(actual, desired, context);
        }
        R updated = super.update(whole, desired, owner, context);
        if (TrimAnnotations.isTruncated(updated)) {
            AppliedState current = AppliedState.of(updated, desired, context);
            synchronized (lastAppliedByUid) {
                lastAppliedByUid.putLast(updated.getMetadata().getUid(), current);
                if (lastAppliedByUid.size() > MAX_LAST_APPLIED_ENTRIES) {
                    lastAppliedByUid.pollFirstEntry();
                }
            }
        }
        return updated;
    }

    /**
     * Prepares the adoption of an object. Takes over its managed fields if necessary, and pins the resourceVersion, so
     * that the apply fails if somebody else has changed the object since it was cached.
     */
    private void prepareAdoption(R actual, R desired, Context<P> context) {
        // The cache keeps only the operator's own managedFields entry, so an empty list means that the operator manages
        // no field of this object yet.
        R taken = actual.getMetadata().getManagedFields().isEmpty()
                ? Orphans.takeOverManagedFields(
                        context.getClient(),
                        actual,
                        context.getControllerConfiguration().fieldManager())
                : actual;
        desired.getMetadata().setResourceVersion(taken.getMetadata().getResourceVersion());
    }

    @Override
    @SuppressWarnings("unchecked")
    public Map<ResourceID, R> desiredResources(P primary, Context<P> context) {
        List<R> desired = context.managedWorkflowAndDependentResourceContext().getMandatory(this, List.class);
        return desired.stream().collect(Collectors.toMap(ResourceID::fromResource, Function.identity()));
    }

    @Override
    public Map<ResourceID, R> getSecondaryResources(P primary, Context<P> context) {
        Map<ResourceID, R> desired = desiredResources(primary, context);
        return context.getSecondaryResourcesAsStream(resourceType())
                .filter(actual -> isManaged(primary, actual, desired.get(ResourceID.fromResource(actual))))
                .collect(Collectors.toMap(ResourceID::fromResource, Function.identity()));
    }

    private boolean isManaged(P owner, R actual, @Nullable R desired) {
        if (desired == null) {
            return isDeletableByThisOperatorVersion.test(owner, actual);
        }
        // Do not adopt an ownerless object while the lock or node set that would own it is being deleted. With kubectl
        // delete --cascade=orphan, the garbage collector removes the owner references on purpose, so that the objects
        // survive.
        return !Orphans.isOrphan(actual) || (!owner.isMarkedForDeletion() && Orphans.hasLabelsOf(actual, desired));
    }
}
