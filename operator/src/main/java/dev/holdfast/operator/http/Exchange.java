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

    private static final byte[] NOTHING = {};

    private final HttpServerRequest request;
    private final InetAddress peer;
    private final Runnable onGrowth;
    private byte[] body = NOTHING;
    private int length;
    private boolean workedOn;
    private boolean over;

    Exchange(HttpServerRequest request, InetAddress peer, Runnable onGrowth) {
        this.request = request;
        this.peer = peer;
        this.onGrowth = onGrowth;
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
     * @param most the maximum size of the body, in bytes
     * @param next runs when the body is complete, unless this exchange has finished by then
     */
    public void readBody(int most, Runnable next) {
        assert Context.isOnEventLoopThread();
        // The HTTP decoder has already rejected a Content-Length that is not a number.
        String header = request.getHeader("Content-Length");
        long announced = header == null ? most : Long.parseLong(header.strip());
        String tooLarge = "a body has at most " + most + " bytes";
        if (announced > most) {
            refuse(413, tooLarge);
            return;
        }
        request.handler(part -> {
            if (length + part.length() > most) {
                refuse(413, tooLarge);
            } else if (!over) {
                append(part, (int) announced);
            }
        });
        request.endHandler(_ -> {
            if (!over) {
                next.run();
            }
        });
    }

    /**
     * Appends a chunk to the body. The buffer grows only as bytes arrive, so that a client cannot reserve memory by
     * announcing a large Content-Length.
     */
    private void append(Buffer part, int expected) {
        int needed = length + part.length();
        boolean grows = needed > body.length;
        if (grows) {
            body = Arrays.copyOf(body, Math.max(needed, Math.min(2 * body.length, expected)));
        }
        part.getBytes(body, length);
        length = needed;
        if (grows) {
            onGrowth.run();
        }
    }

    /** Returns a read-only view of the body. The caller must not retain it. */
    public ByteBuffer peekBody() {
        return ByteBuffer.wrap(body, 0, length).asReadOnlyBuffer();
    }

    /**
     * Transfers the body to the caller. From then on the server neither counts it against its memory limit nor rejects
     * this request, so respond soon.
     */
    public byte[] takeBody() {
        assert Context.isOnEventLoopThread();
        byte[] taken = length == body.length ? body : Arrays.copyOf(body, length);
        workedOn = true;
        forgetBody();
        return taken;
    }

    /** Whether the response has been sent, or the client has disconnected. */
    public boolean isOver() {
        return over;
    }

    /** Sends the response. Does nothing if this exchange has already finished. */
    public void answer(int status, String contentType, String text) {
        assert Context.isOnEventLoopThread();
        if (!over) {
            end();
            request.response()
                    .setStatusCode(status)
                    .putHeader("Content-Type", contentType)
                    .end(text);
        }
    }

    /** Sends an error response with one line of plain text. */
    public void refuse(int status, String message) {
        answer(status, "text/plain; charset=utf-8", message + '\n');
    }

    boolean isWorkedOn() {
        return workedOn;
    }

    int bytes() {
        return body.length;
    }

    void end() {
        over = true;
        forgetBody();
    }

    private void forgetBody() {
        body = NOTHING;
        length = 0;
    }
}
