package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.javaoperatorsdk.operator.api.config.informer.InformerEventSourceConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.util.HashMap;
import java.util.Map;

/**
 * An informer event source that notifies the former owners of a deleted object. Response trimming turns the removal of
 * an object's owner reference into a delete event. The SDK would look for the owner in that event, find none, and also
 * leave the object in its index. Thread-safe.
 *
 * @param <R> the objects' kind
 * @param <P> the kind of the resources that own them
 */
public final class OwnerAwareEventSource<R extends HasMetadata, P extends HasMetadata>
        extends InformerEventSource<R, P> {

    /** The last indexed version of each object. A delete event may show the object with different owners. */
    private final Map<ResourceID, R> lastIndexedObjects = new HashMap<>();

    public OwnerAwareEventSource(InformerEventSourceConfiguration<R> configuration, EventSourceContext<P> context) {
        super(configuration, context);
    }

    @Override
    public synchronized void onAdd(R object) {
        lastIndexedObjects.put(ResourceID.fromResource(object), object);
        super.onAdd(object);
    }

    @Override
    public synchronized void onUpdate(R before, R current) {
        lastIndexedObjects.put(ResourceID.fromResource(current), current);
        super.onUpdate(before, current);
    }

    @Override
    public synchronized void onDelete(R object, boolean isFinalStateUnknown) {
        R known = lastIndexedObjects.remove(ResourceID.fromResource(object));
        super.onDelete(known == null ? object : known, isFinalStateUnknown);
    }
}
