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

/** What to keep of a JSON value. Each shape has a greatest size. */
sealed interface Shape {

    /** Any value, as far as the room of its resource lasts. */
    Shape REST = new Rest();

    /** A text, number, boolean or null. A longer one is cut. */
    static Shape text(int longest) {
        return new Text(longest, false);
    }

    /** The start of a text. The loss of its end does not count as a cut. */
    static Shape start(int longest) {
        return new Text(longest, true);
    }

    /** An object without fields. {@link Fields#with} adds some. */
    static Fields fields() {
        return new Fields(Map.of(), (_, _) -> null);
    }

    /** A list. Items after the first {@code most} are cut. */
    static Items items(int most, Shape item) {
        return new Items(most, item, (_, _) -> true);
    }

    record Rest() implements Shape {}

    record Text(int longest, boolean keepsStart) implements Shape {}

    /**
     * An object.
     *
     * @param others the shape of another field, by its name and the resource as read so far; null skips the field */
    record Fields(Map<String, Shape> named, BiFunction<String, JsonNode, @Nullable Shape> others) implements Shape {

        Fields with(Shape shape, String... names) {
            Map<String, Shape> more = new HashMap<>(named);
            Stream.of(names).forEach(name -> more.put(name, shape));
            return new Fields(Map.copyOf(more), others);
        }

        /** Also keeps all other fields, as far as the room lasts. */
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
     * A list.
     *
     * @param keeps gets an item and the resource as read so far. Other items take no room and do not count as cut */
    record Items(int most, Shape item, BiPredicate<JsonNode, JsonNode> keeps) implements Shape {

        Items where(BiPredicate<JsonNode, JsonNode> test) {
            return new Items(most, item, test);
        }
    }

    /**
     * A Kubernetes object.
     *
     * @param room for the values of shape {@link #REST} in each top-level field, in about the bytes that they take on
     *     the heap
     * @param finish gets the trimmed object and the top-level fields in which something was cut; may change the object
     */
    record Resource(Fields fields, int room, BiConsumer<ObjectNode, Set<String>> finish) implements Shape {}
}
