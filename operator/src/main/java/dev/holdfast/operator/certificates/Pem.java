package dev.holdfast.operator.certificates;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.List;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.bouncycastle.openssl.jcajce.JcaPEMWriter;
import org.bouncycastle.openssl.jcajce.JcaPKCS8Generator;

/** Reads and writes certificates and keys as PEM. Error messages never contain the input, because it may be a key. */
final class Pem {

    private Pem() {}

    static String write(X509Certificate certificate) {
        return encode(certificate);
    }

    /** Writes the key as PKCS #8. */
    static String write(PrivateKey key) {
        try {
            return encode(new JcaPKCS8Generator(key, null));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String encode(Object content) {
        StringWriter text = new StringWriter();
        try (JcaPEMWriter writer = new JcaPEMWriter(text)) {
            writer.writeObject(content);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString();
    }

    /** Parses all certificates in a PEM text. Throws if there is none. */
    static List<X509Certificate> parseCertificates(String text) throws GeneralSecurityException {
        List<X509Certificate> certificates = CertificateFactory.getInstance("X.509")
                .generateCertificates(new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8)))
                .stream()
                .map(X509Certificate.class::cast)
                .toList();
        if (certificates.isEmpty()) {
            throw new CertificateException("no certificate");
        }
        return certificates;
    }

    /**
     * Parses an unencrypted private key in PKCS #8, PKCS #1 or SEC 1. Error messages call the input {@code tls.key},
     * which is its usual file name.
     */
    static PrivateKey parsePrivateKey(String text) throws GeneralSecurityException {
        try (PEMParser blocks = new PEMParser(new StringReader(text))) {
            JcaPEMKeyConverter converter = new JcaPEMKeyConverter();
            for (Object block = blocks.readObject(); block != null; block = blocks.readObject()) {
                switch (block) {
                    case PEMKeyPair pair -> {
                        return converter.getPrivateKey(pair.getPrivateKeyInfo());
                    }
                    case PrivateKeyInfo info -> {
                        return converter.getPrivateKey(info);
                    }
                    default -> {
                        // Skip other blocks. openssl writes the parameters of the curve before the key.
                    }
                }
            }
        } catch (IOException | RuntimeException e) {
            throw new GeneralSecurityException(
                    "tls.key cannot be read (" + e.getClass().getSimpleName() + ')');
        }
        throw new GeneralSecurityException("tls.key is not PEM of a private key without a passphrase");
    }
}
