package dev.holdfast.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Acquires and releases keys over the sidecar's HTTP API. Each caller keeps its own connection. The client is one
 * thread with plain sockets, so that no HTTP library affects the results.
 */
final class HttpPairLoop implements PairLoop {
    private final MeasuredSidecar sidecar;

    HttpPairLoop(MeasuredSidecar sidecar) {
        this.sidecar = sidecar;
    }

    @Override
    public long[] latencies(Duration time) throws IOException {
        var nanos = new ArrayList<Long>();
        run(1, time, nanos);
        return nanos.stream().mapToLong(Long::longValue).toArray();
    }

    @Override
    public double throughput(int callers, Duration time) throws IOException {
        var nanos = new ArrayList<Long>();
        var start = System.nanoTime();
        run(callers, time, nanos);
        return nanos.size() * 1e9 / (System.nanoTime() - start);
    }

    private void run(int count, Duration time, List<Long> nanos) throws IOException {
        var callers = new ArrayList<HttpCaller>();
        try (var selector = Selector.open()) {
            var end = System.nanoTime() + time.toNanos();
            for (var i = 0; i < count; i++) {
                var caller = new HttpCaller(i);
                callers.add(caller);
                caller.socket.configureBlocking(false).register(selector, SelectionKey.OP_READ, caller);
                caller.acquire();
            }
            for (var busy = count; busy > 0; ) {
                selector.select();
                for (var key : selector.selectedKeys()) {
                    if (((HttpCaller) key.attachment()).read(nanos, end)) {
                        busy--;
                    }
                }
                selector.selectedKeys().clear();
            }
        } finally {
            for (var caller : callers) {
                caller.socket.close();
            }
        }
    }

    @Override
    public void close() throws IOException {
        sidecar.close();
    }

    /** One connection, and its key. */
    private final class HttpCaller {
        private static final String LEASE_ID_PREFIX = "\"leaseId\":\"";

        private final SocketChannel socket;
        private final ByteBuffer responseBuffer = ByteBuffer.allocate(4096);
        private final String acquireRequest;
        private boolean holdsKey;
        private long began;

        HttpCaller(int number) throws IOException {
            socket = SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), sidecar.port()));
            socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
            var path = sidecar.uri("keys/key-" + number + "/acquire").getPath();
            acquireRequest = "POST " + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
        }

        void acquire() throws IOException {
            began = System.nanoTime();
            send(acquireRequest);
        }

        private void send(String request) throws IOException {
            socket.write(ByteBuffer.wrap(request.getBytes(US_ASCII)));
        }

        /**
         * Reads the available data. After a complete answer, sends the next request. Returns true when the time is over
         * and the key is released.
         */
        boolean read(List<Long> nanos, long end) throws IOException {
            if (socket.read(responseBuffer) < 0) {
                throw new EOFException("the sidecar closed a connection");
            }
            var text = new String(responseBuffer.array(), 0, responseBuffer.position(), US_ASCII);
            if (holdsKey ? !text.endsWith("\r\n\r\n") : !text.endsWith("}")) {
                return false;
            }
            responseBuffer.clear();
            if (!text.startsWith(holdsKey ? "HTTP/1.1 204" : "HTTP/1.1 201")) {
                throw new IOException("the sidecar answered " + text);
            }
            holdsKey = !holdsKey;
            if (holdsKey) {
                var id = text.indexOf(LEASE_ID_PREFIX) + LEASE_ID_PREFIX.length();
                send("DELETE /v1/leases/" + text.substring(id, text.indexOf('"', id))
                        + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
                return false;
            }
            var now = System.nanoTime();
            nanos.add(now - began);
            if (now - end >= 0) {
                return true;
            }
            acquire();
            return false;
        }
    }
}
