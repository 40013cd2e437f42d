package dev.holdfast.operator.trimming;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A schema that says which parts of a JSON value are kept. Each shape has a maximum size. */
sealed interface Shape {

    /** Keeps a value of any type, as far as the size budget of its resource allows. */
    Shape ANY_VALUE = new AnyValue();

    /** Keeps a string, number, boolean or null. A longer string is dropped, and reported as truncation. */
    static Shape scalar(int maxChars) {
        return new Scalar(maxChars, false);
    }

    /** Keeps the beginning of a string. Losing its end is not reported as truncation. */
    static Shape stringPrefix(int maxChars) {
        return new Scalar(maxChars, true);
    }

    /** Keeps an object without any fields. {@link Fields#with} adds the fields to keep. */
    static Fields fields() {
        return new Fields(Map.of(), (_, _) -> null);
    }

    /** Keeps up to {@code maxItems} items of an array. Further items are dropped, and reported as truncation. */
    static Items items(int maxItems, Shape itemShape) {
        return new Items(maxItems, itemShape, (_, _) -> true);
    }

    record AnyValue() implements Shape {}

    record Scalar(int maxChars, boolean truncatesInsteadOfDropping) implements Shape {}

    /**
     * The shape of a JSON object.
     *
     * @param unlistedFieldShape returns the shape of a field that is not listed, given its name and the resource as parsed so far;
     *     null skips the field
     */
    record Fields(Map<String, Shape> listedFields, BiFunction<String, JsonNode, @Nullable Shape> unlistedFieldShape)
            implements Shape {

        Fields with(Shape shape, String... names) {
            Map<String, Shape> more = new HashMap<>(listedFields);
            Stream.of(names).forEach(name -> more.put(name, shape));
            return new Fields(Map.copyOf(more), unlistedFieldShape);
        }

        /** Returns a copy that also keeps all unlisted fields, as far as the size budget allows. */
        Fields andOtherFields() {
            return andOtherFields(_ -> true);
        }

        Fields andOtherFields(Predicate<String> names) {
            return new Fields(listedFields, (name, _) -> names.test(name) ? ANY_VALUE : null);
        }

        @Nullable
        Shape shapeOf(String name, JsonNode resource) {
            return listedFields.containsKey(name) ? listedFields.get(name) : unlistedFieldShape.apply(name, resource);
        }
    }

    /**
     * The shape of a JSON array.
     *
     * @param itemFilter selects the items to keep, given an item and the resource as parsed so far. Rejected items use no
     *     budget, and are not reported as truncation
     */
    record Items(int maxItems, Shape itemShape, BiPredicate<JsonNode, JsonNode> itemFilter) implements Shape {

        Items where(BiPredicate<JsonNode, JsonNode> test) {
            return new Items(maxItems, itemShape, test);
        }
    }

    /**
     * The shape of a Kubernetes object.
     *
     * @param budgetBytes the size budget for the values of shape {@link #ANY_VALUE} in each top-level field, in approximate heap
     *     bytes
     * @param postProcessor receives the trimmed object and the names of the top-level fields that were truncated; may modify
     *     the object
     */
    record Resource(Fields fields, int budgetBytes, BiConsumer<ObjectNode, Set<String>> postProcessor)
            implements Shape {}
}
