package dev.holdfast.operator.webhook;

import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.LimitRangeItem;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * The combined constraints of a namespace's LimitRanges on a container's CPU or memory.
 *
 * @param ratio the maximum ratio of limit to request, in thousandths
 * @param defaultLimit the limit that the API server gives a container without one
 * @param source a description of the LimitRanges, for error messages
 */
record Bounds(
        ComputeResource resource,
        long min,
        long max,
        Optional<Long> ratio,
        Optional<Long> defaultLimit,
        String source) {
    private static final long ONE = 1000;

    static Bounds of(ComputeResource resource, List<LimitRange> ranges) {
        List<LimitRangeItem> items = ranges.stream().flatMap(Bounds::items).toList();
        String names = ranges.stream()
                .filter(range -> items(range).findAny().isPresent())
                .map(range -> '"' + range.getMetadata().getName() + '"')
                .collect(Collectors.joining(" or "));
        return new Bounds(
                resource,
                amounts(items, item -> resource.in(item.getMin())).max().orElse(0),
                least(items, item -> resource.in(item.getMax())).orElse(ComputeResource.ENDLESS),
                least(items, item -> resource.ratioIn(item.getMaxLimitRequestRatio()))
                        .map(ratio -> Math.max(ONE, ratio)),
                least(items, item -> resource.in(item.getDefault()).or(() -> resource.in(item.getMax()))),
                "the namespace's LimitRange " + names);
    }

    private static Stream<LimitRangeItem> items(LimitRange range) {
        return Stream.ofNullable(range.getSpec())
                .flatMap(spec -> spec.getLimits().stream())
                .filter(item -> "Container".equals(item.getType()));
    }

    private static LongStream amounts(List<LimitRangeItem> items, Function<LimitRangeItem, Optional<Long>> amount) {
        return items.stream().map(amount).flatMap(Optional::stream).mapToLong(Long::longValue);
    }

    private static Optional<Long> least(List<LimitRangeItem> items, Function<LimitRangeItem, Optional<Long>> amount) {
        return amounts(items, amount).boxed().min(Long::compare);
    }

    /**
     * Clamps an amount to the range from {@link #min} to {@link #max}. If conflicting LimitRanges leave no valid
     * amount, the minimum wins.
     */
    long nearest(long amount) {
        return Math.max(min, Math.min(max, amount));
    }

    /**
     * Whether the ratio of limit to request is allowed. It uses floating point to match the API server, for which 403m
     * is more than 4.03 times 100m.
     */
    boolean allowsRatio(long request, long limit) {
        return ratio.isEmpty() || (double) limit / (double) request * ONE <= (double) ratio.get();
    }

    /** Returns the smallest request that the ratio allows with this limit, rounded up. */
    long leastRequest(long limit) {
        if (ratio.isEmpty()) {
            return 0;
        }
        long request = Math.ceilDiv(Math.ceilDiv(limit * ONE, ratio.get()), resource.step) * resource.step;
        return Math.min(limit, allowsRatio(request, limit) ? request : request + resource.step);
    }

    /** Returns the largest limit that the ratio allows with this request. */
    long greatestLimit(long request) {
        if (ratio.isEmpty()) {
            return ComputeResource.ENDLESS;
        }
        long limit = Math.min(ComputeResource.ENDLESS, (long) ((double) request * (double) ratio.get() / ONE));
        return Math.max(request, allowsRatio(request, limit) ? limit : limit - 1);
    }
}
