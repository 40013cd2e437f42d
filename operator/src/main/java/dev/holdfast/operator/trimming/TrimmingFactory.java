package dev.holdfast.operator.trimming;

import dev.holdfast.operator.watches.WatchTracker;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.http.HttpClient;
import io.fabric8.kubernetes.client.jdkhttp.JdkHttpClientFactory;

/**
 * Creates the HTTP clients of this process. Fabric8 finds it through the ServiceLoader. A client trims responses if its
 * configuration has a marker header, so a client that is built from another one's configuration trims too.
 */
public final class TrimmingFactory implements HttpClient.Factory {

    /** The header that marks a client configuration for trimming. The API server ignores it. */
    private static final String TRIMMING_MARKER_HEADER = "Holdfast-Trims";

    /** Returns a copy of the configuration that enables response trimming. */
    public static Config withTrimmingEnabled(Config config) {
        return new ConfigBuilder(config)
                .addToCustomHeaders(TRIMMING_MARKER_HEADER, "true")
                .build();
    }

    /** Returns a factory whose clients always trim, and report the state of their watches to the given tracker. */
    public static HttpClient.Factory reportingTo(WatchTracker watchTracker) {
        return new AlwaysTrimmingFactory(watchTracker);
    }

    @Override
    public HttpClient.Builder newBuilder(Config config) {
        boolean trims =
                config.getCustomHeaders() != null && config.getCustomHeaders().containsKey(TRIMMING_MARKER_HEADER);
        HttpClient.Factory factory =
                trims ? reportingTo(new WatchTracker(System::nanoTime)) : new JdkHttpClientFactory();
        return factory.newBuilder(config);
    }

    @Override
    public HttpClient.Builder newBuilder() {
        HttpClient.Factory plain = new JdkHttpClientFactory();
        return plain.newBuilder();
    }

    @Override
    public int priority() {
        return 1;
    }

    private static final class AlwaysTrimmingFactory extends JdkHttpClientFactory {

        private final WatchTracker watchTracker;

        AlwaysTrimmingFactory(WatchTracker watchTracker) {
            this.watchTracker = watchTracker;
        }

        @Override
        protected java.net.http.HttpClient.Builder createNewHttpClientBuilder() {
            return new TrimmingHttpClient.TrimmingBuilder(super.createNewHttpClientBuilder(), watchTracker);
        }
    }
}
