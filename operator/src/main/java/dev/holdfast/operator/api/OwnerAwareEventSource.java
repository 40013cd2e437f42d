package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.javaoperatorsdk.operator.api.config.informer.InformerEventSourceConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.util.HashMap;
import java.util.Map;

/**
 * An informer event source that notifies the former owners of a deleted object. The operator's client reports an object
 * as deleted when it should no longer be cached, for example because its owner reference was removed. The object in
 * that delete event no longer names its owner. So the SDK would notify no owner, and would leave the object in its
 * index. This class passes the last indexed version of the object to the SDK instead. Thread-safe.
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
