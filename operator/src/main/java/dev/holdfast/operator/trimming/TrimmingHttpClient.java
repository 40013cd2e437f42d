package dev.holdfast.operator.trimming;

import dev.holdfast.operator.watches.PingedWatch;
import dev.holdfast.operator.watches.TimedBody;
import dev.holdfast.operator.watches.Watches;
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

    private final HttpClient plain;
    private final Watches watches;

    private TrimmingHttpClient(HttpClient plain, Watches watches) {
        this.plain = plain;
        this.watches = watches;
    }

    private <T> BodyHandler<T> handler(HttpRequest request, BodyHandler<T> reader) {
        return TimedBody.handler(request, trimmed(request, reader), watches);
    }

    private static <T> BodyHandler<T> trimmed(HttpRequest request, BodyHandler<T> reader) {
        return response -> {
            boolean isJson =
                    response.headers().firstValue("Content-Type").orElse("").startsWith("application/json");
            Optional<Trimmer> trimmer = response.statusCode() / 100 == 2
                    ? Trimmer.of(request.method(), request.uri())
                    : Optional.of(Trimmer.ofRefusal());
            return isJson && trimmer.isPresent()
                    ? new TrimmedBody<>(trimmer.get(), reader.apply(response))
                    : reader.apply(response);
        };
    }

    @Override
    public <T> HttpResponse<T> send(HttpRequest request, BodyHandler<T> reader)
            throws IOException, InterruptedException {
        return plain.send(TimedBody.shorten(request), handler(request, reader));
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(HttpRequest request, BodyHandler<T> reader) {
        return plain.sendAsync(TimedBody.shorten(request), handler(request, reader));
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(
            HttpRequest request, BodyHandler<T> reader, PushPromiseHandler<T> pushes) {
        return plain.sendAsync(TimedBody.shorten(request), handler(request, reader), pushes);
    }

    @Override
    public WebSocket.Builder newWebSocketBuilder() {
        return new TrimmedWatch.Builder(
                plain.newWebSocketBuilder().connectTimeout(PingedWatch.HANDSHAKE_TIMEOUT), watches);
    }

    @Override
    public Optional<CookieHandler> cookieHandler() {
        return plain.cookieHandler();
    }

    @Override
    public Optional<Duration> connectTimeout() {
        return plain.connectTimeout();
    }

    @Override
    public Redirect followRedirects() {
        return plain.followRedirects();
    }

    @Override
    public Optional<ProxySelector> proxy() {
        return plain.proxy();
    }

    @Override
    public SSLContext sslContext() {
        return plain.sslContext();
    }

    @Override
    public SSLParameters sslParameters() {
        return plain.sslParameters();
    }

    @Override
    public Optional<Authenticator> authenticator() {
        return plain.authenticator();
    }

    @Override
    public Version version() {
        return plain.version();
    }

    @Override
    public Optional<Executor> executor() {
        return plain.executor();
    }

    record TrimmingBuilder(Builder plain, Watches watches) implements Builder {

        @Override
        public HttpClient build() {
            return new TrimmingHttpClient(plain.build(), watches);
        }

        @Override
        public Builder cookieHandler(CookieHandler value) {
            plain.cookieHandler(value);
            return this;
        }

        @Override
        public Builder connectTimeout(Duration value) {
            plain.connectTimeout(value);
            return this;
        }

        @Override
        public Builder sslContext(SSLContext value) {
            plain.sslContext(value);
            return this;
        }

        @Override
        public Builder sslParameters(SSLParameters value) {
            plain.sslParameters(value);
            return this;
        }

        @Override
        public Builder executor(Executor value) {
            plain.executor(value);
            return this;
        }

        @Override
        public Builder followRedirects(Redirect value) {
            plain.followRedirects(value);
            return this;
        }

        @Override
        public Builder version(Version value) {
            plain.version(value);
            return this;
        }

        @Override
        public Builder priority(int value) {
            plain.priority(value);
            return this;
        }

        @Override
        public Builder proxy(ProxySelector value) {
            plain.proxy(value);
            return this;
        }

        @Override
        public Builder authenticator(Authenticator value) {
            plain.authenticator(value);
            return this;
        }
    }
}
