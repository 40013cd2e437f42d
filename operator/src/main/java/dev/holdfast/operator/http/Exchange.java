package dev.holdfast.operator.http;

import io.vertx.core.Context;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * One request, and its answer. Until {@link #takeBody}, its port may refuse it to make room for others. Use it on the
 * event loop only.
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

    /** The caller's address. */
    public InetAddress peer() {
        return peer;
    }

    /**
     * Reads the body, or refuses it with status 413.
     *
     * @param most in bytes
     * @param next runs when the body is complete, unless this exchange is over by then
     */
    public void readBody(int most, Runnable next) {
        assert Context.isOnEventLoopThread();
        // The decoder has refused each length that is no number.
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

    /** Grows with the bytes that arrive, so that a caller holds nothing by announcing them. */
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

    /** A view of the body, which must not be kept. */
    public ByteBuffer peekBody() {
        return ByteBuffer.wrap(body, 0, length).asReadOnlyBuffer();
    }

    /** Hands over the body. From now on the port neither counts it nor refuses this request, so answer it soon. */
    public byte[] takeBody() {
        assert Context.isOnEventLoopThread();
        byte[] taken = length == body.length ? body : Arrays.copyOf(body, length);
        workedOn = true;
        forgetBody();
        return taken;
    }

    /** Whether it has been answered, or its caller has hung up. */
    public boolean isOver() {
        return over;
    }

    /** Does nothing if this exchange is over. */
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

    /** Answers with a line of plain text. */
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
