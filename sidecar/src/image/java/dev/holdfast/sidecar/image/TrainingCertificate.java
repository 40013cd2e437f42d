package dev.holdfast.sidecar.image;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** Creates the certificates for the servers of the training run. */
final class TrainingCertificate {

    private static final String KEY_STORE_PASSWORD = "changeit";

    private TrainingCertificate() {}

    /**
     * Creates a CA, and writes it to {@code ca.crt} in the directory. Returns the context of a server on the loopback
     * address, with a certificate from that CA.
     *
     * @param keyOptions the options of {@code keytool} that choose the type of both keys
     */
    static SSLContext create(Path directory, String keyOptions)
            throws IOException, InterruptedException, GeneralSecurityException {
        Files.createDirectories(directory);
        generateKey(directory, keyOptions + " -alias ca -dname CN=ca -ext BC:critical=ca:true -ext KU=keyCertSign");
        generateKey(
                directory,
                keyOptions + " -alias server -signer ca -dname CN=server -ext SAN=dns:localhost,ip:127.0.0.1"
                        + " -ext KU=digitalSignature -ext EKU=serverAuth");
        KeyStore keys = KeyStore.getInstance(directory.resolve("keys.p12").toFile(), KEY_STORE_PASSWORD.toCharArray());
        String authority =
                Base64.getMimeEncoder().encodeToString(keys.getCertificate("ca").getEncoded());
        Files.write(
                directory.resolve("ca.crt"),
                List.of("-----BEGIN CERTIFICATE-----", authority, "-----END CERTIFICATE-----"));
        keys.deleteEntry("ca");

        KeyManagerFactory managers = KeyManagerFactory.getInstance("PKIX");
        managers.init(keys, KEY_STORE_PASSWORD.toCharArray());
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(managers.getKeyManagers(), null, null);
        return tls;
    }

    private static void generateKey(Path directory, String options) throws IOException, InterruptedException {
        String all = "-genkeypair -keystore keys.p12 -storepass " + KEY_STORE_PASSWORD + " " + options;
        ProcessBuilder keytool =
                new ProcessBuilder(System.getProperty("java.home") + "/bin/keytool").directory(directory.toFile());
        keytool.command().addAll(List.of(all.split(" ", -1)));
        ChildProcess.start(keytool, directory.resolve("keytool.log")).awaitSuccess();
    }
}
