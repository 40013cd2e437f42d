package dev.holdfast.operator.http;

import io.vertx.core.Context;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * One HTTP request and its response. Until {@link #takeBody} is called, the server may reject the request to free
 * memory for others. Use it on the event loop only.
 */
public final class Exchange {

    private static final byte[] EMPTY_BODY = {};

    private final HttpServerRequest request;
    private final InetAddress peer;
    private final Runnable onBufferGrowth;
    private byte[] body = EMPTY_BODY;
    private int bodyLength;
    private boolean bodyTaken;
    private boolean finished;

    Exchange(HttpServerRequest request, InetAddress peer, Runnable onBufferGrowth) {
        this.request = request;
        this.peer = peer;
        this.onBufferGrowth = onBufferGrowth;
    }

    public HttpServerRequest request() {
        return request;
    }

    /** Returns the client's IP address. */
    public InetAddress peer() {
        return peer;
    }

    /**
     * Buffers the request body, or responds with status 413 if it is too large.
     *
     * @param maxBytes the maximum size of the body, in bytes
     * @param onComplete runs when the body is complete, unless this exchange has finished by then
     */
    public void readBody(int maxBytes, Runnable onComplete) {
        assert Context.isOnEventLoopThread();
        // The HTTP decoder has already rejected a Content-Length that is not a number.
        String header = request.getHeader("Content-Length");
        long announced = header == null ? maxBytes : Long.parseLong(header.strip());
        String tooLarge = "a body has at most " + maxBytes + " bytes";
        if (announced > maxBytes) {
            reject(413, tooLarge);
            return;
        }
        request.handler(part -> {
            if (bodyLength + part.length() > maxBytes) {
                reject(413, tooLarge);
            } else if (!finished) {
                append(part, (int) announced);
            }
        });
        request.endHandler(_ -> {
            if (!finished) {
                onComplete.run();
            }
        });
    }

    /**
     * Appends a chunk to the body. The buffer grows only as bytes arrive, so that a client cannot reserve memory by
     * announcing a large Content-Length.
     */
    private void append(Buffer part, int expectedBodyBytes) {
        int needed = bodyLength + part.length();
        boolean grows = needed > body.length;
        if (grows) {
            body = Arrays.copyOf(body, Math.max(needed, Math.min(2 * body.length, expectedBodyBytes)));
        }
        part.getBytes(body, bodyLength);
        bodyLength = needed;
        if (grows) {
            onBufferGrowth.run();
        }
    }

    /** Returns a read-only view of the body. The caller must not retain it. */
    public ByteBuffer peekBody() {
        return ByteBuffer.wrap(body, 0, bodyLength).asReadOnlyBuffer();
    }

    /**
     * Transfers the body to the caller. From then on the server neither counts it against its memory limit nor rejects
     * this request, so respond soon.
     */
    public byte[] takeBody() {
        assert Context.isOnEventLoopThread();
        byte[] taken = bodyLength == body.length ? body : Arrays.copyOf(body, bodyLength);
        bodyTaken = true;
        releaseBody();
        return taken;
    }

    /** Whether the response has been sent, or the client has disconnected. */
    public boolean isFinished() {
        return finished;
    }

    /** Sends the response. Does nothing if this exchange has already finished. */
    public void respond(int status, String contentType, String text) {
        assert Context.isOnEventLoopThread();
        if (!finished) {
            finish();
            request.response()
                    .setStatusCode(status)
                    .putHeader("Content-Type", contentType)
                    .end(text);
        }
    }

    /** Sends an error response with one line of plain text. */
    public void reject(int status, String message) {
        respond(status, "text/plain; charset=utf-8", message + '\n');
    }

    boolean isBeingProcessed() {
        return bodyTaken;
    }

    int bufferedBytes() {
        return body.length;
    }

    void finish() {
        finished = true;
        releaseBody();
    }

    private void releaseBody() {
        body = EMPTY_BODY;
        bodyLength = 0;
    }
}
