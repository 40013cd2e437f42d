package dev.holdfast.operator.trimming;

import dev.holdfast.operator.watches.Watches;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.http.HttpClient;
import io.fabric8.kubernetes.client.jdkhttp.JdkHttpClientFactory;

/**
 * Makes the HTTP clients of this process; the Kubernetes client finds it as a service. A client trims if its
 * configuration says so. So a client that is built from the configuration of another one trims too.
 */
public final class TrimmingFactory implements HttpClient.Factory {

    /** The API server ignores this header. */
    private static final String HEADER = "Holdfast-Trims";

    /** The same configuration, for a client that trims. */
    public static Config trimming(Config config) {
        return new ConfigBuilder(config).addToCustomHeaders(HEADER, "true").build();
    }

    /** Makes clients that trim, whatever their configuration says. */
    public static HttpClient.Factory reportingTo(Watches watches) {
        return new Trimming(watches);
    }

    @Override
    public HttpClient.Builder newBuilder(Config config) {
        boolean trims =
                config.getCustomHeaders() != null && config.getCustomHeaders().containsKey(HEADER);
        HttpClient.Factory factory = trims ? reportingTo(new Watches(System::nanoTime)) : new JdkHttpClientFactory();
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

    private static final class Trimming extends JdkHttpClientFactory {

        private final Watches watches;

        Trimming(Watches watches) {
            this.watches = watches;
        }

        @Override
        protected java.net.http.HttpClient.Builder createNewHttpClientBuilder() {
            return new TrimmingHttpClient.TrimmingBuilder(super.createNewHttpClientBuilder(), watches);
        }
    }
}
