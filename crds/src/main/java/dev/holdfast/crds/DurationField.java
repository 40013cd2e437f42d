package dev.holdfast.crds;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.deser.std.StdDeserializer;
import com.fasterxml.jackson.databind.ser.std.StdSerializer;
import dev.holdfast.contract.DurationText;
import java.io.IOException;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.time.Duration;
import java.util.Optional;

/** Marks a {@code Duration} field that is serialized as text such as {@code 1m30s}; see {@link DurationText}. */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.FIELD, ElementType.METHOD, ElementType.PARAMETER})
@JacksonAnnotationsInside
@JsonSerialize(using = DurationField.Serializer.class)
@JsonDeserialize(using = DurationField.Deserializer.class)
@interface DurationField {

    /** The validation message with which the API server rejects a value that is not a duration. */
    String VALIDATION_MESSAGE =
            "not a duration; write numbers with the units h, m, s or ms and no spaces, such as 10s, 1.5s or 1m30s";

    final class Serializer extends StdSerializer<Duration> {
        private static final long serialVersionUID = 1;

        Serializer() {
            super(Duration.class);
        }

        @Override
        public void serialize(Duration value, JsonGenerator json, SerializerProvider provider) throws IOException {
            json.writeString(DurationText.format(value));
        }
    }

    final class Deserializer extends StdDeserializer<Duration> {
        private static final long serialVersionUID = 1;

        Deserializer() {
            super(Duration.class);
        }

        @Override
        public Duration deserialize(JsonParser json, DeserializationContext context) throws IOException {
            String text = json.getText();
            Optional<Duration> duration = DurationText.ofResource(text);
            // For an invalid duration, handleWeirdStringValue throws by default. The operator configures its
            // ObjectMapper to treat the value as absent instead.
            return duration.isPresent()
                    ? duration.get()
                    : (Duration) context.handleWeirdStringValue(
                            Duration.class, text, "write a duration such as 250ms, 10s or 1m30s");
        }
    }
}
