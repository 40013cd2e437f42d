package dev.holdfast.operator.api;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.Module;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.util.ClassUtil;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Tolerates values that only a newer version of Holdfast knows, such as a new {@code mode}, by deserializing them as
 * absent. A list response is deserialized as a whole, so one lock with such a value would otherwise keep the operator
 * from seeing changes to any lock.
 *
 * <p>The operator must not modify a resource whose spec has such a value. The deserializer flags that resource with
 * {@link #UNKNOWN_VALUE_ANNOTATION}, which exists only in memory.
 */
public final class UnknownValues {

    public static final String UNKNOWN_VALUE_ANNOTATION = "holdfast.dev/unknown-value";
    private static final Set<Class<?>> CUSTOM_RESOURCE_CLASSES = Set.of(DistributedLock.class, RedisNodeSet.class);
    private static final String SPEC_PATH_SEGMENT = "/spec/";
    private static final int MAX_SHOWN_VALUE_CHARS = 100;

    private UnknownValues() {}

    /**
     * Returns a message that names the unknown value in a resource's spec, and says what to do. Empty if there is none.
     */
    public static Optional<String> describeUnknownValue(HasMetadata resource) {
        return Optional.ofNullable(resource.getMetadata().getAnnotations())
                .map(annotations -> annotations.get(UNKNOWN_VALUE_ANNOTATION))
                .map(value -> "this version of the operator does not know " + value
                        + "; upgrade the operator, or change the value");
    }

    public static Module jacksonModule() {
        return new SimpleModule("unknown-values").setDeserializerModifier(new BeanDeserializerModifier() {
            @Override
            public JsonDeserializer<?> modifyDeserializer(
                    DeserializationConfig config, BeanDescription description, JsonDeserializer<?> deserializer) {
                return CUSTOM_RESOURCE_CLASSES.contains(description.getBeanClass())
                        ? new AnnotatingDeserializer(deserializer)
                        : deserializer;
            }
        });
    }

    /** Deserializes a resource, and annotates it with the first unknown value in its spec, if there is one. */
    private static final class AnnotatingDeserializer extends DelegatingDeserializer {

        private static final long serialVersionUID = 1;

        AnnotatingDeserializer(JsonDeserializer<?> delegate) {
            super(delegate);
        }

        @Override
        protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> delegate) {
            return new AnnotatingDeserializer(delegate);
        }

        @Override
        public Object deserialize(JsonParser json, DeserializationContext context) throws IOException {
            AtomicReference<String> unknown = new AtomicReference<>("");
            context.setAttribute(AnnotatingDeserializer.class, unknown);
            HasMetadata resource = (HasMetadata) super.deserialize(json, context);
            context.setAttribute(AnnotatingDeserializer.class, null);
            if (!unknown.get().isEmpty()) {
                ObjectMeta metadata = Objects.requireNonNullElseGet(resource.getMetadata(), ObjectMeta::new);
                Map<String, String> annotations =
                        new HashMap<>(Objects.requireNonNullElse(metadata.getAnnotations(), Map.of()));
                annotations.put(UNKNOWN_VALUE_ANNOTATION, unknown.get());
                metadata.setAnnotations(annotations);
                resource.setMetadata(metadata);
            }
            return resource;
        }
    }

    /** A Jackson problem handler that deserializes a value as absent if the target type does not know it. */
    public static final class UnknownAsAbsentHandler extends DeserializationProblemHandler {

        @Override
        public @Nullable Object handleWeirdStringValue(
                DeserializationContext context, Class<?> type, String value, String problem) {
            return recordUnknownValue(context, '"' + value + '"') ? null : NOT_HANDLED;
        }

        @Override
        public @Nullable Object handleUnexpectedToken(
                DeserializationContext context, JavaType type, JsonToken token, JsonParser json, String problem)
                throws IOException {
            if (!recordUnknownValue(context, json.getText())) {
                return NOT_HANDLED;
            }
            json.skipChildren();
            return type.isPrimitive() ? ClassUtil.defaultValue(type.getRawClass()) : null;
        }

        /**
         * Records an unknown value for the lock or node set that is being deserialized. For any other kind it returns
         * false, so that Jackson throws its usual error. A value in the status is tolerated but not recorded, because
         * the operator overwrites the status.
         */
        @SuppressWarnings("unchecked")
        private static boolean recordUnknownValue(DeserializationContext context, String value) {
            AtomicReference<String> unknown =
                    (AtomicReference<String>) context.getAttribute(AnnotatingDeserializer.class);
            if (unknown == null) {
                return false;
            }
            String path =
                    context.getParser().getParsingContext().pathAsPointer().toString();
            int spec = path.lastIndexOf(SPEC_PATH_SEGMENT);
            if (spec >= 0) {
                String shown = value.length() > MAX_SHOWN_VALUE_CHARS
                        ? value.substring(0, MAX_SHOWN_VALUE_CHARS) + "..."
                        : value;
                unknown.compareAndSet("", path.substring(spec + 1).replace('/', '.') + ' ' + shown);
            }
            return true;
        }
    }
}
