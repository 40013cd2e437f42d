package dev.holdfast.e2e;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * A TCP proxy on the host that simulates network latency to one port of a Kubernetes node. It delays connections from
 * other Kubernetes nodes in both directions, in user space because the kernel may lack netem. If the target does not
 * respond, callers get no response and no error.
 */
final class LatencyProxy implements AutoCloseable {

    /** This computer at the switch of {@code e2e/cluster}. */
    static final String HOST = "10.251.0.254";

    private static final int CONNECT_TIMEOUT_MILLIS = 5000;

    private final ServerSocket listener;
    private final InetSocketAddress target;
    private final Duration oneWayDelay;
    private final Set<Socket> openSockets = ConcurrentHashMap.newKeySet();

    /** No bytes are the end. */
    @SuppressWarnings("ArrayRecordComponent") // Pieces are never compared.
    private record DelayedChunk(long due, byte[] bytes) {}

    /** Listens on the port of the target. */
    LatencyProxy(InetSocketAddress target, Duration oneWayDelay) throws IOException {
        this.listener = new ServerSocket(target.getPort(), 200, InetAddress.ofLiteral(HOST));
        this.target = target;
        this.oneWayDelay = oneWayDelay;
        Thread.startVirtualThread(this::accept);
    }

    private void accept() {
        try {
            while (true) {
                Socket caller = listener.accept();
                Thread.startVirtualThread(() -> serve(caller));
            }
        } catch (IOException _) {
            // Closed.
        }
    }

    private void serve(Socket caller) {
        openSockets.add(caller);
        try (caller;
                Socket server = new Socket()) {
            server.connect(target, CONNECT_TIMEOUT_MILLIS);
            server.setTcpNoDelay(true);
            caller.setTcpNoDelay(true);
            long delay = caller.getInetAddress().equals(target.getAddress()) ? 0 : oneWayDelay.toNanos();
            Thread.startVirtualThread(() -> forwardWithDelay(server, caller, delay));
            forwardWithDelay(caller, server, delay);
        } catch (IOException _) {
            // The caller sees its connection end.
        } finally {
            openSockets.remove(caller);
        }
    }

    /** Reads ahead, so that the delays of several pieces do not add up. */
    private static void forwardWithDelay(Socket from, Socket to, long delay) {
        BlockingQueue<DelayedChunk> inFlight = new LinkedBlockingQueue<>();
        Thread.startVirtualThread(() -> read(from, inFlight, delay));
        try (to) {
            for (DelayedChunk next = inFlight.take(); next.bytes.length > 0; next = inFlight.take()) {
                Thread.sleep(Duration.ofNanos(next.due - System.nanoTime()));
                to.getOutputStream().write(next.bytes);
            }
        } catch (IOException | InterruptedException _) {
            // The other direction ends when it finds the socket closed.
        }
    }

    private static void read(Socket from, BlockingQueue<DelayedChunk> inFlight, long delay) {
        byte[] buffer = new byte[16 << 10];
        try {
            for (int count; (count = from.getInputStream().read(buffer)) > 0; ) {
                inFlight.add(new DelayedChunk(System.nanoTime() + delay, Arrays.copyOf(buffer, count)));
            }
        } catch (IOException _) {
            // As at the end of the stream.
        } finally {
            inFlight.add(new DelayedChunk(0, new byte[0]));
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        for (Socket socket : openSockets) {
            socket.close();
        }
    }
}
