package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import java.util.AbstractMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The node sets that pass a test, as their names by their uids. It is a map because the operator SDK shows
 * the size of a map as a gauge. It is a view of the cache, so a deleted set leaves nothing behind. Thread-safe.
 */
final class MatchingSets extends AbstractMap<String, String> {

    private volatile Supplier<Stream<RedisNodeSet>> sets = Stream::empty;
    private final Predicate<RedisNodeSet> test;

    MatchingSets(Predicate<RedisNodeSet> test) {
        this.test = test;
    }

    /** Until this call, the map is empty. */
    void follow(Supplier<Stream<RedisNodeSet>> cache) {
        sets = cache;
    }

    @Override
    public Set<Map.Entry<String, String>> entrySet() {
        return sets.get()
                .filter(test)
                .map(set ->
                        Map.entry(set.getMetadata().getUid(), set.getMetadata().getName()))
                .collect(Collectors.toSet());
    }
}
