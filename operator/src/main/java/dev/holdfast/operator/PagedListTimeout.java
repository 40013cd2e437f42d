package dev.holdfast.operator;

import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import io.fabric8.kubernetes.client.http.WebSocket;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Gives each page of a list a long timeout. A small page does not limit the API server's work: it may read all pods,
 * Secrets or Events of the cluster from etcd until it has enough that match the selector.
 *
 * <p>Fabric8 has one timeout for all requests, which an interceptor can shorten but not extend. So the client gets the
 * long timeout, and this interceptor restores the short one for all other requests.
 */
record PagedListTimeout(int shortTimeoutMillis) implements Interceptor {

    /** The API server's own default limit for a request. */
    private static final Duration PAGE_TIMEOUT = Duration.ofSeconds(60);

    /** Matches the query of a paged list. A list of one object only tests a permission, so it does not count. */
    private static final Pattern PAGED_LIST_PATTERN = Pattern.compile("(^|&)limit=(?!1(&|$))");

    /** Configures a client whose other requests keep the timeout of this configuration. */
    static KubernetesClientBuilder configure(KubernetesClientBuilder client, Config config) {
        Interceptor interceptor = new PagedListTimeout(config.getRequestTimeout());
        return client.withConfig(new ConfigBuilder(config)
                        .withRequestTimeout(Math.toIntExact(PAGE_TIMEOUT.toMillis()))
                        .build())
                .withHttpClientBuilderConsumer(http -> http.addOrReplaceInterceptor("list-timeout", interceptor));
    }

    @Override
    public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
        if (builder instanceof WebSocket.Builder watch) {
            watch.connectTimeout(shortTimeoutMillis, TimeUnit.MILLISECONDS);
        } else if (builder instanceof HttpRequest.Builder call
                && !PAGED_LIST_PATTERN
                        .matcher(String.valueOf(request.uri().getRawQuery()))
                        .find()) {
            call.timeout(shortTimeoutMillis, TimeUnit.MILLISECONDS);
        }
    }
}
