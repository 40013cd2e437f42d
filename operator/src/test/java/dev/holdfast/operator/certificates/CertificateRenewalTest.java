package dev.holdfast.operator.certificates;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import java.security.cert.CertPathValidator;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class CertificateRenewalTest {
    private static final Instant NOW = Instant.parse("2026-11-23T12:00:00Z");
    private static final List<String> NAMES = List.of("holdfast-webhook.holdfast.svc", "holdfast-webhook.holdfast");

    private final StoredCertificates fresh = create();

    private static StoredCertificates create() {
        return current(Map.of(), NAMES, NOW);
    }

    @Test
    void freshLeafHasTheNamesAndIsValidForAMonth() throws Exception {
        // When
        X509Certificate leaf = Pem.parseCertificates(fresh.leaf()).getFirst();

        // Then
        assertThat(leaf.getSubjectAlternativeNames().stream().map(name -> String.valueOf(name.getLast())))
                .containsExactlyElementsOf(NAMES);
        assertThat(leaf.getNotBefore().toInstant()).isEqualTo(NOW.minus(Duration.ofHours(1)));
        assertThat(leaf.getNotAfter().toInstant()).isEqualTo(NOW.plus(Duration.ofDays(30)));
        assertThat(leaf.getExtendedKeyUsage()).containsExactly("1.3.6.1.5.5.7.3.1");
        assertThat(leaf.getBasicConstraints()).isEqualTo(-1);
        assertThat(((ECPublicKey) leaf.getPublicKey()).getParams().getOrder().bitLength())
                .isEqualTo(256);
    }

    @Test
    void freshAuthoritySignsLeavesOnly() throws Exception {
        // When
        X509Certificate authority = Pem.parseCertificates(fresh.caBundle()).getFirst();

        // Then
        assertThat(authority.getBasicConstraints()).isZero();
        assertThat(authority.getNotAfter().toInstant()).isBefore(NOW.plus(Duration.ofDays(3651)));
    }

    @Test
    void leafIsTrustedThroughTheAuthority() {
        assertThatCode(() -> validate(fresh.leaf(), fresh.caBundle(), NOW)).doesNotThrowAnyException();
    }

    private static StoredCertificates current(StoredCertificates stored, List<String> names, Instant now) {
        return current(stored.toSecretData(), names, now);
    }

    private static StoredCertificates current(Map<String, String> texts, List<String> names, Instant now) {
        return CertificateRenewal.renewIfDue(Purpose.WEBHOOK, texts, "", names, now);
    }

    @Test
    void goodCertificatesStay() {
        assertThat(current(fresh, NAMES, NOW)).isEqualTo(fresh);
        assertThat(current(fresh, NAMES, NOW.plus(Duration.ofDays(19)))).isEqualTo(fresh);
    }

    static Stream<Arguments> dueLeaves() {
        return Stream.of(
                Arguments.of(
                        "a third of its validity is left",
                        NAMES,
                        NOW.plus(Duration.ofDays(20).plusHours(1))),
                Arguments.of("it is for other names", List.of("other.holdfast.svc"), NOW));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("dueLeaves")
    void leafIsRenewedByTheSameAuthorityWhen(String reason, List<String> names, Instant later) throws Exception {
        StoredCertificates renewed = current(fresh, names, later);

        assertThat(current(renewed, names, later)).isEqualTo(renewed);
        assertThat(renewed.caBundle()).isEqualTo(fresh.caBundle());
        assertThat(renewed.caKey()).isEqualTo(fresh.caKey());
        assertThat(renewed.leaf()).isNotEqualTo(fresh.leaf());
        assertThat(renewed.leafKey()).isNotEqualTo(fresh.leafKey());
        validate(renewed.leaf(), fresh.caBundle(), later);
    }

    @Test
    void newAuthorityIsTrustedBesideTheOldOne() throws Exception {
        Instant before = NOW.plus(Duration.ofDays(6 * 365));
        Instant later = NOW.plus(Duration.ofDays(7 * 365));
        StoredCertificates old = current(fresh, NAMES, before);
        assertThat(old.caBundle()).isEqualTo(fresh.caBundle());

        StoredCertificates renewed = current(old, NAMES, later);

        assertThat(current(renewed, NAMES, later)).isEqualTo(renewed);
        assertThat(renewed.caKey()).isNotEqualTo(old.caKey());
        validate(renewed.leaf(), renewed.caBundle(), later);
        validate(old.leaf(), renewed.caBundle(), before);
    }

    @Test
    void certificatesThatAreNotValidYetAreReplaced() {
        assertThat(current(fresh, NAMES, NOW.minus(Duration.ofDays(1))).caKey()).isNotEqualTo(fresh.caKey());
    }

    @ParameterizedTest
    @ValueSource(strings = {"ca.crt", "ca.key", "tls.crt", "tls.key"})
    void allAreReplacedWhenAPartIsMissingDamagedOrDoesNotMatch(String key) {
        for (String part : List.of(
                "",
                create().toSecretData().getOrDefault(key, ""),
                "hunter2 " + fresh.toSecretData().getOrDefault(key, "").substring(40))) {
            Map<String, String> texts = new HashMap<>(fresh.toSecretData());
            texts.put(key, part);

            StoredCertificates repaired = current(texts, NAMES, NOW);

            assertThat(repaired.caKey()).isNotIn(texts.get("ca.key"), fresh.caKey());
            assertThat(current(repaired, NAMES, NOW)).isEqualTo(repaired);
        }
    }

    @Test
    void toStringShowsNoKey() {
        assertThat(fresh.toString() + fresh.leafChainAndKey()).doesNotContain("BEGIN");
    }

    private static void validate(String leaf, String authorities, Instant now) throws Exception {
        Set<TrustAnchor> anchors = Pem.parseCertificates(authorities).stream()
                .map(authority -> new TrustAnchor(authority, null))
                .collect(Collectors.toSet());
        PKIXParameters parameters = new PKIXParameters(anchors);
        parameters.setRevocationEnabled(false);
        parameters.setDate(Date.from(now));
        CertPathValidator.getInstance("PKIX")
                .validate(
                        CertificateFactory.getInstance("X.509").generateCertPath(Pem.parseCertificates(leaf)),
                        parameters);
    }
}
