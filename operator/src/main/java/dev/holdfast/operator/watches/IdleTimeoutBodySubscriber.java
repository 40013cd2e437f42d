package dev.holdfast.operator.watches;

import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/**
 * A body subscriber that fails a response whose body stalls. The JDK's request timeout only covers the headers.
 *
 * <p>The response may also be a Kubernetes watch, because an informer whose first WebSocket fails uses plain HTTP from
 * then on. HTTP has no ping, so a watch without events would look stalled. The API server is therefore asked to end
 * each such watch after a few seconds, and that regular end proves that the connection works.
 */
public final class IdleTimeoutBodySubscriber<T> implements BodySubscriber<T> {

    /**
     * How long a watch over plain HTTP lasts. It must exceed two seconds, because Fabric8 relists after a shorter one.
     */
    private static final Duration HTTP_WATCH_DURATION = Duration.ofSeconds(4);

    private final BodySubscriber<T> delegate;
    private final IdleTimeout idleTimeout;
    private final Runnable onCompleted;

    private IdleTimeoutBodySubscriber(BodySubscriber<T> delegate, IdleTimeout idleTimeout, Runnable onCompleted) {
        this.delegate = delegate;
        this.idleTimeout = idleTimeout;
        this.onCompleted = onCompleted;
    }

    /** Limits an informer's watch request to a few seconds. Returns any other request unchanged. */
    public static HttpRequest limitWatchDuration(HttpRequest request) {
        if (!isInformerWatch(request)) {
            return request;
        }
        return HttpRequest.newBuilder(request, (_, _) -> true)
                .uri(withTimeoutSeconds(HTTP_WATCH_DURATION.toSeconds(), request.uri()))
                .timeout(HTTP_WATCH_DURATION.multipliedBy(2))
                .build();
    }

    /**
     * Returns the URI of a watch with its {@code timeoutSeconds} replaced, after which the API server ends the watch.
     */
    static URI withTimeoutSeconds(long seconds, URI watch) {
        return URI.create(watch.toString().replaceFirst("timeoutSeconds=\\d+", "timeoutSeconds=" + seconds));
    }

    private static boolean isInformerWatch(HttpRequest request) {
        return String.valueOf(request.uri().getRawQuery()).contains("allowWatchBookmarks=true");
    }

    public static <T> BodyHandler<T> handler(HttpRequest request, BodyHandler<T> delegate, WatchTracker watchTracker) {
        return response -> {
            IdleTimeout idleTimeout = new IdleTimeout();
            String path = request.uri().getPath();
            if (response.statusCode() == HttpURLConnection.HTTP_FORBIDDEN
                    && request.method().equals("GET")) {
                watchTracker.onForbidden(path);
            }
            if (response.statusCode() != HttpURLConnection.HTTP_OK || !isInformerWatch(request)) {
                return new IdleTimeoutBodySubscriber<>(delegate.apply(response), idleTimeout, () -> {});
            }
            WatchTracker.TrackedWatch watch = watchTracker.register(path, idleTimeout::isRunning, () -> {});
            return new IdleTimeoutBodySubscriber<>(
                    delegate.apply(response), idleTimeout, () -> watch.confirmDeliveredUpTo(watchTracker.nowNanos()));
        };
    }

    @Override
    public CompletionStage<T> getBody() {
        return delegate.getBody();
    }

    @Override
    public void onSubscribe(Flow.Subscription source) {
        delegate.onSubscribe(new Flow.Subscription() {
            @Override
            public void request(long parts) {
                source.request(parts);
            }

            @Override
            public void cancel() {
                idleTimeout.stop();
                source.cancel();
            }
        });
        idleTimeout.start(() -> {}, timeout -> {
            source.cancel();
            delegate.onError(timeout);
        });
    }

    @Override
    public void onNext(List<ByteBuffer> parts) {
        idleTimeout.reset();
        if (idleTimeout.isRunning()) {
            delegate.onNext(parts);
        }
    }

    @Override
    public void onError(Throwable failure) {
        if (idleTimeout.stop()) {
            delegate.onError(failure);
        }
    }

    @Override
    public void onComplete() {
        if (idleTimeout.stop()) {
            onCompleted.run();
            delegate.onComplete();
        }
    }
}
