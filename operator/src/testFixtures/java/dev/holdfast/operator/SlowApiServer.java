package dev.holdfast.operator;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.internal.SSLUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import javax.net.ssl.SSLContext;

/** A plain HTTP proxy in front of the real API server, which delays requests. */
final class SlowApiServer implements AutoCloseable {

    private final ServerSocket listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final ApiServer server;
    private final Function<String, Duration> delayOfRequestLine;
    private final SSLContext tls;

    /** @param delayOfRequestLine gets a line such as {@code GET /api/v1/pods?limit=20 HTTP/1.1} */
    SlowApiServer(ApiServer server, Function<String, Duration> delayOfRequestLine) throws Exception {
        this.server = server;
        this.delayOfRequestLine = delayOfRequestLine;
        Config config = server.config().build();
        this.tls = SSLUtils.sslContext(SSLUtils.keyManagers(config), SSLUtils.trustManagers(config));
        threads.execute(this::accept);
    }

    /** The operator's configuration, with the address of this proxy. */
    Config operatorConfig() {
        return server.operatorConfig(Chart.NAMESPACE)
                .withMasterUrl("http://127.0.0.1:" + listener.getLocalPort())
                .build();
    }

    private void accept() {
        URI target = URI.create(server.client().getMasterUrl().toString());
        try {
            while (true) {
                Socket client = listener.accept();
                Socket upstream = tls.getSocketFactory().createSocket(target.getHost(), target.getPort());
                threads.execute(() -> forward(client, upstream));
                threads.execute(() -> forward(upstream, client));
            }
        } catch (IOException _) {
            // The proxy was closed.
        }
    }

    private void forward(Socket from, Socket to) {
        byte[] buffer = new byte[16 << 10];
        try (from;
                to) {
            for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
                String line = new String(buffer, 0, length, ISO_8859_1).split("\r\n", 2)[0];
                if (line.endsWith(" HTTP/1.1")) {
                    Thread.sleep(delayOfRequestLine.apply(line));
                }
                to.getOutputStream().write(buffer, 0, length);
            }
        } catch (IOException | InterruptedException _) {
            // One side or the proxy was closed.
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        threads.shutdownNow();
    }
}
