package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Counts the resources in an informer cache that match a predicate. Thread-safe. */
public final class MatchingResources<R extends HasMetadata> {

    private volatile Supplier<Stream<R>> resources = Stream::empty;
    private final Predicate<R> test;

    public MatchingResources(Predicate<R> test) {
        this.test = test;
    }

    /** Sets the cache whose resources are counted. Until this call, the count is 0. */
    public void follow(Supplier<Stream<R>> cache) {
        resources = cache;
    }

    public int count() {
        return Math.toIntExact(resources.get().filter(test).count());
    }
}
