package dev.holdfast.operator.trimming;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ContainerNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import dev.holdfast.operator.trimming.Shape.AnyValue;
import dev.holdfast.operator.trimming.Shape.Fields;
import dev.holdfast.operator.trimming.Shape.Items;
import dev.holdfast.operator.trimming.Shape.Resource;
import dev.holdfast.operator.trimming.Shape.Scalar;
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
final class TrimmedTreeBuilder implements JsonScanner.TokenHandler {

    /** Approximate heap size of one JSON value, excluding its field name and its text. */
    private static final int VALUE_OVERHEAD_BYTES = 96;

    private static final int MAX_FIELD_NAME_CHARS = 512;
    private static final int MAX_DEPTH = 32;

    /**
     * Length limit of a string where the shape expects an object, such as the field {@code status} of an error
     * response.
     */
    private static final int MAX_STRING_CHARS_IF_OBJECT_EXPECTED = 64;

    private static final JsonNodeFactory NODE_FACTORY = JsonNodeFactory.instance;

    private final Shape documentShape;
    private final Consumer<ObjectNode> documentConsumer;
    private final Deque<OpenContainer> openContainers = new ArrayDeque<>();

    /** The nesting depth within a skipped object or array; 0 if nothing is being skipped. */
    private int skipDepth;

    /** The field name of the next value. Null in an array, and if a field name comes next. */
    private @Nullable String fieldName;

    /** The shape of the next value; null to skip it. */
    private @Nullable Shape nextShape;

    // The state of the resource that is being parsed.

    private JsonNode resource = NODE_FACTORY.missingNode();
    private final Set<String> truncatedFields = new HashSet<>();
    private String topLevelField = "";
    private int remainingBudgetBytes;

    /**
     * An object or array that has not been closed yet, with the budget and truncation state at its start. That state is
     * restored if this value is an array item and is dropped afterwards, for example by the array's filter.
     */
    private record OpenContainer(Shape shape, ContainerNode<?> node, int remainingBudgetBytes, boolean wasTruncated) {}

    TrimmedTreeBuilder(Shape documentShape, Consumer<ObjectNode> documentConsumer) {
        this.documentShape = documentShape;
        this.documentConsumer = documentConsumer;
        this.nextShape = documentShape;
    }

    /** Whether a document has begun but is not complete. */
    boolean hasIncompleteDocument() {
        return !openContainers.isEmpty();
    }

    @Override
    public void startContainer(boolean isObject) {
        Shape shape = nextShape;
        if (skipDepth > 0 || shape == null || !tryChargeValueToSizeBudget(shape, 0)) {
            skipDepth++;
            return;
        }
        ContainerNode<?> node = isObject ? NODE_FACTORY.objectNode() : NODE_FACTORY.arrayNode();
        addToParent(node);
        openContainers.push(
                new OpenContainer(shape, node, remainingBudgetBytes, truncatedFields.contains(topLevelField)));
        if (shape instanceof Resource) {
            resource = node;
            truncatedFields.clear();
        }
        prepareForNextToken();
    }

    @Override
    public void endContainer() {
        if (skipDepth > 0) {
            skipDepth--;
            if (skipDepth == 0) {
                prepareForNextToken();
            }
            return;
        }
        OpenContainer ended = openContainers.pop();
        if (ended.shape instanceof Resource kind) {
            kind.postProcessor().accept((ObjectNode) ended.node, truncatedFields);
        }
        if (openContainers.isEmpty()) {
            documentConsumer.accept((ObjectNode) ended.node);
            resource = NODE_FACTORY.missingNode();
        } else {
            dropItemIfRejected(ended.remainingBudgetBytes, ended.wasTruncated);
        }
        prepareForNextToken();
    }

    @Override
    public int maxStringChars() {
        if (skipDepth > 0) {
            return 0;
        }
        if (expectsFieldName()) {
            return MAX_FIELD_NAME_CHARS;
        }
        return switch (nextShape) {
            case null -> 0;
            case Scalar scalar -> scalar.maxChars();
            case AnyValue _ -> remainingBudgetBytes;
            default -> MAX_STRING_CHARS_IF_OBJECT_EXPECTED;
        };
    }

    @Override
    public void onString(String prefix, int size) {
        if (skipDepth > 0) {
            return;
        }
        if (expectsFieldName()) {
            onFieldName(prefix, size);
        } else if (nextShape == null
                || size <= maxStringChars()
                || (nextShape instanceof Scalar scalar && scalar.truncatesInsteadOfDropping())) {
            onValue(NODE_FACTORY.textNode(prefix), size);
        } else {
            truncatedFields.add(topLevelField);
            prepareForNextToken();
        }
    }

    @Override
    public void onLiteral(String text) {
        if (skipDepth == 0) {
            onValue(
                    switch (text) {
                        case "null" -> NODE_FACTORY.nullNode();
                        case "true", "false" -> NODE_FACTORY.booleanNode(text.equals("true"));
                        default -> NODE_FACTORY.rawValueNode(new RawValue(text));
                    },
                    text.length());
        }
    }

    private boolean expectsFieldName() {
        return fieldName == null
                && !openContainers.isEmpty()
                && openContainers.element().node.isObject();
    }

    private void onFieldName(String prefix, int size) {
        fieldName = prefix;
        Shape object = openContainers.element().shape;
        if (object instanceof Resource kind) {
            topLevelField = prefix;
            remainingBudgetBytes = kind.budgetBytes();
        }
        nextShape = switch (object) {
            case Resource kind -> kind.fields().shapeOf(prefix, resource);
            case Fields fields -> fields.shapeOf(prefix, resource);
            case AnyValue anyValue -> anyValue;
            case Items _, Scalar _ -> null;
        };
        if (nextShape != null && size > MAX_FIELD_NAME_CHARS) {
            truncatedFields.add(topLevelField);
            nextShape = null;
        }
    }

    private void onValue(JsonNode value, int size) {
        if (openContainers.isEmpty()) {
            throw new IllegalStateException("the answer is no JSON object");
        }
        if (nextShape != null && tryChargeValueToSizeBudget(nextShape, size)) {
            addToParent(value);
            dropItemIfRejected(remainingBudgetBytes, truncatedFields.contains(topLevelField));
        }
        prepareForNextToken();
    }

    /**
     * Charges the next value to the size budget, if its shape has no limit of its own. Returns false, and records a
     * truncation, if the value is too large or nested too deeply.
     */
    private boolean tryChargeValueToSizeBudget(Shape shape, int size) {
        if (!(shape instanceof AnyValue)) {
            return true;
        }
        int needed = VALUE_OVERHEAD_BYTES + size + (fieldName == null ? 0 : fieldName.length());
        if (needed > remainingBudgetBytes || openContainers.size() >= MAX_DEPTH) {
            truncatedFields.add(topLevelField);
            return false;
        }
        remainingBudgetBytes -= needed;
        return true;
    }

    private void addToParent(JsonNode value) {
        switch (openContainers.isEmpty() ? null : openContainers.element().node) {
            case ObjectNode object -> object.set(fieldName, value);
            case ArrayNode list -> list.add(value);
            case null, default -> {}
        }
    }

    /**
     * Removes the value that was just added, if it is an array item that fails the filter or exceeds the item limit.
     */
    private void dropItemIfRejected(int budgetBefore, boolean wasTruncated) {
        if (openContainers.element().shape instanceof Items items
                && openContainers.element().node instanceof ArrayNode list) {
            boolean isWanted = items.itemFilter().test(list.get(list.size() - 1), resource);
            if (!isWanted || list.size() > items.maxItems()) {
                list.remove(list.size() - 1);
                remainingBudgetBytes = budgetBefore;
                if (isWanted) {
                    truncatedFields.add(topLevelField);
                } else if (!wasTruncated) {
                    truncatedFields.remove(topLevelField);
                }
            }
        }
    }

    /** Prepares for the next field name, array item or document. */
    private void prepareForNextToken() {
        fieldName = null;
        nextShape = openContainers.isEmpty()
                ? documentShape
                : switch (openContainers.element().shape) {
                    case Items items -> items.itemShape();
                    case AnyValue anyValue -> anyValue;
                    default -> null;
                };
    }
}
