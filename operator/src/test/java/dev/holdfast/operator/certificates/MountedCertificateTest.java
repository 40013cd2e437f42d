package dev.holdfast.operator.certificates;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.operator.certificates.OtherAuthority.Leaf;
import dev.holdfast.operator.certificates.OtherAuthority.LeafSpec;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Mounted files that appear, change or are invalid. */
class MountedCertificateTest {
    private static final String NAME = "holdfast-webhook.holdfast-system.svc";

    @TempDir
    private Path directory;

    private final Instant start = Instant.now();
    private final AtomicReference<Instant> now = new AtomicReference<>(start);
    private final List<ChainAndKey> pairs = new ArrayList<>();
    private OtherAuthority authority;
    private MountedSecret secret;
    private MountedCertificate certificate;

    @BeforeEach
    void prepare() throws Exception {
        authority = OtherAuthority.create();
        secret = new MountedSecret(directory.resolve("certificate"));
        certificate = new MountedCertificate(secret.directory(), NAME, now::get, pairs::add);
    }

    private Leaf issue() throws Exception {
        return authority.issue(LeafSpec.of(NAME));
    }

    private static ChainAndKey served(Leaf leaf) {
        return new ChainAndKey(leaf.chain(), leaf.pem());
    }

    @Test
    void theMessageNamesAMissingFile() throws Exception {
        assertThat(certificate.notReadyReason()).isPresent();

        certificate.check();
        assertThat(certificate.notReadyReason())
                .contains("the webhook has no certificate: tls.crt is missing in " + secret.directory());

        secret.put(Map.of("tls.crt", issue().chain()));
        certificate.check();
        assertThat(certificate.notReadyReason())
                .contains("the webhook has no certificate: tls.key is missing in " + secret.directory());
        assertThat(pairs).isEmpty();

        Leaf leaf = issue();
        secret.put(leaf);
        certificate.check();
        assertThat(certificate.notReadyReason()).isEmpty();
        assertThat(pairs).containsExactly(served(leaf));
    }

    @Test
    void aMissingDirectoryIsLikeAMissingFile() {
        MountedCertificate nowhere = new MountedCertificate(directory.resolve("nowhere"), NAME, now::get, pairs::add);

        nowhere.check();

        assertThat(nowhere.notReadyReason())
                .hasValueSatisfying(text -> assertThat(text).contains("tls.crt is missing"));
    }

    @ParameterizedTest
    @CsvSource({"EC, PRIVATE KEY", "EC, EC PRIVATE KEY", "RSA, PRIVATE KEY", "RSA, RSA PRIVATE KEY"})
    void everyKeyFormatIsServedWithTheWholeChain(String algorithm, String form) throws Exception {
        Leaf leaf = authority.issue(LeafSpec.of(NAME).withKey(algorithm));
        String key = form.equals("PRIVATE KEY") ? leaf.pem() : leaf.traditionalPem();
        assertThat(key).startsWith("-----BEGIN " + form + "-----");
        // openssl writes this before an EC key.
        String parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
        secret.put(Map.of("tls.crt", leaf.chain() + authority.pem(), "tls.key", parameters + key));

        certificate.check();

        assertThat(pairs).hasSize(1);
        assertThat(pairs.getFirst().chain()).isEqualTo(leaf.chain() + authority.pem());
        assertThat(pairs.getFirst().key()).startsWith("-----BEGIN PRIVATE KEY-----");
    }

    @ParameterizedTest
    @ValueSource(strings = {"*.holdfast-system.svc", "Holdfast-Webhook.Holdfast-System.svc"})
    void aNameThatAnApiServerAcceptsIsAccepted(String name) throws Exception {
        secret.put(authority.issue(LeafSpec.of(name)));

        certificate.check();

        assertThat(certificate.notReadyReason()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "hunter2",
                "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n",
                "-----BEGIN EC PRIVATE KEY-----\naHVudGVyMg==\n-----END EC PRIVATE KEY-----\n"
            })
    void aBadKeyIsRefusedAndNotQuoted(String text) throws Exception {
        secret.put(Map.of("tls.crt", issue().chain(), "tls.key", text));

        certificate.check();

        assertThat(certificate.notReadyReason())
                .hasValueSatisfying(
                        message -> assertThat(message).contains(": tls.key ").doesNotContain("hunter2", "aHVu"));
    }

    @Test
    void aCertificateIsPresentedOnlyIfItHasChanged() throws Exception {
        Leaf first = issue();
        Leaf second = issue();
        secret.put(first);
        certificate.check();
        certificate.check();
        // New files with the same content.
        secret.put(first);
        certificate.check();

        secret.put(second);
        certificate.check();
        certificate.check();

        assertThat(pairs).containsExactly(served(first), served(second));
    }

    @Test
    void aBadCertificateDoesNotReplaceAGoodOne() throws Exception {
        Leaf good = issue();
        secret.put(good);
        certificate.check();

        secret.put(authority.issue(LeafSpec.of("elsewhere.svc")));
        certificate.check();

        assertThat(pairs).containsExactly(served(good));
        assertThat(certificate.notReadyReason()).isEmpty();
    }

    @Test
    void anExpiredCertificateIsReportedUntilThereIsANewOne() throws Exception {
        Instant end = start.plus(Duration.ofHours(1));
        secret.put(authority.issue(LeafSpec.of(NAME).during(start.minus(Duration.ofHours(1)), end)));
        certificate.check();
        assertThat(certificate.notReadyReason()).isEmpty();

        now.set(end.plusSeconds(1));
        certificate.check();
        assertThat(certificate.notReadyReason())
                .hasValueSatisfying(
                        text -> assertThat(text)
                                .startsWith(
                                        "the webhook's certificate has expired, and there is no new one: the certificate expired at "));

        secret.put(authority.issue(LeafSpec.of(NAME)));
        certificate.check();
        assertThat(certificate.notReadyReason()).isEmpty();
        assertThat(pairs).hasSize(2);
    }

    /** For example, the port is in use. */
    @Test
    void aFailureToPresentIsRetriedAtTheNextCheck() throws Exception {
        List<String> failures = new ArrayList<>(List.of("taken"));
        MountedCertificate failing = new MountedCertificate(secret.directory(), NAME, now::get, served -> {
            if (!failures.isEmpty()) {
                throw new IllegalStateException(failures.removeFirst());
            }
            pairs.add(served);
        });
        secret.put(issue());

        assertThatThrownBy(failing::check).hasMessage("taken");
        assertThat(failing.notReadyReason()).isPresent();
        failing.check();

        assertThat(failing.notReadyReason()).isEmpty();
        assertThat(pairs).hasSize(1);
    }
}
