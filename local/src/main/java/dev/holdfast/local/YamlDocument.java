package dev.holdfast.local;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.type.LogicalType;
import dev.holdfast.local.LauncherException.UsageException;
import io.fabric8.generator.annotation.Max;
import io.fabric8.generator.annotation.Min;
import io.fabric8.generator.annotation.Required;
import java.io.StringReader;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.constructor.SafeConstructor;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import org.yaml.snakeyaml.reader.ReaderException;

/**
 * One document of a YAML file, which Jackson reads into records. Every error names the file, the line and the field.
 */
final class YamlDocument {
    private static final ObjectMapper MAPPER = createStrictMapper();

    private final YamlText file;
    private final Node root;
    private final JsonNode json;

    private YamlDocument(YamlText file, Node root, Object value) throws UsageException {
        this.file = file;
        this.root = root;
        try {
            this.json = MAPPER.valueToTree(value);
        } catch (IllegalArgumentException _) {
            throw invalidFieldError("", "has a field without a name; write fields as \"name: value\"");
        }
    }

    /** Returns the YAML node at a path, such as {@code spec.ports[0].name}. The root has the empty path. */
    private @Nullable Node nodeAt(String path) {
        return path.isEmpty() ? root : descend(root, "." + path);
    }

    private static @Nullable Node descend(Node node, String path) {
        if (path.isEmpty()) {
            return node;
        }
        var children = new LinkedHashMap<String, Node>();
        if (node instanceof MappingNode mapping) {
            for (var field : mapping.getValue()) {
                if (field.getKeyNode() instanceof ScalarNode key) {
                    children.put("." + key.getValue(), field.getValueNode());
                }
            }
        }
        if (node instanceof SequenceNode list) {
            list.getValue().forEach(entry -> children.put("[" + children.size() + "]", entry));
        }
        // A name can contain dots, as that of a label does, so several children may match.
        return children.entrySet().stream()
                .filter(child -> path.startsWith(child.getKey()))
                .map(child ->
                        descend(child.getValue(), path.substring(child.getKey().length())))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    static List<YamlDocument> readAll(Path path, YamlLimits limits) throws UsageException {
        var documents = new ArrayList<YamlDocument>();
        for (var file : YamlText.readAll(path, limits)) {
            documents.addAll(readAll(file, limits));
        }
        return documents;
    }

    private static List<YamlDocument> readAll(YamlText file, YamlLimits limits) throws UsageException {
        var options = new LoaderOptions();
        options.setAllowDuplicateKeys(false);
        var documents = new ArrayList<YamlDocument>();
        try {
            limits.measure(file);
            var values =
                    new Yaml(new SafeConstructor(options)).loadAll(file.text()).iterator();
            for (var root : new Yaml().composeAll(new StringReader(file.text()))) {
                var value = values.next();
                // Skips an empty document, between two "---" or after the last one.
                if (value != null) {
                    documents.add(new YamlDocument(file, root, value));
                }
            }
            return documents;
        } catch (MarkedYAMLException e) {
            var mark = e.getProblemMark() == null ? e.getContextMark() : e.getProblemMark();
            throw file.errorAtLine(
                    mark == null ? 1 : mark.getLine() + 1, "invalid YAML: " + e.getProblem() + "; correct the line");
        } catch (ReaderException e) {
            var character = Character.toString(e.getCodePoint());
            throw file.errorAtLine(
                    (int) (file.text().substring(0, file.text().indexOf(character)) + "?")
                            .lines()
                            .count(),
                    "YAML does not allow the character " + character + "; remove it, and save the file as UTF-8");
        } catch (YAMLException e) {
            // The parser reports its limits on a document's size and on the number of aliases like this.
            throw new UsageException(file.fileName() + ": the YAML parser refuses this file (" + e.getMessage() + "); "
                    + YamlLimits.ADVICE);
        } catch (IllegalArgumentException | ClassCastException _) {
            throw new UsageException(file.fileName() + ": a value does not fit its tag, such as !!int; remove the tag");
        }
    }

    /** Returns each entry of a top-level list field as a document of its own, or none if the field is missing. */
    List<YamlDocument> listEntries(String path) throws UsageException {
        var entries = new ArrayList<YamlDocument>();
        if (nodeAt(path) instanceof SequenceNode list) {
            for (int i = 0; i < list.getValue().size(); i++) {
                if (json.path(path).hasNonNull(i)) {
                    entries.add(new YamlDocument(
                            file, list.getValue().get(i), json.path(path).path(i)));
                }
            }
        } else if (json.hasNonNull(path)) {
            throw invalidFieldError(path, "is not a list; write its entries as \"- ...\"");
        }
        return entries;
    }

    /** Returns the value at a dot-separated path as text, or an empty string if there is none. */
    String textAt(String path) {
        return json.at("/" + path.replace('.', '/')).asText("");
    }

    /**
     * Deserializes and validates a top-level field, or the whole document for an empty path. A missing field is read as
     * an empty mapping.
     */
    <T> T read(String path, Class<T> type) throws UsageException {
        var mapping = path.isEmpty() ? json : json.path(path);
        try {
            var read = MAPPER.treeToValue(mapping.isMissingNode() ? MAPPER.createObjectNode() : mapping, type);
            validateConstraints(path, mapping, type);
            return read;
        } catch (UnrecognizedPropertyException e) {
            var known = Arrays.stream(e.getReferringClass().getRecordComponents())
                    .map(RecordComponent::getName)
                    .collect(Collectors.joining(", "));
            var parent = parentPath(pathOfError(path, e));
            throw errorAtPath(
                    pathOfError(path, e),
                    "unknown field \"" + e.getPropertyName() + "\" in " + (parent.isEmpty() ? "the document" : parent)
                            + "; known: " + known);
        } catch (MismatchedInputException e) {
            var field = pathOfError(path, e);
            throw invalidFieldError(field, describeTypeMismatch(nodeAt(field), e.getTargetType()));
        } catch (JsonProcessingException e) {
            throw invalidFieldError(
                    e instanceof JsonMappingException at ? pathOfError(path, at) : path,
                    "does not fit: " + e.getOriginalMessage());
        }
    }

    /**
     * Validates the {@code Required}, {@code Min} and {@code Max} constraints against the raw JSON. The record cannot
     * do that itself, because it replaces an explicit 0 with its default.
     */
    private void validateConstraints(String path, JsonNode mapping, Class<?> type) throws UsageException {
        for (var component : type.getRecordComponents()) {
            var fieldPath = (path.isEmpty() ? "" : path + ".") + component.getName();
            var field = mapping.path(component.getName());
            var schema = component.getAccessor();
            if (schema.isAnnotationPresent(Required.class) && isEmpty(field)) {
                var description =
                        schema.getAnnotation(JsonPropertyDescription.class).value();
                throw invalidFieldError(fieldPath, "is missing; it is: " + description);
            }
            var min = schema.getAnnotation(Min.class);
            var max = schema.getAnnotation(Max.class);
            if (field.isInt() && min != null && (field.intValue() < min.value() || field.intValue() > max.value())) {
                throw invalidFieldError(
                        fieldPath,
                        "is %d; write a number from %.0f to %.0f"
                                .formatted(field.intValue(), min.value(), max.value()));
            }
            if (component.getType().isRecord() && field.isObject()) {
                validateConstraints(fieldPath, field, component.getType());
            }
            if (component.getGenericType() instanceof ParameterizedType list
                    && list.getActualTypeArguments()[0] instanceof Class<?> entry
                    && entry.isRecord()) {
                for (int i = 0; i < field.size(); i++) {
                    validateConstraints(fieldPath + "[" + i + "]", field.path(i), entry);
                }
            }
        }
    }

    private static boolean isEmpty(JsonNode field) {
        return field.isMissingNode()
                || (field.isTextual() ? field.textValue().isBlank() : field.isArray() && field.isEmpty());
    }

    /**
     * Returns an error for an invalid field. Its message is the field's path followed by the given text, such as
     * {@code spec.nodes is 2; write 1 or 3}.
     */
    UsageException invalidFieldError(String path, String problem) {
        return errorAtPath(path, (path.isEmpty() ? "the document" : path) + " " + problem);
    }

    /**
     * Returns an error located at the field's line or, if the field is missing, at the line of its nearest existing
     * parent.
     */
    private UsageException errorAtPath(String path, String problem) {
        var fieldPath = path;
        while (nodeAt(fieldPath) == null) {
            fieldPath = parentPath(fieldPath);
        }
        var node = nodeAt(fieldPath);
        return file.errorAtLine(node == null ? 1 : node.getStartMark().getLine() + 1, problem);
    }

    private static String parentPath(String path) {
        return path.substring(0, Math.max(0, Math.max(path.lastIndexOf('.'), path.lastIndexOf('['))));
    }

    private static String pathOfError(String start, JsonMappingException e) {
        var path = new StringBuilder(start);
        for (var step : e.getPath()) {
            if (step.getFieldName() == null) {
                path.append('[').append(step.getIndex()).append(']');
            } else {
                path.append(path.isEmpty() ? "" : ".").append(step.getFieldName());
            }
        }
        return path.toString();
    }

    private static String describeTypeMismatch(@Nullable Node value, @Nullable Class<?> expectedType) {
        if (value == null) {
            return "is missing";
        }
        if (expectedType == null || expectedType.isRecord() || Map.class.isAssignableFrom(expectedType)) {
            return "is not a mapping; write fields as \"name: value\"";
        }
        if (Collection.class.isAssignableFrom(expectedType)) {
            return "is not a list; write its entries as \"- ...\"";
        }
        if (!(value instanceof ScalarNode scalar)) {
            return "is a " + value.getNodeId() + "; write a single value";
        }
        var text = "\"" + scalar.getValue() + "\"";
        if (expectedType == Duration.class) {
            return "is " + text + ", which is not a duration; write for example 250ms, 10s, 2m or 1m30s";
        }
        if (expectedType == int.class || expectedType == Integer.class) {
            return "is " + text + "; write a whole number";
        }
        if (expectedType.isEnum() && scalar.getTag().equals(Tag.STR)) {
            return "is " + text + "; write one of "
                    + Arrays.stream(expectedType.getEnumConstants())
                            .map(String::valueOf)
                            .collect(Collectors.joining(", "));
        }
        return "is " + scalar.getValue() + " without quotes, which YAML "
                + (scalar.getTag().equals(Tag.BOOL) ? "reads as a boolean" : "does not read as text") + "; write "
                + text + " in quotes";
    }

    private static ObjectMapper createStrictMapper() {
        return JsonMapper.builder()
                // As in the API server, a field without a value counts as absent.
                .defaultPropertyInclusion(JsonInclude.Value.construct(Include.ALWAYS, Include.NON_NULL))
                .defaultSetterInfo(JsonSetter.Value.forContentNulls(Nulls.FAIL))
                .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
                .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
                .enable(DeserializationFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
                .withCoercionConfig(
                        LogicalType.Textual,
                        text -> text.setCoercion(CoercionInputShape.Integer, CoercionAction.Fail)
                                .setCoercion(CoercionInputShape.Boolean, CoercionAction.Fail))
                .build();
    }
}
