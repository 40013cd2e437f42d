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
import java.security.KeyStore;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/**
 * A stub Kubernetes API server that accepts every request over TLS, so that the training run loads the classes that
 * patch pod conditions.
 */
final class FakeApiServer implements AutoCloseable {

    private static final String KEY_STORE_PASSWORD = "changeit";
    private static final String RESPONSE_BODY =
            "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"meta.k8s.io/v1\",\"metadata\":{}}";

    private final HttpsServer server;

    /**
     * Starts the server on the loopback address, and writes a service account token and CA certificate into the
     * directory.
     */
    FakeApiServer(Path directory) throws IOException, InterruptedException, GeneralSecurityException {
        KeyStore keys = createSelfSignedKeyStore(Files.createDirectories(directory));
        String certificate = Base64.getMimeEncoder()
                .encodeToString(keys.getCertificate("api").getEncoded());
        Files.write(
                directory.resolve("ca.crt"),
                List.of("-----BEGIN CERTIFICATE-----", certificate, "-----END CERTIFICATE-----"));
        Files.writeString(directory.resolve("token"), "token");

        KeyManagerFactory managers = KeyManagerFactory.getInstance("PKIX");
        managers.init(keys, KEY_STORE_PASSWORD.toCharArray());
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(managers.getKeyManagers(), null, null);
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

    private static KeyStore createSelfSignedKeyStore(Path directory)
            throws IOException, InterruptedException, GeneralSecurityException {
        String options = "-genkeypair -alias api -keyalg RSA -dname CN=api -ext SAN=ip:127.0.0.1 -keystore keys.p12"
                + " -storepass " + KEY_STORE_PASSWORD;
        ProcessBuilder keytool =
                new ProcessBuilder(System.getProperty("java.home") + "/bin/keytool").directory(directory.toFile());
        keytool.command().addAll(List.of(options.split(" ", -1)));
        ChildProcess.start(keytool, directory.resolve("keytool.log")).awaitSuccess();
        return KeyStore.getInstance(directory.resolve("keys.p12").toFile(), KEY_STORE_PASSWORD.toCharArray());
    }

    int port() {
        return server.getAddress().getPort();
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
