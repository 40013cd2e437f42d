package dev.holdfast.operator.trimming;

import dev.holdfast.operator.watches.IdleTimeoutBodySubscriber;
import dev.holdfast.operator.watches.PingingWatchListener;
import dev.holdfast.operator.watches.WatchTracker;
import java.io.IOException;
import java.net.Authenticator;
import java.net.CookieHandler;
import java.net.ProxySelector;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.PushPromiseHandler;
import java.net.http.WebSocket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;

/**
 * Wraps the JDK's HTTP client to add response trimming and idle timeouts. Trimming must happen at this layer, because
 * the Kubernetes client above it buffers each body and each event as a whole.
 */
final class TrimmingHttpClient extends HttpClient {

    private final HttpClient delegate;
    private final WatchTracker watchTracker;

    private TrimmingHttpClient(HttpClient delegate, WatchTracker watchTracker) {
        this.delegate = delegate;
        this.watchTracker = watchTracker;
    }

    private <T> BodyHandler<T> wrapBodyHandler(HttpRequest request, BodyHandler<T> bodyHandler) {
        return IdleTimeoutBodySubscriber.handler(request, trimmingBodyHandler(request, bodyHandler), watchTracker);
    }

    private static <T> BodyHandler<T> trimmingBodyHandler(HttpRequest request, BodyHandler<T> bodyHandler) {
        return response -> {
            boolean isJson =
                    response.headers().firstValue("Content-Type").orElse("").startsWith("application/json");
            Optional<ResponseTrimmer> trimmer = response.statusCode() / 100 == 2
                    ? ResponseTrimmer.forRequest(request.method(), request.uri())
                    : Optional.of(ResponseTrimmer.forErrorResponse());
            return isJson && trimmer.isPresent()
                    ? new TrimmingBodySubscriber<>(trimmer.get(), bodyHandler.apply(response))
                    : bodyHandler.apply(response);
        };
    }

    @Override
    public <T> HttpResponse<T> send(HttpRequest request, BodyHandler<T> bodyHandler)
            throws IOException, InterruptedException {
        return delegate.send(
                IdleTimeoutBodySubscriber.limitWatchDuration(request), wrapBodyHandler(request, bodyHandler));
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(HttpRequest request, BodyHandler<T> bodyHandler) {
        return delegate.sendAsync(
                IdleTimeoutBodySubscriber.limitWatchDuration(request), wrapBodyHandler(request, bodyHandler));
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(
            HttpRequest request, BodyHandler<T> bodyHandler, PushPromiseHandler<T> pushes) {
        return delegate.sendAsync(
                IdleTimeoutBodySubscriber.limitWatchDuration(request), wrapBodyHandler(request, bodyHandler), pushes);
    }

    @Override
    public WebSocket.Builder newWebSocketBuilder() {
        return new TrimmingWatchListener.Builder(
                delegate.newWebSocketBuilder().connectTimeout(PingingWatchListener.HANDSHAKE_TIMEOUT), watchTracker);
    }

    @Override
    public Optional<CookieHandler> cookieHandler() {
        return delegate.cookieHandler();
    }

    @Override
    public Optional<Duration> connectTimeout() {
        return delegate.connectTimeout();
    }

    @Override
    public Redirect followRedirects() {
        return delegate.followRedirects();
    }

    @Override
    public Optional<ProxySelector> proxy() {
        return delegate.proxy();
    }

    @Override
    public SSLContext sslContext() {
        return delegate.sslContext();
    }

    @Override
    public SSLParameters sslParameters() {
        return delegate.sslParameters();
    }

    @Override
    public Optional<Authenticator> authenticator() {
        return delegate.authenticator();
    }

    @Override
    public Version version() {
        return delegate.version();
    }

    @Override
    public Optional<Executor> executor() {
        return delegate.executor();
    }

    record TrimmingBuilder(Builder delegate, WatchTracker watchTracker) implements Builder {

        @Override
        public HttpClient build() {
            return new TrimmingHttpClient(delegate.build(), watchTracker);
        }

        @Override
        public Builder cookieHandler(CookieHandler value) {
            delegate.cookieHandler(value);
            return this;
        }

        @Override
        public Builder connectTimeout(Duration value) {
            delegate.connectTimeout(value);
            return this;
        }

        @Override
        public Builder sslContext(SSLContext value) {
            delegate.sslContext(value);
            return this;
        }

        @Override
        public Builder sslParameters(SSLParameters value) {
            delegate.sslParameters(value);
            return this;
        }

        @Override
        public Builder executor(Executor value) {
            delegate.executor(value);
            return this;
        }

        @Override
        public Builder followRedirects(Redirect value) {
            delegate.followRedirects(value);
            return this;
        }

        @Override
        public Builder version(Version value) {
            delegate.version(value);
            return this;
        }

        @Override
        public Builder priority(int value) {
            delegate.priority(value);
            return this;
        }

        @Override
        public Builder proxy(ProxySelector value) {
            delegate.proxy(value);
            return this;
        }

        @Override
        public Builder authenticator(Authenticator value) {
            delegate.authenticator(value);
            return this;
        }
    }
}
