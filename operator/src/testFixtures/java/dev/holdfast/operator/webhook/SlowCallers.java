package dev.holdfast.operator.webhook;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/**
 * Raw connections to a local server that send exactly what the test specifies, such as an incomplete request, and stay
 * open until {@link #close}.
 */
public final class SlowCallers implements AutoCloseable {

    public static final String REQUEST_HEAD =
            "POST /mutate HTTP/1.1\r\nHost: webhook\r\nContent-Type: application/json\r\n";

    private final List<Socket> open = new ArrayList<>();
    private final SSLContext tls = SSLContext.getInstance("TLS");
    private final int port;
    private final InetAddress from;

    /** @param from an address of loopback */
    public SlowCallers(int port, String authority, String from) throws IOException, GeneralSecurityException {
        this.port = port;
        this.from = InetAddress.ofLiteral(from);
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        store.setCertificateEntry(
                "authority",
                CertificateFactory.getInstance("X.509")
                        .generateCertificate(new ByteArrayInputStream(authority.getBytes(StandardCharsets.US_ASCII))));
        TrustManagerFactory managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        managers.init(store);
        tls.init(null, managers.getTrustManagers(), null);
    }

    /** A whole request. */
    public static String post(String body) {
        return REQUEST_HEAD + "Content-Length: " + body.length() + "\r\n\r\n" + body;
    }

    /** A request without its last byte. */
    public static String incompleteRequest(int length) {
        return REQUEST_HEAD + "Content-Length: " + length + "\r\n\r\n" + " ".repeat(length - 1);
    }

    /** Connects without TLS. */
    public Socket connectPlain(String text) throws IOException {
        Socket socket = new Socket();
        open.add(socket);
        socket.setSoTimeout(30_000);
        socket.setTcpNoDelay(true);
        socket.setReceiveBufferSize(16 << 10);
        socket.bind(new InetSocketAddress(from, 0));
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        send(socket, text);
        return socket;
    }

    /** Connects with TLS. */
    public Socket connectTls(String text) throws IOException {
        SSLSocket socket = (SSLSocket) tls.getSocketFactory().createSocket(connectPlain(""), "127.0.0.1", port, true);
        socket.startHandshake();
        send(socket, text);
        return socket;
    }

    /** Ignores that the server has closed the connection. */
    public static void send(Socket socket, String text) throws IOException {
        try {
            socket.getOutputStream().write(text.getBytes(StandardCharsets.ISO_8859_1));
        } catch (SocketException | SSLException _) {
            // The next read shows it.
        }
    }

    /** Reads one answer, or as much as comes before the server closes the connection. */
    public static String readResponse(Socket socket) throws IOException {
        StringBuilder answer = new StringBuilder();
        try {
            while (answer.indexOf("\r\n\r\n") < 0) {
                int next = socket.getInputStream().read();
                if (next < 0) {
                    return answer.toString();
                }
                answer.append((char) next);
            }
            int length = Integer.parseInt(answer.toString().replaceAll("(?is).*content-length: (\\d+).*", "$1"));
            answer.append(new String(socket.getInputStream().readNBytes(length), StandardCharsets.UTF_8));
        } catch (SocketException | SSLException _) {
            // A reset.
        }
        return answer.toString();
    }

    @Override
    public void close() throws IOException {
        for (Socket socket : open) {
            socket.close();
        }
    }
}
