package dev.holdfast.kit;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;

/** Sends single requests with HTTP/1.1. Each request has its own connection, so a server may restart between two. */
public final class HttpCalls {
    private HttpCalls() {}

    /** A client for callers that keep their connections. It does not ask the server to upgrade to HTTP/2. */
    public static HttpClient newClient() {
        return HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    }

    public static HttpResponse<String> get(String url) {
        return send(HttpRequest.newBuilder(URI.create(url)));
    }

    public static HttpResponse<String> send(String method, String url, String body) {
        return send(HttpRequest.newBuilder(URI.create(url)).method(method, BodyPublishers.ofString(body)));
    }

    @SuppressWarnings("try")
    public static HttpResponse<String> send(HttpRequest.Builder request) {
        HttpClient client = newClient();
        // A client can be closed since Java 21.
        try (AutoCloseable closing = client instanceof AutoCloseable closeable ? closeable : null) {
            return client.send(request.build(), BodyHandlers.ofString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(request.build() + " was interrupted", e);
        } catch (Exception e) {
            throw new IllegalStateException(request.build() + " has failed", e);
        }
    }
}
