package dev.holdfast.operator;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.trimming.TrimmingFactory;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Builds clients that keep only those parts of objects that the operator reads, and only up to a size. Users write
 * these objects, and the operator caches them. The package {@code trimming} says what is kept.
 *
 * <p>So never write such an object back as a whole. Patch the field that changes, or use {@link SecretView#forUpdate}.
 */
final class OperatorClient {

    private OperatorClient() {}

    static KubernetesClientBuilder builder() {
        JsonMapper json = JsonMapper.builder()
                // The API server writes some empty lists as null. The model has empty lists by default, so null is
                // skipped.
                .defaultSetterInfo(JsonSetter.Value.forValueNulls(Nulls.SKIP))
                // A newer version may have written fields and values that this one does not know.
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .addModule(UnknownValues.module())
                .addHandler(new UnknownValues.AsAbsent())
                .build();
        return new Trimming().withKubernetesSerialization(new KubernetesSerialization(json, true));
    }

    /** Its clients trim, with any configuration. */
    private static final class Trimming extends KubernetesClientBuilder {

        private boolean isConfigured;

        @Override
        public KubernetesClientBuilder withConfig(Config config) {
            isConfigured = true;
            // With HTTP/2, the JDK's client fails each request beyond the hundred that one connection may carry.
            return super.withConfig(TrimmingFactory.trimming(new ConfigBuilder(config)
                    .withHttp2Disable(true)
                    // Fabric8 doubles this pause five times, without jitter. So a watch waits for 5 to 8 s at most.
                    .withWatchReconnectInterval(ThreadLocalRandom.current().nextInt(150, 250))
                    .build()));
        }

        @Override
        public KubernetesClient build() {
            if (!isConfigured) {
                withConfig(new ConfigBuilder().build());
            }
            return super.build();
        }
    }
}
