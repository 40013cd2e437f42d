package dev.holdfast.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/**
 * A fake Kubernetes API server that responds to every pod patch over TLS. It uses an RSA key, as most real API servers
 * do.
 */
record FakeApiServer(HttpsServer server, KeyStore keys, AtomicInteger patches) implements AutoCloseable {
    private static final String PASSWORD = "changeit";

    /** A sidecar polls its pod until the containers have run for a while, and is not idle before. */
    private static final byte[] POD_JSON = """
    {"kind": "Pod", "metadata": {"uid": "uid"}, "status": {"containerStatuses": [{"name": "app", "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}}}]}}
    """.getBytes(UTF_8);

    /** @param folder for its certificate */
    static FakeApiServer start(Path folder) throws IOException, GeneralSecurityException {
        var keys = selfSigned(folder);
        var managers = KeyManagerFactory.getInstance("PKIX");
        managers.init(keys, PASSWORD.toCharArray());
        var tls = SSLContext.getInstance("TLS");
        tls.init(managers.getKeyManagers(), null, null);
        var server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls));
        var patches = new AtomicInteger();
        server.createContext("/", call -> {
            call.getRequestBody().readAllBytes();
            call.getResponseHeaders().add("Content-Type", "application/json");
            call.sendResponseHeaders(200, POD_JSON.length);
            call.getResponseBody().write(POD_JSON);
            call.close();
            patches.incrementAndGet();
        });
        server.start();
        return new FakeApiServer(server, keys, patches);
    }

    private static KeyStore selfSigned(Path folder) throws IOException, GeneralSecurityException {
        var store = folder.resolve("store.p12");
        CommandLine.of(Jdk.program("keytool"), "-genkeypair", "-alias", "api", "-keyalg", "RSA")
                .with("-dname", "CN=benchmark", "-ext", "SAN=ip:127.0.0.1")
                .with("-storetype", "PKCS12", "-storepass", PASSWORD, "-keystore", store.toString())
                .output();
        return KeyStore.getInstance(store.toFile(), PASSWORD.toCharArray());
    }

    int port() {
        return server.getAddress().getPort();
    }

    /** Writes the certificate authority and a token, as a pod finds them in its mounted folder. */
    void writeCredentials(Path folder) throws IOException, GeneralSecurityException {
        Files.createDirectories(folder);
        var certificate = Base64.getMimeEncoder(64, "\n".getBytes(US_ASCII))
                .encodeToString(keys.getCertificate("api").getEncoded());
        Files.writeString(
                folder.resolve("ca.crt"),
                "-----BEGIN CERTIFICATE-----\n" + certificate + "\n-----END CERTIFICATE-----\n");
        Files.writeString(folder.resolve("token"), "token");
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
