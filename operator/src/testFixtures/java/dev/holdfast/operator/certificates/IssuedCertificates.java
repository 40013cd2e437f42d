package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** Real certificates of one CA, for tests of the webhook's server. */
public final class IssuedCertificates {
    public static final String HOST = "holdfast-webhook.holdfast.svc";

    private final List<String> names = List.of(HOST);
    /** Old enough to be renewed. */
    private final StoredCertificates stored = current(Map.of(), Instant.now().minus(Duration.ofDays(25)));

    private StoredCertificates current(Map<String, String> texts, Instant now) {
        return CertificateRenewal.renewIfDue(Purpose.WEBHOOK, texts, "", names, now);
    }

    public String authority() {
        return stored.caBundle();
    }

    public ChainAndKey first() {
        return stored.leafChainAndKey();
    }

    /** Another leaf of the same CA. */
    public ChainAndKey renewed() {
        return current(stored.toSecretData(), Instant.now()).leafChainAndKey();
    }
}
