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
 * Builds Kubernetes clients that trim responses: they keep only the fields that the operator reads, and only up to a
 * size limit. This limits memory, because users write these objects and the operator caches them. The package
 * {@code dev.holdfast.operator.trimming} defines what is kept.
 *
 * <p>Never write a trimmed object back as a whole. Patch the field that changes, or use {@link SecretView#withFullMetadata}.
 */
final class OperatorClient {

    private OperatorClient() {}

    static KubernetesClientBuilder builder() {
        JsonMapper json = JsonMapper.builder()
                // Skip nulls, which the API server writes for some empty lists, so that the model keeps its default
                // empty lists.
                .defaultSetterInfo(JsonSetter.Value.forValueNulls(Nulls.SKIP))
                // A newer version may have written fields and values that this one does not know.
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .addModule(UnknownValues.jacksonModule())
                .addHandler(new UnknownValues.UnknownAsAbsentHandler())
                .build();
        return new TrimmingClientBuilder().withKubernetesSerialization(new KubernetesSerialization(json, true));
    }

    /** A client builder that enables response trimming in whatever configuration it is given. */
    private static final class TrimmingClientBuilder extends KubernetesClientBuilder {

        private boolean wasWithConfigCalled;

        @Override
        public KubernetesClientBuilder withConfig(Config config) {
            wasWithConfigCalled = true;
            // Use HTTP/1.1. With HTTP/2, the JDK's client fails each request beyond the 100 concurrent streams of one
            // connection.
            return super.withConfig(TrimmingFactory.withTrimmingEnabled(new ConfigBuilder(config)
                    .withHttp2Disable(true)
                    // Randomize the initial reconnect delay, because Fabric8 adds no jitter. Fabric8 doubles the delay
                    // up to five times, so a watch waits at most 5 to 8 s.
                    .withWatchReconnectInterval(ThreadLocalRandom.current().nextInt(150, 250))
                    .build()));
        }

        @Override
        public KubernetesClient build() {
            if (!wasWithConfigCalled) {
                withConfig(new ConfigBuilder().build());
            }
            return super.build();
        }
    }
}
