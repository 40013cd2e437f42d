package dev.holdfast.operator.certificates;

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

    private static final int MOST_FORMER = 4;
    /** A certificate is renewed when its remaining validity falls below its lifetime divided by this number. */
    private static final int PART_LEFT = 3;

    private CertificateRenewal() {}

    /** What a certificate is used for, which decides its lifetime. */
    public enum Purpose {
        /** The webhook's certificate. It is short-lived, because the operator loads a renewed one without a restart. */
        WEBHOOK("webhook", Duration.ofDays(30)),
        /**
         * The Redis nodes' certificate. It is valid as long as the CA, because loading a new one replaces the nodes.
         */
        NODES("nodes", CertificateAuthority.LIFE);

        private final String text;
        private final Duration leafLife;

        Purpose(String text, Duration leafLife) {
            this.text = text;
            this.leafLife = leafLife;
        }
    }

    /**
     * Returns the stored certificates if they are valid and not due for renewal, and otherwise new ones. Clients must
     * trust a new CA before a server presents a certificate from it.
     *
     * @param stored the content of the Secret; empty if there is none
     * @param trusted PEM of the CAs that clients already trust; they stay trusted if the Secret is lost
     * @param names the DNS names of the servers
     */
    public static StoredCertificates current(
            Purpose purpose, Map<String, String> stored, String trusted, List<String> names, Instant now) {
        StoredCertificates before = StoredCertificates.of(stored);
        CertificateAuthority authority;
        boolean isLeafDue;
        try {
            authority = before.authority();
            X509Certificate leaf = before.leafOf(authority);
            isLeafDue = isDue(leaf, now) || !CertificateAuthority.dnsNames(leaf).containsAll(names);
        } catch (GeneralSecurityException e) {
            if (!stored.isEmpty()) {
                log.atWarn()
                        .addKeyValue("of", purpose.text)
                        .addKeyValue("reason", e.getClass().getSimpleName())
                        .log("a Secret holds no certificates of Holdfast; its content is replaced");
            }
            return create(purpose, names, now).trusting(readable(trusted));
        }
        if (isDue(authority.certificate(), now)) {
            log.atInfo().addKeyValue("of", purpose.text).log("a CA is renewed");
            return create(purpose, names, now).trusting(Pem.write(authority.certificate()));
        }
        if (isLeafDue) {
            log.atInfo().addKeyValue("of", purpose.text).log("a certificate is renewed");
            ChainAndKey next = authority.issue(names, now, purpose.leafLife);
            return new StoredCertificates(before.authorities(), before.authorityKey(), next.chain(), next.key());
        }
        return before;
    }

    private static StoredCertificates create(Purpose purpose, List<String> names, Instant now) {
        CertificateAuthority authority = CertificateAuthority.create(purpose.text, now);
        ChainAndKey leaf = authority.issue(names, now, purpose.leafLife);
        return new StoredCertificates(
                Pem.write(authority.certificate()), Pem.write(authority.key()), leaf.chain(), leaf.key());
    }

    /**
     * Returns the most recent CAs of a PEM bundle, or an empty string if it is invalid. Clients may need these previous
     * CAs until all servers present a new certificate.
     */
    private static String readable(String authorities) {
        try {
            return Pem.certificates(authorities).stream()
                    .limit(MOST_FORMER)
                    .map(Pem::write)
                    .collect(Collectors.joining());
        } catch (GeneralSecurityException _) {
            return ""; // Clients cannot parse the bundle either.
        }
    }

    private static boolean isDue(X509Certificate certificate, Instant now) {
        Instant start = certificate.getNotBefore().toInstant();
        Instant end = certificate.getNotAfter().toInstant();
        return now.isBefore(start)
                || now.isAfter(end.minus(Duration.between(start, end).dividedBy(PART_LEFT)));
    }
}
