package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.stream.Collectors;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectKeyIdentifier;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/** A CA certificate with its private key. Each CA that the operator creates signs certificates for one purpose only. */
record CertificateAuthority(X509Certificate certificate, PrivateKey key) {
    static final Duration CA_LIFETIME = Duration.ofDays(3650);
    /** Certificates are backdated by this much, because the clocks of clients may be behind. */
    static final Duration CLOCK_SKEW_ALLOWANCE = Duration.ofHours(1);

    /** The subject of all leaf certificates. Clients check the subject alternative names instead. */
    private static final X500Name LEAF_SUBJECT = new X500Name("CN=Holdfast");

    private static final int SERIAL_BITS = 120;
    private static final int SAN_TYPE_DNS_NAME = 2;

    /** The elliptic curve of a new key. */
    enum Curve {
        /** The cheapest for a server. */
        P256("secp256r1"),
        /**
         * For certificates that sidecars check when they start. Java's first use of P-256 builds a table that takes more
         * CPU than three whole handshakes with this curve.
         */
        P384("secp384r1");

        private final String standardName;

        Curve(String standardName) {
            this.standardName = standardName;
        }
    }

    /**
     * Creates a self-signed CA.
     *
     * @param purpose a word that becomes part of the CA's common name
     */
    static CertificateAuthority create(String purpose, Curve curve, Instant now) {
        KeyPair keys = generateKeyPair(curve);
        X500Name name = new X500Name("CN=Holdfast " + purpose + " CA");
        return runUnchecked(() -> {
            var builder = certificateBuilder(name, name, keys.getPublic(), now, CA_LIFETIME);
            builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
            builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
            return new CertificateAuthority(sign(builder, keys.getPrivate()), keys.getPrivate());
        });
    }

    /** Issues a certificate for a server with these DNS names. */
    ChainAndKey issue(List<String> names, Curve curve, Instant now, Duration lifetime) {
        return issue(
                new GeneralNames(names.stream()
                        .map(name -> new GeneralName(GeneralName.dNSName, name))
                        .toArray(GeneralName[]::new)),
                curve,
                now,
                lifetime);
    }

    /** Issues a certificate for a server with these names or IP addresses. */
    ChainAndKey issue(GeneralNames subjectAltNames, Curve curve, Instant now, Duration lifetime) {
        KeyPair keys = generateKeyPair(curve);
        return runUnchecked(() -> {
            X500Name authority =
                    X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
            var builder = certificateBuilder(authority, LEAF_SUBJECT, keys.getPublic(), now, lifetime);
            builder.addExtension(Extension.authorityKeyIdentifier, false, authorityKeyIdentifier());
            builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(false));
            builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature));
            builder.addExtension(
                    Extension.extendedKeyUsage, false, new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth));
            builder.addExtension(Extension.subjectAlternativeName, false, subjectAltNames);
            return new ChainAndKey(Pem.write(sign(builder, key)), Pem.write(keys.getPrivate()));
        });
    }

    /**
     * Returns the authority key identifier for issued certificates. It copies the CA's subject key identifier if there
     * is one, because clients find the CA by it, and tools compute it in different ways.
     */
    private AuthorityKeyIdentifier authorityKeyIdentifier() throws GeneralSecurityException, IOException {
        byte[] own = certificate.getExtensionValue(Extension.subjectKeyIdentifier.getId());
        return own == null
                ? new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(certificate.getPublicKey())
                : new AuthorityKeyIdentifier(
                        SubjectKeyIdentifier.getInstance(JcaX509ExtensionUtils.parseExtensionValue(own))
                                .getKeyIdentifier());
    }

    private static String signatureAlgorithmFor(PrivateKey key) {
        return key.getAlgorithm().equals("EC") ? "SHA256withECDSA" : "SHA256withRSA";
    }

    private static X509v3CertificateBuilder certificateBuilder(
            X500Name issuer, X500Name subject, PublicKey key, Instant now, Duration lifetime)
            throws GeneralSecurityException, IOException {
        var builder = new JcaX509v3CertificateBuilder(
                issuer,
                new BigInteger(SERIAL_BITS, new SecureRandom()),
                Date.from(now.minus(CLOCK_SKEW_ALLOWANCE)),
                Date.from(now.plus(lifetime)),
                subject,
                key);
        return builder.addExtension(
                Extension.subjectKeyIdentifier, false, new JcaX509ExtensionUtils().createSubjectKeyIdentifier(key));
    }

    private static X509Certificate sign(X509v3CertificateBuilder builder, PrivateKey key)
            throws OperatorCreationException, GeneralSecurityException {
        return new JcaX509CertificateConverter()
                .getCertificate(builder.build(new JcaContentSignerBuilder(signatureAlgorithmFor(key)).build(key)));
    }

    private static KeyPair generateKeyPair(Curve curve) {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
            generator.initialize(new ECGenParameterSpec(curve.standardName));
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java has no " + curve.standardName, e);
        }
    }

    private interface CertificateOperation<T> {
        T run() throws OperatorCreationException, GeneralSecurityException, IOException;
    }

    private static <T> T runUnchecked(CertificateOperation<T> operation) {
        try {
            return operation.run();
        } catch (OperatorCreationException | GeneralSecurityException | IOException e) {
            throw new IllegalStateException("a certificate could not be made", e);
        }
    }

    /** Whether the private key belongs to the certificate. Both must be RSA or EC. */
    static boolean matchesKey(X509Certificate certificate, PrivateKey key) throws GeneralSecurityException {
        if (!certificate.getPublicKey().getAlgorithm().equals(key.getAlgorithm())) {
            return false;
        }
        byte[] content = {1};
        Signature signature = Signature.getInstance(signatureAlgorithmFor(key));
        signature.initSign(key);
        signature.update(content);
        byte[] signed = signature.sign();
        signature.initVerify(certificate.getPublicKey());
        signature.update(content);
        return signature.verify(signed);
    }

    /** Returns the DNS names among the certificate's subject alternative names, in their original order and case. */
    static SequencedSet<String> dnsNames(X509Certificate certificate) throws GeneralSecurityException {
        return Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.<List<?>>of()).stream()
                .filter(name -> Integer.valueOf(SAN_TYPE_DNS_NAME).equals(name.getFirst()))
                .map(name -> String.valueOf(name.getLast()))
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    @Override
    public String toString() {
        return "CertificateAuthority[" + certificate.getSerialNumber() + "]";
    }
}
