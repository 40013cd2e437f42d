package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import java.util.AbstractMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The resources that pass a test, as their names by their uids. It is a map because the operator SDK shows
 * the size of a map as a gauge. It is a view of the cache, so a deleted resource leaves nothing behind. Thread-safe.
 */
public final class MatchingResources<R extends HasMetadata> extends AbstractMap<String, String> {

    private volatile Supplier<Stream<R>> resources = Stream::empty;
    private final Predicate<R> test;

    public MatchingResources(Predicate<R> test) {
        this.test = test;
    }

    /** Until this call, the map is empty. */
    public void follow(Supplier<Stream<R>> cache) {
        resources = cache;
    }

    @Override
    public Set<Map.Entry<String, String>> entrySet() {
        return resources
                .get()
                .filter(test)
                .map(it -> Map.entry(it.getMetadata().getUid(), it.getMetadata().getName()))
                .collect(Collectors.toSet());
    }
}
