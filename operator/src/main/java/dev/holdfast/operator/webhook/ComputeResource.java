package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * CPU or memory as a resource of the sidecar, with its annotations and allowed range. CPU amounts are in millicores,
 * and memory amounts in bytes.
 */
enum ComputeResource {
    /** CPU, in millicores. With a limit below the minimum of 50m, the sidecar takes a minute to start. */
    CPU("cpu", PodContract.CPU_REQUEST_ANNOTATION, PodContract.CPU_LIMIT_ANNOTATION, 1, 50, 100, 16_000),
    /** Memory, in bytes. An idle sidecar uses 60 MiB, and a fully loaded one 130 MiB. */
    MEMORY(
            "memory",
            PodContract.MEMORY_REQUEST_ANNOTATION,
            PodContract.MEMORY_LIMIT_ANNOTATION,
            1L << 20,
            96L << 20,
            160L << 20,
            16L << 30);

    /**
     * The amount that stands for "no limit". Parsed amounts are capped at it, so that thousands can be summed without
     * overflow.
     */
    static final long UNLIMITED = 1L << 50;

    /**
     * The syntax of a Kubernetes quantity, with a limited number of digits. Fabric8's parser accepts exponents whose
     * values would exhaust the heap.
     */
    private static final Pattern QUANTITY_PATTERN =
            Pattern.compile("\\+?(?<number>\\d{1,30}(?:\\.\\d{0,30})?|\\.\\d{1,30})"
                    + "(?:(?<binary>[KMGTPE])i|[eE](?<exponent>[-+]?\\d{1,2})|(?<decimal>[numkMGTPE]))?");

    final String resourceName;
    final String requestAnnotation;
    final String limitAnnotation;
    /** The unit to which computed requests are rounded: one millicore or one MiB. */
    final long granularity;
    /** The lowest limit with which the sidecar works. */
    final long minLimit;
    /** The limit to use if a LimitRange requires one and none is configured. */
    final long fallbackLimit;
    /** The largest plausible amount. An annotation that exceeds it is assumed to have the wrong unit. */
    final long maxPlausibleAmount;

    ComputeResource(
            String resourceName,
            String requestAnnotation,
            String limitAnnotation,
            long granularity,
            long minLimit,
            long fallbackLimit,
            long maxPlausibleAmount) {
        this.resourceName = resourceName;
        this.requestAnnotation = requestAnnotation;
        this.limitAnnotation = limitAnnotation;
        this.granularity = granularity;
        this.minLimit = minLimit;
        this.fallbackLimit = fallbackLimit;
        this.maxPlausibleAmount = maxPlausibleAmount;
    }

    /** Parses a Kubernetes quantity, rounding up as Kubernetes does. Returns empty if it is invalid or negative. */
    Optional<Long> parse(String text) {
        return parseScaled(text, this == CPU ? 3 : 0);
    }

    /** Returns this resource's amount in a map of requests or limits. */
    Optional<Long> amountIn(@Nullable Map<String, Quantity> quantitiesByResource) {
        return quantityText(quantitiesByResource).flatMap(this::parse);
    }

    /** Returns this resource's request, or its limit if there is no request, as Kubernetes defaults it. */
    Optional<Long> requestIn(@Nullable ResourceRequirements requirements) {
        return Optional.ofNullable(requirements)
                .flatMap(given -> amountIn(given.getRequests()))
                .or(() -> limitIn(requirements));
    }

    Optional<Long> limitIn(@Nullable ResourceRequirements requirements) {
        return Optional.ofNullable(requirements).flatMap(given -> amountIn(given.getLimits()));
    }

    /** Returns this resource's entry in a LimitRange's {@code maxLimitRequestRatio}, in thousandths. */
    Optional<Long> maxLimitRequestRatioIn(@Nullable Map<String, Quantity> quantitiesByResource) {
        return quantityText(quantitiesByResource).flatMap(text -> parseScaled(text, 3));
    }

    private Optional<String> quantityText(@Nullable Map<String, Quantity> quantitiesByResource) {
        return Optional.ofNullable(quantitiesByResource)
                .map(all -> all.get(resourceName))
                .map(Quantity::toString);
    }

    private static Optional<Long> parseScaled(String text, int decimalShift) {
        Matcher quantity = QUANTITY_PATTERN.matcher(text);
        if (!quantity.matches()) {
            return Optional.empty();
        }
        BigDecimal amount = new BigDecimal(quantity.group("number")).scaleByPowerOfTen(decimalShift);
        if (quantity.group("binary") != null) {
            amount = amount.multiply(BigDecimal.valueOf(1024).pow(1 + "KMGTPE".indexOf(quantity.group("binary"))));
        } else if (quantity.group("exponent") != null) {
            amount = amount.scaleByPowerOfTen(Integer.parseInt(quantity.group("exponent")));
        } else if (quantity.group("decimal") != null) {
            amount = amount.scaleByPowerOfTen(3 * "num kMGTPE".indexOf(quantity.group("decimal")) - 9);
        }
        return Optional.of(amount.min(BigDecimal.valueOf(UNLIMITED))
                .setScale(0, RoundingMode.CEILING)
                .longValueExact());
    }

    /** Formats an amount as a Kubernetes quantity. */
    String format(long amount) {
        if (this == CPU) {
            return amount % 1000 == 0 ? Long.toString(amount / 1000) : amount + "m";
        }
        return amount % granularity == 0 && amount > 0 ? amount / granularity + "Mi" : Long.toString(amount);
    }
}
