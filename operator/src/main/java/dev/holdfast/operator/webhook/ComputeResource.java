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

/** A resource of the sidecar. Amounts of CPU are thousandths of a core, and amounts of memory are bytes. */
enum ComputeResource {
    /** With less than the least limit, the sidecar needs a minute to start. */
    CPU("cpu", PodContract.CPU_REQUEST_ANNOTATION, PodContract.CPU_LIMIT_ANNOTATION, 1, 50, 100, 16_000),
    /** An idle sidecar has 60 MiB, and one at all its limits 130 MiB. */
    MEMORY(
            "memory",
            PodContract.MEMORY_REQUEST_ANNOTATION,
            PodContract.MEMORY_LIMIT_ANNOTATION,
            1L << 20,
            96L << 20,
            160L << 20,
            16L << 30);

    /** Greater amounts read as this one, so that thousands of them can be added. */
    static final long ENDLESS = 1L << 50;

    /** Fabric8's parser accepts exponents whose numbers would fill the heap. */
    private static final Pattern QUANTITY = Pattern.compile("\\+?(?<number>\\d{1,30}(?:\\.\\d{0,30})?|\\.\\d{1,30})"
            + "(?:(?<binary>[KMGTPE])i|[eE](?<exponent>[-+]?\\d{1,2})|(?<decimal>[numkMGTPE]))?");

    final String key;
    final String requestAnnotation;
    final String limitAnnotation;
    /** Requests that the webhook computes are multiples of it. */
    final long step;
    /** The sidecar does not work with a lower limit. */
    final long leastLimit;
    /** For a sidecar that must have a limit, and has none. */
    final long usualLimit;
    /** An annotation with more has the wrong unit. */
    final long most;

    ComputeResource(
            String key,
            String requestAnnotation,
            String limitAnnotation,
            long step,
            long leastLimit,
            long usualLimit,
            long most) {
        this.key = key;
        this.requestAnnotation = requestAnnotation;
        this.limitAnnotation = limitAnnotation;
        this.step = step;
        this.leastLimit = leastLimit;
        this.usualLimit = usualLimit;
        this.most = most;
    }

    /** Rounds up, as Kubernetes does. Empty if the text is no quantity, or a negative one. */
    Optional<Long> parse(String text) {
        return scaled(text, this == CPU ? 3 : 0);
    }

    /** This resource's amount in a list of requests or limits. */
    Optional<Long> in(@Nullable Map<String, Quantity> list) {
        return text(list).flatMap(this::parse);
    }

    /** Kubernetes takes the limit for a missing request. */
    Optional<Long> requestIn(@Nullable ResourceRequirements requirements) {
        return Optional.ofNullable(requirements)
                .flatMap(given -> in(given.getRequests()))
                .or(() -> limitIn(requirements));
    }

    Optional<Long> limitIn(@Nullable ResourceRequirements requirements) {
        return Optional.ofNullable(requirements).flatMap(given -> in(given.getLimits()));
    }

    /** This resource's entry in a list of ratios, in thousandths. */
    Optional<Long> ratioIn(@Nullable Map<String, Quantity> list) {
        return text(list).flatMap(text -> scaled(text, 3));
    }

    private Optional<String> text(@Nullable Map<String, Quantity> list) {
        return Optional.ofNullable(list).map(all -> all.get(key)).map(Quantity::toString);
    }

    private static Optional<Long> scaled(String text, int digits) {
        Matcher quantity = QUANTITY.matcher(text);
        if (!quantity.matches()) {
            return Optional.empty();
        }
        BigDecimal amount = new BigDecimal(quantity.group("number")).scaleByPowerOfTen(digits);
        if (quantity.group("binary") != null) {
            amount = amount.multiply(BigDecimal.valueOf(1024).pow(1 + "KMGTPE".indexOf(quantity.group("binary"))));
        } else if (quantity.group("exponent") != null) {
            amount = amount.scaleByPowerOfTen(Integer.parseInt(quantity.group("exponent")));
        } else if (quantity.group("decimal") != null) {
            amount = amount.scaleByPowerOfTen(3 * "num kMGTPE".indexOf(quantity.group("decimal")) - 9);
        }
        return Optional.of(amount.min(BigDecimal.valueOf(ENDLESS))
                .setScale(0, RoundingMode.CEILING)
                .longValueExact());
    }

    /** As a quantity of Kubernetes. */
    String format(long amount) {
        if (this == CPU) {
            return amount % 1000 == 0 ? Long.toString(amount / 1000) : amount + "m";
        }
        return amount % step == 0 && amount > 0 ? amount / step + "Mi" : Long.toString(amount);
    }
}
