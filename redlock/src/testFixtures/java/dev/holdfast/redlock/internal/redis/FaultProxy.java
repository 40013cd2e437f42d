package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;

/**
 * A fault-injecting TCP proxy between a client and a server. It can drop or delay data, close connections, or replace
 * the server's responses.
 */
public final class FaultProxy implements AutoCloseable {

    private volatile ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private volatile List<Endpoint> targets;
    private final AtomicInteger connections = new AtomicInteger();
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private final Set<Socket> blackholed = ConcurrentHashMap.newKeySet();
    private volatile boolean isDroppingData;
    private volatile boolean isFragmenting;
    private volatile long delayMillis;
    private volatile UnaryOperator<byte[]> responseRewriter = real -> real;

    public FaultProxy(Endpoint target) throws IOException {
        this.targets = List.of(target);
        accept(server);
    }

    public Endpoint endpoint() {
        return new Endpoint("127.0.0.1", server.getLocalPort());
    }

    /** New connections lead to these servers in turn, as after a change in DNS. Open connections stay as they are. */
    public void routeTo(Endpoint... servers) {
        targets = List.of(servers);
    }

    /** Drops all data from now on, but keeps connections open, like a network partition. */
    public void dropAllData() {
        isDroppingData = true;
    }

    /**
     * Drops all data on the connections that are open now. New connections work. Load balancers do this to idle
     * connections.
     */
    public void blackholeOpenConnections() {
        blackholed.addAll(sockets);
    }

    /** Passes data on again. Closes all connections, because some of them have lost data. */
    public void heal() {
        isDroppingData = false;
        closeConnections();
    }

    /** Closes all connections. */
    public void closeConnections() {
        sockets.forEach(FaultProxy::close);
    }

    /** Stops listening and closes all connections, as if the server process had ended. */
    public void stop() throws IOException {
        server.close();
        closeConnections();
    }

    /** Listens again on the same port. */
    public void start() throws IOException {
        ServerSocket again = new ServerSocket();
        again.setReuseAddress(true);
        again.bind(server.getLocalSocketAddress());
        server = again;
        accept(again);
    }

    /** Delays all data by this time in each direction. */
    public void delay(long millis) {
        delayMillis = millis;
    }

    /** Passes all data on in two halves, with a pause between them. */
    public void fragmentData() {
        isFragmenting = true;
    }

    /** Replaces the answers of the node from now on. An empty answer closes the connection. */
    public void rewriteResponses(UnaryOperator<byte[]> instead) {
        responseRewriter = instead;
    }

    private void accept(ServerSocket on) {
        Thread.ofVirtual().start(() -> acceptAll(on));
    }

    private void acceptAll(ServerSocket on) {
        while (!on.isClosed()) {
            try {
                Socket near = on.accept();
                List<Endpoint> all = targets;
                Endpoint target = all.get(connections.getAndIncrement() % all.size());
                Socket far = new Socket(InetAddress.getLoopbackAddress(), target.port());
                near.setTcpNoDelay(true);
                far.setTcpNoDelay(true);
                sockets.add(near);
                sockets.add(far);
                Thread.ofVirtual().start(() -> pump(near, far, UnaryOperator.identity()));
                Thread.ofVirtual().start(() -> pump(far, near, reply -> responseRewriter.apply(reply)));
            } catch (IOException _) {
                // The proxy is closed, or the node does not run. The client notices the broken connection.
            }
        }
    }

    private void pump(Socket from, Socket to, UnaryOperator<byte[]> passed) {
        byte[] buffer = new byte[64 * 1024];
        try {
            InputStream in = from.getInputStream();
            OutputStream out = to.getOutputStream();
            for (int count = in.read(buffer); count > 0; count = in.read(buffer)) {
                if (delayMillis > 0) {
                    Thread.sleep(delayMillis);
                }
                if (!isDroppingData && !blackholed.contains(from)) {
                    byte[] piece = passed.apply(Arrays.copyOf(buffer, count));
                    if (piece.length == 0) {
                        break;
                    }
                    int first = isFragmenting ? piece.length / 2 : 0;
                    if (first > 0) {
                        out.write(piece, 0, first);
                        Thread.sleep(5);
                    }
                    out.write(piece, first, piece.length - first);
                }
            }
        } catch (IOException | InterruptedException _) {
            // The connection is closed.
        }
        close(from);
        close(to);
        sockets.remove(from);
        sockets.remove(to);
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException _) {
            // The socket is unusable in any case.
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        closeConnections();
    }
}
