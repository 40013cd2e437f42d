package dev.holdfast.conformance;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A proxy between a client and its sidecar that can modify, delay or drop responses. It propagates disconnects.
 * Thread-safe.
 */
final class ResponseProxy implements AutoCloseable {

    private static final Pattern CONTENT_LENGTH_PATTERN = Pattern.compile("(?i)content-length: (\\d+)");
    private static final String UNKNOWN_EVENT = "event: later\ndata: {\"held\":false}\n\n";

    /** Returns the body to pass on, or throws to end the connection. It may block. */
    interface Filter {
        Filter NONE = (_, body) -> body;

        /** The head is the request's line and headers, also for a response. */
        String apply(String head, String body) throws IOException, InterruptedException;
    }

    volatile Filter requestFilter = Filter.NONE;
    volatile Filter responseFilter = Filter.NONE;
    private final ServerSocket server = new ServerSocket(0, 500, InetAddress.getLoopbackAddress());

    ResponseProxy(int sidecar) throws IOException {
        start(() -> {
            while (true) {
                Socket client = server.accept();
                start(() -> serve(client, sidecar));
            }
        });
    }

    String url() {
        return "http://127.0.0.1:" + server.getLocalPort();
    }

    private void serve(Socket client, int port) throws IOException, InterruptedException {
        try (client;
                Socket sidecar = new Socket(InetAddress.getLoopbackAddress(), port)) {
            BlockingQueue<String> heads = new LinkedBlockingQueue<>();
            start(() -> {
                try (client) {
                    forward(sidecar, client, (_, body) -> responseFilter.apply(heads.take(), body));
                }
            });
            forward(client, sidecar, (head, body) -> {
                heads.add(head);
                return requestFilter.apply(head, body);
            });
        }
    }

    private static void forward(Socket from, Socket to, Filter filter) throws IOException, InterruptedException {
        InputStream in = new BufferedInputStream(from.getInputStream());
        to.setTcpNoDelay(true);
        while (true) {
            String head = readHead(in);
            if (head.contains("text/event-stream")) {
                to.getOutputStream()
                        .write((head + Integer.toHexString(UNKNOWN_EVENT.length()) + "\r\n" + UNKNOWN_EVENT + "\r\n")
                                .getBytes(ISO_8859_1));
                in.transferTo(to.getOutputStream());
                return;
            }
            Matcher length = CONTENT_LENGTH_PATTERN.matcher(head);
            String body = filter.apply(
                    head, new String(in.readNBytes(length.find() ? Integer.parseInt(length.group(1)) : 0), ISO_8859_1));
            to.getOutputStream()
                    .write((length.replaceFirst("content-length: " + body.length()) + body).getBytes(ISO_8859_1));
        }
    }

    private static String readHead(InputStream in) throws IOException {
        StringBuilder head = new StringBuilder();
        while (head.indexOf("\r\n\r\n", head.length() - 4) < 0) {
            int next = in.read();
            if (next < 0) {
                throw new EOFException();
            }
            head.append((char) next);
        }
        return head.toString();
    }

    private interface Pump {
        void run() throws IOException, InterruptedException;
    }

    private static void start(Pump pump) {
        Thread.startVirtualThread(() -> {
            try {
                pump.run();
            } catch (IOException | InterruptedException _) {
                // One side has hung up.
            }
        });
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
