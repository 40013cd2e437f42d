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
    Shape REST = new Rest();

    /** Keeps a string, number, boolean or null. A longer string is dropped, and reported as truncation. */
    static Shape text(int longest) {
        return new Text(longest, false);
    }

    /** Keeps the beginning of a string. Losing its end is not reported as truncation. */
    static Shape start(int longest) {
        return new Text(longest, true);
    }

    /** Keeps an object without any fields. {@link Fields#with} adds the fields to keep. */
    static Fields fields() {
        return new Fields(Map.of(), (_, _) -> null);
    }

    /** Keeps up to {@code most} items of an array. Further items are dropped, and reported as truncation. */
    static Items items(int most, Shape item) {
        return new Items(most, item, (_, _) -> true);
    }

    record Rest() implements Shape {}

    record Text(int longest, boolean keepsStart) implements Shape {}

    /**
     * The shape of a JSON object.
     *
     * @param others returns the shape of a field that is not listed, given its name and the resource as parsed so far;
     *     null skips the field
     */
    record Fields(Map<String, Shape> named, BiFunction<String, JsonNode, @Nullable Shape> others) implements Shape {

        Fields with(Shape shape, String... names) {
            Map<String, Shape> more = new HashMap<>(named);
            Stream.of(names).forEach(name -> more.put(name, shape));
            return new Fields(Map.copyOf(more), others);
        }

        /** Returns a copy that also keeps all unlisted fields, as far as the size budget allows. */
        Fields andRest() {
            return andRest(_ -> true);
        }

        Fields andRest(Predicate<String> names) {
            return new Fields(named, (name, _) -> names.test(name) ? REST : null);
        }

        @Nullable
        Shape of(String name, JsonNode resource) {
            return named.containsKey(name) ? named.get(name) : others.apply(name, resource);
        }
    }

    /**
     * The shape of a JSON array.
     *
     * @param keeps selects the items to keep, given an item and the resource as parsed so far. Rejected items use no
     *     budget, and are not reported as truncation
     */
    record Items(int most, Shape item, BiPredicate<JsonNode, JsonNode> keeps) implements Shape {

        Items where(BiPredicate<JsonNode, JsonNode> test) {
            return new Items(most, item, test);
        }
    }

    /**
     * The shape of a Kubernetes object.
     *
     * @param room the size budget for the values of shape {@link #REST} in each top-level field, in approximate heap
     *     bytes
     * @param finish receives the trimmed object and the names of the top-level fields that were truncated; may modify
     *     the object
     */
    record Resource(Fields fields, int room, BiConsumer<ObjectNode, Set<String>> finish) implements Shape {}
}
