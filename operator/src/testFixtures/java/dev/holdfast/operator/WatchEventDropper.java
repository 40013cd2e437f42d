package dev.holdfast.operator;

import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import java.net.URI;

/**
 * An HTTP interceptor that keeps the watches of one resource kind open but without events, like an API server that lags
 * behind etcd.
 */
record WatchEventDropper(String plural) implements Interceptor {

    @Override
    public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
        String uri = request.uri().toString();
        if (uri.contains('/' + plural + '?') && uri.contains("watch=true")) {
            builder.uri(URI.create(uri + "&fieldSelector=metadata.name%3Dnone"));
        }
    }
}
