package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.CertificateAuthority.Curve;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides when the operator's certificates and their CA are due for renewal, and renews them. It does no I/O. */
public final class CertificateRenewal {

    private static final Logger log = LoggerFactory.getLogger(CertificateRenewal.class);

    private static final int MAX_PREVIOUS_CA_CERTIFICATES = 4;
    /** A certificate is renewed when its remaining validity falls below its lifetime divided by this number. */
    private static final int LIFETIME_TO_RENEWAL_WINDOW_RATIO = 3;

    private CertificateRenewal() {}

    /** What a certificate is used for, which decides its key and its lifetime. */
    public enum Purpose {
        /** The webhook's certificate. It is short-lived, because the operator loads a renewed one without a restart. */
        WEBHOOK("webhook", Curve.P256, Duration.ofDays(30)),
        /**
         * The Redis nodes' certificate. It has the same lifetime as the CA, because a renewal requires a restart of all
         * Redis pods.
         */
        NODES("nodes", Curve.P384, CertificateAuthority.CA_LIFETIME);

        private final String displayName;
        private final Curve curve;
        private final Duration leafLifetime;

        Purpose(String displayName, Curve curve, Duration leafLifetime) {
            this.displayName = displayName;
            this.curve = curve;
            this.leafLifetime = leafLifetime;
        }
    }

    /**
     * Returns the stored certificates if they are valid and not due for renewal, and otherwise new ones. Clients must
     * trust a new CA before a server presents a certificate from it.
     *
     * @param stored the content of the Secret; empty if there is none
     * @param trustedCaBundle PEM of the CAs that clients already trust; they stay trusted if the Secret is lost
     * @param names the DNS names of the servers
     */
    public static StoredCertificates renewIfDue(
            Purpose purpose, Map<String, String> stored, String trustedCaBundle, List<String> names, Instant now) {
        StoredCertificates before = StoredCertificates.of(stored);
        CertificateAuthority authority;
        boolean isLeafDue;
        try {
            authority = before.parseAuthority();
            X509Certificate leaf = before.verifiedLeaf(authority);
            isLeafDue = isDueForRenewal(leaf, now)
                    || !CertificateAuthority.dnsNames(leaf).containsAll(names);
        } catch (GeneralSecurityException e) {
            if (!stored.isEmpty()) {
                log.atWarn()
                        .addKeyValue("of", purpose.displayName)
                        .addKeyValue("reason", e.getClass().getSimpleName())
                        .log("a Secret holds no certificates of Holdfast; its content is replaced");
            }
            return create(purpose, names, now).withPreviousCas(recentCaCertificatesPem(trustedCaBundle));
        }
        if (isDueForRenewal(authority.certificate(), now)) {
            log.atInfo().addKeyValue("of", purpose.displayName).log("a CA is renewed");
            return create(purpose, names, now).withPreviousCas(Pem.write(authority.certificate()));
        }
        if (isLeafDue) {
            log.atInfo().addKeyValue("of", purpose.displayName).log("a certificate is renewed");
            ChainAndKey next = authority.issue(names, purpose.curve, now, purpose.leafLifetime);
            return new StoredCertificates(before.caBundle(), before.caKey(), next.chain(), next.key());
        }
        return before;
    }

    private static StoredCertificates create(Purpose purpose, List<String> names, Instant now) {
        CertificateAuthority authority = CertificateAuthority.create(purpose.displayName, purpose.curve, now);
        ChainAndKey leaf = authority.issue(names, purpose.curve, now, purpose.leafLifetime);
        return new StoredCertificates(
                Pem.write(authority.certificate()), Pem.write(authority.key()), leaf.chain(), leaf.key());
    }

    /**
     * Returns the first four CAs of a PEM bundle, which are the most recent ones, or an empty string if it is invalid.
     * Clients may need these previous CAs until all servers present a new certificate.
     */
    private static String recentCaCertificatesPem(String caBundle) {
        try {
            return Pem.parseCertificates(caBundle).stream()
                    .limit(MAX_PREVIOUS_CA_CERTIFICATES)
                    .map(Pem::write)
                    .collect(Collectors.joining());
        } catch (GeneralSecurityException _) {
            return ""; // Clients cannot parse the bundle either.
        }
    }

    private static boolean isDueForRenewal(X509Certificate certificate, Instant now) {
        Instant start = certificate.getNotBefore().toInstant();
        Instant end = certificate.getNotAfter().toInstant();
        return now.isBefore(start)
                || now.isAfter(end.minus(Duration.between(start, end).dividedBy(LIFETIME_TO_RENEWAL_WINDOW_RATIO)));
    }
}
