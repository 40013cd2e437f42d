package dev.holdfast.redlock.internal.redis;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.TemporaryFolders;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;

/** A self-signed certificate for 127.0.0.1 and ::1, made by this JDK's keytool, as PEM files. */
public record TestCertificates(Path certificate, Path key) {

    public static TestCertificates make() throws IOException, InterruptedException, GeneralSecurityException {
        Path folder = TemporaryFolders.createDeletedOnExit("holdfast-tls");
        Path store = folder.resolve("store.p12");
        CommandLine.of(Jdk.program("keytool"), "-genkeypair", "-alias", "node", "-keyalg", "EC")
                .with("-dname", "CN=holdfast test", "-ext", "SAN=ip:127.0.0.1,ip:::1")
                .with("-storetype", "PKCS12", "-storepass", "changeit", "-keystore", store.toString())
                .output();
        char[] password = "changeit".toCharArray();
        KeyStore keys = KeyStore.getInstance("PKCS12");
        try (InputStream in = Files.newInputStream(store)) {
            keys.load(in, password);
        }
        return new TestCertificates(
                pem(
                        folder.resolve("node.crt"),
                        "CERTIFICATE",
                        keys.getCertificate("node").getEncoded()),
                pem(
                        folder.resolve("node.key"),
                        "PRIVATE KEY",
                        keys.getKey("node", password).getEncoded()));
    }

    private static Path pem(Path file, String kind, byte[] content) throws IOException {
        String text = Base64.getMimeEncoder(64, "\n".getBytes(StandardCharsets.US_ASCII))
                .encodeToString(content);
        return Files.writeString(file, "-----BEGIN " + kind + "-----\n" + text + "\n-----END " + kind + "-----\n");
    }
}
