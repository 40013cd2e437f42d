package dev.holdfast.sidecar.image;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import javax.net.ssl.SSLContext;

/**
 * A stub Kubernetes API server that accepts every request over TLS, so that the training run loads the classes that
 * patch pod conditions.
 */
final class FakeApiServer implements AutoCloseable {

    private static final String RESPONSE_BODY =
            "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"meta.k8s.io/v1\",\"metadata\":{}}";

    private final HttpsServer server;

    /**
     * Starts the server on the loopback address, and writes a service account token and CA certificate into the
     * directory.
     */
    FakeApiServer(Path directory) throws IOException, InterruptedException, GeneralSecurityException {
        SSLContext tls = TrainingCertificate.create(directory, "-keyalg RSA -keysize 2048");
        Files.writeString(directory.resolve("token"), "token");
        server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls));
        server.createContext("/", call -> {
            call.getRequestBody().readAllBytes();
            call.getResponseHeaders().add("Content-Type", "application/json");
            call.sendResponseHeaders(200, RESPONSE_BODY.length());
            call.getResponseBody().write(RESPONSE_BODY.getBytes(StandardCharsets.US_ASCII));
            call.close();
        });
        server.start();
    }

    int port() {
        return server.getAddress().getPort();
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
