package dev.holdfast.operator.trimming;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ContainerNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import dev.holdfast.operator.trimming.Shape.Fields;
import dev.holdfast.operator.trimming.Shape.Items;
import dev.holdfast.operator.trimming.Shape.Resource;
import dev.holdfast.operator.trimming.Shape.Rest;
import dev.holdfast.operator.trimming.Shape.Text;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Builds a trimmed JSON tree from a stream of tokens, for each document in it, as a {@link Shape} directs. Not
 * thread-safe.
 */
final class TrimmedTree implements JsonScanner.Tokens {

    /** Approximate heap size of one JSON value, excluding its field name and its text. */
    private static final int VALUE = 96;

    private static final int LONGEST_NAME = 512;
    private static final int DEEPEST = 32;

    /**
     * Length limit of a string where the shape expects an object, such as the field {@code status} of an error
     * response.
     */
    private static final int UNEXPECTED = 64;

    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    private final Shape document;
    private final Consumer<ObjectNode> documents;
    private final Deque<Open> open = new ArrayDeque<>();

    /** The nesting depth within a skipped object or array; 0 if nothing is being skipped. */
    private int skipping;

    /** The field name of the next value. Null in an array, and if a field name comes next. */
    private @Nullable String name;

    /** The shape of the next value; null to skip it. */
    private @Nullable Shape next;

    // The state of the resource that is being parsed.

    private JsonNode resource = NODES.missingNode();
    private final Set<String> cut = new HashSet<>();
    private String part = "";
    private int room;

    /**
     * An object or array that has not been closed yet, with the budget and truncation state at its start. That state is
     * restored if it turns out to be an item that its array rejects.
     */
    private record Open(Shape shape, ContainerNode<?> node, int room, boolean wasCut) {}

    TrimmedTree(Shape document, Consumer<ObjectNode> documents) {
        this.document = document;
        this.documents = documents;
        this.next = document;
    }

    /** Whether a document has begun but is not complete. */
    boolean isUnfinished() {
        return !open.isEmpty();
    }

    @Override
    public void open(boolean isObject) {
        Shape shape = next;
        if (skipping > 0 || shape == null || !fits(shape, 0)) {
            skipping++;
            return;
        }
        ContainerNode<?> node = isObject ? NODES.objectNode() : NODES.arrayNode();
        add(node);
        open.push(new Open(shape, node, room, cut.contains(part)));
        if (shape instanceof Resource) {
            resource = node;
            cut.clear();
        }
        advance();
    }

    @Override
    public void close() {
        if (skipping > 0) {
            skipping--;
            if (skipping == 0) {
                advance();
            }
            return;
        }
        Open ended = open.pop();
        if (ended.shape instanceof Resource kind) {
            kind.finish().accept((ObjectNode) ended.node, cut);
        }
        if (open.isEmpty()) {
            documents.accept((ObjectNode) ended.node);
            resource = NODES.missingNode();
        } else {
            judgeItem(ended.room, ended.wasCut);
        }
        advance();
    }

    @Override
    public int longest() {
        if (skipping > 0) {
            return 0;
        }
        if (isAtName()) {
            return LONGEST_NAME;
        }
        return switch (next) {
            case null -> 0;
            case Text text -> text.longest();
            case Rest _ -> room;
            default -> UNEXPECTED;
        };
    }

    @Override
    public void text(String start, int size) {
        if (skipping > 0) {
            return;
        }
        if (isAtName()) {
            name(start, size);
        } else if (next == null || size <= longest() || (next instanceof Text text && text.keepsStart())) {
            value(NODES.textNode(start), size);
        } else {
            cut.add(part);
            advance();
        }
    }

    @Override
    public void literal(String text) {
        if (skipping == 0) {
            value(
                    switch (text) {
                        case "null" -> NODES.nullNode();
                        case "true", "false" -> NODES.booleanNode(text.equals("true"));
                        default -> NODES.rawValueNode(new RawValue(text));
                    },
                    text.length());
        }
    }

    private boolean isAtName() {
        return name == null && !open.isEmpty() && open.element().node.isObject();
    }

    private void name(String start, int size) {
        name = start;
        Shape object = open.element().shape;
        if (object instanceof Resource kind) {
            part = start;
            room = kind.room();
        }
        next = switch (object) {
            case Resource kind -> kind.fields().of(start, resource);
            case Fields fields -> fields.of(start, resource);
            case Rest rest -> rest;
            case Items _, Text _ -> null;
        };
        if (next != null && size > LONGEST_NAME) {
            cut.add(part);
            next = null;
        }
    }

    private void value(JsonNode value, int size) {
        if (open.isEmpty()) {
            throw new IllegalStateException("the answer is no JSON object");
        }
        if (next != null && fits(next, size)) {
            add(value);
            judgeItem(room, cut.contains(part));
        }
        advance();
    }

    /**
     * Charges the next value to the size budget, if its shape has no limit of its own. Returns false, and records a
     * truncation, if the value is too large or nested too deeply.
     */
    private boolean fits(Shape shape, int size) {
        if (!(shape instanceof Rest)) {
            return true;
        }
        int needed = VALUE + size + (name == null ? 0 : name.length());
        if (needed > room || open.size() >= DEEPEST) {
            cut.add(part);
            return false;
        }
        room -= needed;
        return true;
    }

    private void add(JsonNode value) {
        switch (open.isEmpty() ? null : open.element().node) {
            case ObjectNode object -> object.set(name, value);
            case ArrayNode list -> list.add(value);
            case null, default -> {}
        }
    }

    /**
     * Removes the value that was just added, if it is an array item that fails the filter or exceeds the item limit.
     */
    private void judgeItem(int roomBefore, boolean wasCut) {
        if (open.element().shape instanceof Items items && open.element().node instanceof ArrayNode list) {
            boolean isWanted = items.keeps().test(list.get(list.size() - 1), resource);
            if (!isWanted || list.size() > items.most()) {
                list.remove(list.size() - 1);
                room = roomBefore;
                if (isWanted) {
                    cut.add(part);
                } else if (!wasCut) {
                    cut.remove(part);
                }
            }
        }
    }

    /** Prepares for the next field name, array item or document. */
    private void advance() {
        name = null;
        next = open.isEmpty()
                ? document
                : switch (open.element().shape) {
                    case Items items -> items.item();
                    case Rest rest -> rest;
                    default -> null;
                };
    }
}
