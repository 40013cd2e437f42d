package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Counts the resources in an informer cache that match a predicate. Thread-safe. */
public final class ResourceCounter<R extends HasMetadata> {

    private volatile Supplier<Stream<R>> resources = Stream::empty;
    private final Predicate<R> predicate;

    public ResourceCounter(Predicate<R> predicate) {
        this.predicate = predicate;
    }

    /** Sets the cache whose resources are counted. Until this call, the count is 0. */
    public void setSource(Supplier<Stream<R>> cache) {
        resources = cache;
    }

    public int count() {
        return Math.toIntExact(resources.get().filter(predicate).count());
    }
}
