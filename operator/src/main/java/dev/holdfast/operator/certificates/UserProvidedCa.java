package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.CertificateAuthority.Curve;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.cert.jcajce.JcaX509CertificateHolder;
import org.bouncycastle.util.IPAddress;

/**
 * A CA that the user provides, with which the operator issues and renews a Redis node's certificate. It does no I/O.
 */
public final class UserProvidedCa {

    private static final Duration LEAF_LIFETIME = Duration.ofDays(360);
    /** A certificate is renewed this long before it expires, which is a third of its lifetime. */
    private static final Duration RENEW_BEFORE_EXPIRY = LEAF_LIFETIME.dividedBy(3);

    private static final Duration EXPIRY_WARNING_PERIOD = Duration.ofDays(30);

    private static final int KEY_CERT_SIGN_BIT = 5;

    private final CertificateAuthority authority;

    private UserProvidedCa(CertificateAuthority authority) {
        this.authority = authority;
    }

    /** Signals that the provided CA cannot sign certificates. The message says what to do, and never contains a key. */
    public static final class UnusableAuthorityException extends Exception {
        private static final long serialVersionUID = 1;

        UnusableAuthorityException(String message) {
            super(message);
        }
    }

    /**
     * Parses and validates a CA from PEM.
     *
     * @param certificates the text of {@code ca.crt}. It has several certificates during a CA rotation
     * @param key the text of {@code ca.key}. The certificate that matches it is the one that signs
     */
    public static UserProvidedCa read(String certificates, String key, Instant now) throws UnusableAuthorityException {
        List<X509Certificate> all = parseCertificates(certificates);
        PrivateKey signing = parsePrivateKey(key);
        // A CA that was renewed with the same key may be listed twice. Take the one that expires last.
        X509Certificate certificate = all.stream()
                .filter(it -> matchesKey(it, signing))
                .max(Comparator.comparing(it -> it.getNotAfter().toInstant()))
                .orElseThrow(() -> new UnusableAuthorityException(
                        "ca.key belongs to no certificate in ca.crt; copy both from the same CA"));
        boolean[] usage = certificate.getKeyUsage();
        if (certificate.getBasicConstraints() < 0 || (usage != null && !usage[KEY_CERT_SIGN_BIT])) {
            throw new UnusableAuthorityException("the certificate in ca.crt may not sign others; make a CA, with"
                    + " openssl req -x509, or with isCA: true in cert-manager");
        }
        Instant end = certificate.getNotAfter().toInstant();
        if (now.isAfter(end)) {
            throw new UnusableAuthorityException("the CA in ca.crt expired at " + end + "; renew it in all clusters");
        }
        return new UserProvidedCa(new CertificateAuthority(certificate, signing));
    }

    private static List<X509Certificate> parseCertificates(String text) throws UnusableAuthorityException {
        try {
            return Pem.parseCertificates(text);
        } catch (GeneralSecurityException _) {
            throw new UnusableAuthorityException(
                    "ca.crt " + (text.isBlank() ? "is missing" : "is no certificate") + "; put the CA there, as PEM");
        }
    }

    private static PrivateKey parsePrivateKey(String text) throws UnusableAuthorityException {
        PrivateKey key;
        try {
            key = Pem.parsePrivateKey(text);
        } catch (GeneralSecurityException _) {
            throw new UnusableAuthorityException("ca.key " + (text.isBlank() ? "is missing" : "cannot be read")
                    + "; put the CA's private key there, as PEM without a passphrase");
        }
        if (!Set.of("RSA", "EC").contains(key.getAlgorithm())) {
            throw new UnusableAuthorityException(
                    "ca.key is a key for " + key.getAlgorithm() + "; make a CA with an RSA or an EC key");
        }
        return key;
    }

    private static boolean matchesKey(X509Certificate certificate, PrivateKey key) {
        try {
            return CertificateAuthority.matchesKey(certificate, key);
        } catch (GeneralSecurityException _) {
            return false; // The keys have different sizes or curves.
        }
    }

    /** Returns the CA's expiry time if that is within 30 days, and otherwise empty. */
    public Optional<Instant> expiryIfNear(Instant now) {
        return Optional.of(authority.certificate().getNotAfter().toInstant())
                .filter(now.plus(EXPIRY_WARNING_PERIOD)::isAfter);
    }

    /** Returns the signing CA's certificate, as PEM. */
    public String certificatePem() {
        return Pem.write(authority.certificate());
    }

    /**
     * Returns a server's stored certificate if it is valid and not due for renewal, and otherwise issues a new one.
     *
     * @param host a DNS name or an IP address
     */
    public ChainAndKey renewIfDue(ChainAndKey stored, String host, Instant now) {
        GeneralNames names = new GeneralNames(
                new GeneralName(IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host));
        return isReusable(stored, names, now) ? stored : authority.issue(names, Curve.P384, now, LEAF_LIFETIME);
    }

    private boolean isReusable(ChainAndKey stored, GeneralNames names, Instant now) {
        try {
            X509Certificate leaf = Pem.parseCertificates(stored.chain()).getFirst();
            leaf.verify(authority.certificate().getPublicKey());
            return leaf.getIssuerX500Principal().equals(authority.certificate().getSubjectX500Principal())
                    && matchesKey(leaf, Pem.parsePrivateKey(stored.key()))
                    && names.equals(GeneralNames.fromExtensions(
                            new JcaX509CertificateHolder(leaf).getExtensions(), Extension.subjectAlternativeName))
                    && !now.isBefore(leaf.getNotBefore().toInstant())
                    && now.plus(RENEW_BEFORE_EXPIRY).isBefore(leaf.getNotAfter().toInstant());
        } catch (GeneralSecurityException _) {
            return false; // There is no certificate yet, or another CA has signed it.
        }
    }
}
