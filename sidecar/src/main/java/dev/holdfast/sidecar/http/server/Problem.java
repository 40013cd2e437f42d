package dev.holdfast.sidecar.http.server;

import dev.holdfast.logging.VisibleText;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.json.JsonObject;

/**
 * An HTTP error response in the problem details format of RFC 9457.
 *
 * @param extensions additional machine-readable fields (extension members)
 */
public record Problem(int status, String title, String detail, JsonObject extensions) {

    public Problem(int status, String title, String detail) {
        this(status, title, detail, new JsonObject());
    }

    public static Problem notFound(String detail) {
        return new Problem(404, "Not Found", detail);
    }

    public static Problem unavailable(String detail) {
        return new Problem(503, "Service Unavailable", detail);
    }

    /** Returns a copy with an error code from {@code openapi.yaml}, by which clients recognize the problem. */
    public Problem withCode(String code) {
        return new Problem(status, title, detail, extensions.copy().put("code", code));
    }

    void send(HttpServerResponse response) {
        response.setStatusCode(status)
                .putHeader(HttpHeaders.CONTENT_TYPE, "application/problem+json")
                .end(new JsonObject()
                        .put("type", "about:blank")
                        .put("title", title)
                        .put("status", status)
                        .put("detail", VisibleText.escape(detail)) // It may repeat the request, and clients log it.
                        .mergeIn(extensions)
                        .toBuffer());
    }
}
