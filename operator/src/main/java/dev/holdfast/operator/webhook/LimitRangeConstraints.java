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
 * @param maxRatioThousandths the maximum ratio of limit to request, in thousandths
 * @param defaultLimit the limit that the API server gives a container without one
 * @param description a description of the LimitRanges, for error messages
 */
record LimitRangeConstraints(
        ComputeResource resource,
        long min,
        long max,
        Optional<Long> maxRatioThousandths,
        Optional<Long> defaultLimit,
        String description) {
    private static final long RATIO_SCALE = 1000;

    static LimitRangeConstraints of(ComputeResource resource, List<LimitRange> ranges) {
        List<LimitRangeItem> items =
                ranges.stream().flatMap(LimitRangeConstraints::containerItems).toList();
        String names = ranges.stream()
                .filter(range -> containerItems(range).findAny().isPresent())
                .map(range -> '"' + range.getMetadata().getName() + '"')
                .collect(Collectors.joining(" or "));
        return new LimitRangeConstraints(
                resource,
                amounts(items, item -> resource.amountIn(item.getMin())).max().orElse(0),
                minAmount(items, item -> resource.amountIn(item.getMax())).orElse(ComputeResource.UNLIMITED),
                minAmount(items, item -> resource.maxLimitRequestRatioIn(item.getMaxLimitRequestRatio()))
                        .map(ratio -> Math.max(RATIO_SCALE, ratio)),
                minAmount(
                        items, item -> resource.amountIn(item.getDefault()).or(() -> resource.amountIn(item.getMax()))),
                "the namespace's LimitRange " + names);
    }

    private static Stream<LimitRangeItem> containerItems(LimitRange range) {
        return Stream.ofNullable(range.getSpec())
                .flatMap(spec -> spec.getLimits().stream())
                .filter(item -> "Container".equals(item.getType()));
    }

    private static LongStream amounts(List<LimitRangeItem> items, Function<LimitRangeItem, Optional<Long>> amount) {
        return items.stream().map(amount).flatMap(Optional::stream).mapToLong(Long::longValue);
    }

    private static Optional<Long> minAmount(
            List<LimitRangeItem> items, Function<LimitRangeItem, Optional<Long>> amount) {
        return amounts(items, amount).boxed().min(Long::compare);
    }

    /**
     * Clamps an amount to the range from {@link #min} to {@link #max}. If conflicting LimitRanges leave no valid
     * amount, the minimum wins.
     */
    long clamp(long amount) {
        return Math.max(min, Math.min(max, amount));
    }

    /**
     * Whether the ratio of limit to request is allowed. It uses floating point to reproduce the API server's rounding
     * errors. For example, the API server finds that 403m is more than 4.03 times 100m.
     */
    boolean allowsRatio(long request, long limit) {
        return maxRatioThousandths.isEmpty()
                || (double) limit / (double) request * RATIO_SCALE <= (double) maxRatioThousandths.get();
    }

    /** Returns the smallest request that the ratio allows with this limit, rounded up. */
    long minRequestFor(long limit) {
        if (maxRatioThousandths.isEmpty()) {
            return 0;
        }
        long request = Math.ceilDiv(Math.ceilDiv(limit * RATIO_SCALE, maxRatioThousandths.get()), resource.granularity)
                * resource.granularity;
        return Math.min(limit, allowsRatio(request, limit) ? request : request + resource.granularity);
    }

    /** Returns the largest limit that the ratio allows with this request. */
    long maxLimitFor(long request) {
        if (maxRatioThousandths.isEmpty()) {
            return ComputeResource.UNLIMITED;
        }
        long limit = Math.min(ComputeResource.UNLIMITED, (long)
                ((double) request * (double) maxRatioThousandths.get() / RATIO_SCALE));
        return Math.max(request, allowsRatio(request, limit) ? limit : limit - 1);
    }
}
