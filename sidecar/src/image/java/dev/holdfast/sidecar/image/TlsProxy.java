package dev.holdfast.sidecar.image;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import javax.net.ssl.SSLContext;

/**
 * Terminates TLS in front of a Redis node of the training run, because not every build of Redis has TLS. It runs until
 * the build step exits.
 */
final class TlsProxy {

    private TlsProxy() {}

    /** Starts a proxy for this port of the loopback address, and returns its own port. */
    static int start(SSLContext tls, int targetPort) throws IOException {
        ServerSocket server = tls.getServerSocketFactory().createServerSocket(0, 0, InetAddress.getLoopbackAddress());
        Thread.ofPlatform().daemon().start(() -> {
            try (server) {
                while (true) {
                    Socket client = server.accept();
                    Socket target = new Socket(InetAddress.getLoopbackAddress(), targetPort);
                    client.setTcpNoDelay(true);
                    target.setTcpNoDelay(true);
                    forward(client, target);
                    forward(target, client);
                }
            } catch (IOException e) {
                throw new IllegalStateException("the TLS proxy of a Redis node has failed", e);
            }
        });
        return server.getLocalPort();
    }

    private static void forward(Socket from, Socket to) {
        Thread.ofPlatform().daemon().start(() -> {
            try (from;
                    to) {
                from.getInputStream().transferTo(to.getOutputStream());
            } catch (IOException _) {
                // The sidecar has exited.
            }
        });
    }
}
