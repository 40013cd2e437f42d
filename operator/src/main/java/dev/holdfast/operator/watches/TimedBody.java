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
 * <p>Such a body can also be a watch: an informer whose first WebSocket fails uses plain HTTP from then on. HTTP has no
 * ping, so the API server is asked to end each such watch after a few seconds, which proves that the connection works.
 */
public final class TimedBody<T> implements BodySubscriber<T> {

    /**
     * How long a watch over plain HTTP lasts. It must exceed two seconds, because Fabric8 relists after a shorter one.
     */
    private static final Duration WATCH = Duration.ofSeconds(4);

    private final BodySubscriber<T> reader;
    private final IdleTimeout idle;
    private final Runnable onEnd;

    private TimedBody(BodySubscriber<T> reader, IdleTimeout idle, Runnable onEnd) {
        this.reader = reader;
        this.idle = idle;
        this.onEnd = onEnd;
    }

    /** Limits an informer's watch request to a few seconds. Returns any other request unchanged. */
    public static HttpRequest shorten(HttpRequest request) {
        if (!isOfInformer(request)) {
            return request;
        }
        return HttpRequest.newBuilder(request, (_, _) -> true)
                .uri(endingAfter(WATCH.toSeconds(), request.uri()))
                .timeout(WATCH.multipliedBy(2))
                .build();
    }

    /**
     * Returns the URI of a watch with its {@code timeoutSeconds} replaced, after which the API server ends the watch.
     */
    static URI endingAfter(long seconds, URI watch) {
        return URI.create(watch.toString().replaceFirst("timeoutSeconds=\\d+", "timeoutSeconds=" + seconds));
    }

    private static boolean isOfInformer(HttpRequest request) {
        return String.valueOf(request.uri().getRawQuery()).contains("allowWatchBookmarks=true");
    }

    public static <T> BodyHandler<T> handler(HttpRequest request, BodyHandler<T> reader, Watches watches) {
        return response -> {
            IdleTimeout idle = new IdleTimeout();
            String path = request.uri().getPath();
            if (response.statusCode() == HttpURLConnection.HTTP_FORBIDDEN
                    && request.method().equals("GET")) {
                watches.onForbidden(path);
            }
            if (response.statusCode() != HttpURLConnection.HTTP_OK || !isOfInformer(request)) {
                return new TimedBody<>(reader.apply(response), idle, () -> {});
            }
            Watches.Watch watch = watches.add(path, idle::isRunning, () -> {});
            return new TimedBody<>(reader.apply(response), idle, () -> watch.confirm(watches.now()));
        };
    }

    @Override
    public CompletionStage<T> getBody() {
        return reader.getBody();
    }

    @Override
    public void onSubscribe(Flow.Subscription source) {
        reader.onSubscribe(new Flow.Subscription() {
            @Override
            public void request(long parts) {
                source.request(parts);
            }

            @Override
            public void cancel() {
                idle.stop();
                source.cancel();
            }
        });
        idle.start(() -> {}, timeout -> {
            source.cancel();
            reader.onError(timeout);
        });
    }

    @Override
    public void onNext(List<ByteBuffer> parts) {
        idle.reset();
        if (idle.isRunning()) {
            reader.onNext(parts);
        }
    }

    @Override
    public void onError(Throwable failure) {
        if (idle.stop()) {
            reader.onError(failure);
        }
    }

    @Override
    public void onComplete() {
        if (idle.stop()) {
            onEnd.run();
            reader.onComplete();
        }
    }
}
