package dev.holdfast.sidecar.http;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.vertx.core.Context;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the connections of one server, the memory that they keep, and the calls that wait or stream. Use it on the
 * server's event loop only.
 *
 * <p>It closes idle connections and unfinished requests after a while. If room is short, the oldest of them gives way,
 * so no caller can lock others out. It never closes a connection whose call runs, waits or streams. If all connections
 * have such a call, it closes a new connection at once.
 */
final class Connections implements Handler<HttpConnection> {

    private static final Logger log = LoggerFactory.getLogger("http");

    /** Deadlines count rounds instead of time, so that a pause of this process does not count against its callers. */
    private static final int LOOKS = 12;

    private final Vertx vertx;
    private final Limits limits;
    private final AtomicInteger waiting = new AtomicInteger();

    /** In the order of their last use. */
    private final Map<HttpConnection, Connection> open = new LinkedHashMap<>(16, 0.75f, true);

    /** The bytes of each connection with an unfinished request or with unread answers, the oldest first. */
    private final SequencedMap<Connection, Long> keeping = new LinkedHashMap<>();

    private long keptBytes;
    private boolean hasWarned;
    private boolean wasShort;
    private boolean looksForIdle;
    private boolean looksForUnfinished;

    Connections(Vertx vertx, Limits limits) {
        this.vertx = vertx;
        this.limits = limits;
    }

    @Override
    public void handle(HttpConnection http) {
        assert Context.isOnEventLoopThread();
        Connection connection = Connection.of(http, this::onChange);
        open.put(http, connection);
        http.closeHandler(_ -> forget(connection));
        if (open.size() > limits.connections()) {
            warn("too many connections; closing those that are idle longest", limits.connections());
            // At least the new connection is idle. Connections that their callers have ended go first.
            open.values().stream()
                    .filter(it -> !it.isBusy())
                    .min(Comparator.comparing(it -> !it.isEnded()))
                    .ifPresent(it -> close(it, shortOf(limits.connections() + " connections are open")));
        }
        if (!looksForIdle) {
            looksForIdle = true;
            vertx.setPeriodic(limits.idle().dividedBy(LOOKS).toMillis(), _ -> closeIdle());
            Channel channel = connection.channel();
            channel.parent().pipeline().addFirst(new Pace(channel.eventLoop()));
        }
    }

    /**
     * Marks the call's connection as not idle until the call is over.
     *
     * @return null if the connection has just been closed
     */
    @Nullable
    Connection begin(Call call) {
        Connection connection = open.get(call.request().connection());
        if (connection != null) {
            connection.begin(call);
            call.atEnd(() -> {
                open.get(connection.http());
                connection.end();
            });
        }
        return connection;
    }

    /** Counts a call as waiting or streaming until it is over. Returns false if there are too many such calls. */
    boolean mayWait(Call call) {
        assert Context.isOnEventLoopThread();
        if (waiting.incrementAndGet() > limits.waiting()) {
            waiting.decrementAndGet();
            return false;
        }
        call.atEnd(waiting::decrementAndGet);
        return true;
    }

    int mostWaiting() {
        return limits.waiting();
    }

    /** How many calls wait or stream now. Thread-safe. */
    int waiting() {
        return waiting.get();
    }

    private void onChange(Connection connection) {
        assert Context.isOnEventLoopThread();
        if (count(connection) == 0) {
            return;
        }
        if (keptBytes > limits.bytes()) {
            // No event reports that a caller has read a part of its answers.
            List.copyOf(keeping.keySet()).forEach(this::count);
        }
        // The last one stays, so that an answer of any size can be read.
        while (keptBytes > limits.bytes() && keeping.size() > 1) {
            warn("unfinished requests and unread answers take too many bytes; closing the oldest", limits.bytes());
            close(keeping.firstEntry().getKey(), shortOf("too many requests are unfinished"));
        }
        if (!looksForUnfinished) {
            looksForUnfinished = true;
            vertx.setPeriodic(limits.request().dividedBy(LOOKS).toMillis(), this::closeUnfinished);
        }
    }

    /** Updates and returns the bytes that a connection keeps. */
    private long count(Connection connection) {
        long bytes = connection.bytes();
        if (bytes > 0 || !keeping.isEmpty()) {
            @Nullable Long before = bytes > 0 ? keeping.put(connection, bytes) : keeping.remove(connection);
            keptBytes += bytes - (before == null ? 0 : before);
        }
        return bytes;
    }

    private void closeUnfinished(long timer) {
        for (Connection connection : List.copyOf(keeping.keySet())) {
            if (count(connection) > 0 && connection.countUnfinished() >= LOOKS) {
                String detail =
                        "send the whole request within " + limits.request().toSeconds() + " seconds";
                close(connection, new Problem(408, "Request Timeout", detail));
            }
        }
        if (keeping.isEmpty()) { // An idle sidecar should sleep.
            looksForUnfinished = false;
            vertx.cancelTimer(timer);
        }
    }

    private void closeIdle() {
        hasWarned &= wasShort;
        wasShort = false;
        List<Connection> idle =
                open.values().stream().filter(it -> it.countIdle() >= LOOKS).toList();
        idle.forEach(it -> close(it, new Problem(408, "Request Timeout", "the connection was idle for too long")));
    }

    /** Logs once, until a whole round has had enough room. */
    private void warn(String message, long most) {
        if (!hasWarned) {
            log.atWarn().addKeyValue("most", most).log(message);
        }
        hasWarned = true;
        wasShort = true;
    }

    private static Problem shortOf(String reason) {
        return Problem.unavailable(reason + ", and this request gave way; send it again, all at once");
    }

    private void close(Connection connection, Problem why) {
        connection.close(why);
        forget(connection);
    }

    private void forget(Connection connection) {
        connection.drop();
        open.remove(connection.http());
        @Nullable Long bytes = keeping.remove(connection);
        keptBytes -= bytes == null ? 0 : bytes;
    }

    /**
     * What all callers of one server may hold together. A connection is closed within a twelfth of a time after it.
     *
     * @param waiting how many calls may wait or stream
     * @param bytes the memory for unfinished requests and unread answers
     * @param idle how long a connection may be idle
     * @param request how long a request may take from its first byte to its last
     */
    record Limits(int connections, int waiting, long bytes, Duration idle, Duration request) {

        /**
         * Longer than most clients keep idle connections, so that few send a request just when this side closes the
         * connection. Java 17's client keeps them for 20 minutes, and must then repeat its request.
         */
        static final Duration IDLE = Duration.ofMinutes(2);

        static final Duration REQUEST = Duration.ofSeconds(10);

        Limits(int connections, int waiting, long bytes) {
            this(connections, waiting, bytes, IDLE, REQUEST);
        }
    }

    /**
     * Accepts connections no faster than the event loop counts them. Vert.x accepts on another thread, so they would
     * pile up in memory while the event loop is busy.
     */
    private static final class Pace extends ChannelInboundHandlerAdapter {
        private static final int AT_A_TIME = 32;

        private final EventLoop counting;
        private int accepted;

        Pace(EventLoop counting) {
            this.counting = counting;
        }

        @Override
        public void channelRead(ChannelHandlerContext listener, Object connection) {
            listener.fireChannelRead(connection);
            if (++accepted % AT_A_TIME == 0) {
                listener.channel().config().setAutoRead(false);
                counting.execute(() -> listener.channel().config().setAutoRead(true));
            }
        }
    }
}
