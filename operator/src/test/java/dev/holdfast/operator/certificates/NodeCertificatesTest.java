package dev.holdfast.operator.certificates;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.certificates.CertificateAuthority.Curve;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A new certificate replaces Redis nodes, and sidecars must trust it before that. */
class NodeCertificatesTest {

    private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
    private static final List<String> NAMES = List.of("holdfast-default-0.shop.svc", "localhost");

    private final Map<String, String> fresh = current(Map.of(), "", NAMES, NOW);

    private static Map<String, String> current(
            Map<String, String> stored, String trusted, List<String> names, Instant now) {
        return CertificateRenewal.renewIfDue(Purpose.NODES, stored, trusted, names, now)
                .toSecretData();
    }

    private static String text(Map<String, String> texts, String key) {
        return texts.getOrDefault(key, "");
    }

    private static X509Certificate leaf(Map<String, String> texts) throws Exception {
        return Pem.parseCertificates(text(texts, "tls.crt")).getFirst();
    }

    @Test
    void goodCertificatesStayForYears() {
        assertThat(current(fresh, "", NAMES, NOW.plus(Duration.ofDays(2400)))).isEqualTo(fresh);
    }

    @Test
    void theCertificateHasTheNodesNamesAndTheirCa() throws Exception {
        X509Certificate authority = Pem.parseCertificates(text(fresh, "ca.crt")).getFirst();
        leaf(fresh).verify(authority.getPublicKey());
        assertThat(leaf(fresh).getIssuerX500Principal()).isEqualTo(authority.getSubjectX500Principal());
        assertThat(leaf(fresh).getSubjectAlternativeNames())
                .extracting(name -> name.get(1).toString())
                .containsExactlyInAnyOrderElementsOf(NAMES);
        assertThat(authority.getSubjectX500Principal().getName()).isEqualTo("CN=Holdfast nodes CA");
    }

    @Test
    void newKeysAvoidTheCurveThatSlowsASidecarsStart() throws Exception {
        assertThat(Pem.parseCertificates(text(fresh, "ca.crt") + text(fresh, "tls.crt")))
                .extracting(certificate -> ((ECPublicKey) certificate.getPublicKey())
                        .getParams()
                        .getOrder()
                        .bitLength())
                .containsExactly(384, 384);
    }

    @Test
    void storedCertificatesWithP256Stay() {
        CertificateAuthority authority = CertificateAuthority.create("nodes", Curve.P256, NOW);
        ChainAndKey leaf = authority.issue(NAMES, Curve.P256, NOW, CertificateAuthority.CA_LIFETIME);
        Map<String, String> stored = new StoredCertificates(
                        Pem.write(authority.certificate()), Pem.write(authority.key()), leaf.chain(), leaf.key())
                .toSecretData();
        assertThat(current(stored, "", NAMES, NOW)).isEqualTo(stored);
    }

    @Test
    void aCertificateIsRenewedByTheSameCa() throws Exception {
        List<String> names = List.of("holdfast-default-0.shop.svc", "localhost", "redis.example");
        Map<String, String> renewed = current(fresh, "", names, NOW.plus(Duration.ofDays(21)));
        assertThat(renewed)
                .containsEntry("ca.crt", text(fresh, "ca.crt"))
                .containsEntry("ca.key", text(fresh, "ca.key"));
        assertThat(leaf(renewed).getNotAfter()).isAfter(leaf(fresh).getNotAfter());
    }

    @Test
    void theOldCaIsTrustedBesideTheNewOne() {
        Map<String, String> renewed = current(fresh, "", NAMES, NOW.plus(Duration.ofDays(2500)));
        assertThat(text(renewed, "ca.crt")).endsWith(text(fresh, "ca.crt")).isNotEqualTo(text(fresh, "ca.crt"));
    }

    @Test
    void theOldCaStaysTrustedWhenTheSecretIsLost() {
        Map<String, String> first = current(Map.of(), text(fresh, "ca.crt"), NAMES, NOW);
        assertThat(text(first, "ca.crt")).endsWith(text(fresh, "ca.crt"));
        assertThat(text(first, "ca.key")).isNotEqualTo(text(fresh, "ca.key"));

        Map<String, String> second = current(Map.of(), text(first, "ca.crt"), NAMES, NOW);
        assertThat(text(second, "ca.crt")).endsWith(text(first, "ca.crt"));
        assertThat(current(Map.of(), "no certificate", NAMES, NOW)).containsKey("ca.crt");
    }

    @Test
    void aKeyThatDoesNotMatchIsReplaced() {
        Map<String, String> broken = new java.util.HashMap<>(fresh);
        broken.put("tls.key", text(current(Map.of(), "", NAMES, NOW), "tls.key"));

        Map<String, String> repaired = current(broken, text(fresh, "ca.crt"), NAMES, NOW);

        assertThat(text(repaired, "ca.crt")).endsWith(text(fresh, "ca.crt"));
        assertThat(current(repaired, "", NAMES, NOW)).isEqualTo(repaired);
    }
}
