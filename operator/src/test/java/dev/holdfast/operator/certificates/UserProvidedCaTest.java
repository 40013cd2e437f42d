package dev.holdfast.operator.certificates;

import static dev.holdfast.operator.certificates.OpensslAuthority.EC_KEY_COMMAND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UserProvidedCaTest {

    private static final ChainAndKey NONE = new ChainAndKey("", "");

    private final Instant now = Instant.now();
    private final Path scratch;

    UserProvidedCaTest(@TempDir Path scratch) {
        this.scratch = scratch;
    }

    /** The last CA has a key identifier that is no SHA-1 of its key, as newer versions of Go write it. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            genrsa -traditional 2048 | '' | redis.fra.example.com | -verify_hostname
            genpkey -algorithm RSA | '' | 10.251.0.11 | -verify_ip
            ecparam -name secp384r1 -genkey | '' | fd00::1 | -verify_ip
            genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 | -addext subjectKeyIdentifier=0102 -addext authorityKeyIdentifier=none | redis | -verify_hostname
            """)
    void opensslAcceptsTheCertificateOfEachKindOfCa(String key, String options, String host, String check)
            throws Exception {
        OpensslAuthority made = OpensslAuthority.create(scratch, key, options);
        UserProvidedCa authority = UserProvidedCa.read(made.certificate(), made.key(), now);

        ChainAndKey issued = authority.renewIfDue(NONE, host, now);

        Files.writeString(scratch.resolve("ca.crt"), made.certificate());
        Files.writeString(scratch.resolve("tls.crt"), issued.chain());
        assertThat(OpensslAuthority.openssl(
                        scratch, "verify -CAfile ca.crt -purpose sslserver " + check + ' ' + host + " tls.crt"))
                .contains("OK");
        assertThat(authority.renewIfDue(issued, host, now)).isEqualTo(issued);
    }

    @Test
    void aCertificateIsRenewedBeforeItsEndAndForAnotherHostOrKey() throws Exception {
        OpensslAuthority old = OpensslAuthority.create(scratch, EC_KEY_COMMAND, "");
        OpensslAuthority next = OpensslAuthority.create(scratch, EC_KEY_COMMAND, "");
        String both = next.certificate() + old.certificate();
        ChainAndKey issued =
                UserProvidedCa.read(old.certificate(), old.key(), now).renewIfDue(NONE, "a", now);
        UserProvidedCa authority = UserProvidedCa.read(both, old.key(), now);

        assertThat(authority.renewIfDue(issued, "a", now.plus(Duration.ofDays(239))))
                .isEqualTo(issued);
        assertThat(authority.renewIfDue(issued, "a", now.plus(Duration.ofDays(241))))
                .isNotEqualTo(issued);
        assertThat(authority.renewIfDue(issued, "b", now)).isNotEqualTo(issued);
        assertThat(UserProvidedCa.read(both, next.key(), now).renewIfDue(issued, "a", now))
                .isNotEqualTo(issued);
    }

    @Test
    void aCaThatCannotSignIsRefusedWithAdvice() throws Exception {
        OpensslAuthority good = OpensslAuthority.create(scratch, EC_KEY_COMMAND, "");
        OpensslAuthority leaf = OpensslAuthority.create(scratch, EC_KEY_COMMAND, "-addext basicConstraints=CA:FALSE");
        OpensslAuthority edwards = OpensslAuthority.create(scratch, "genpkey -algorithm ed25519", "");
        String encrypted = OpensslAuthority.openssl(scratch, "pkey -in ca.key -aes256 -passout pass:word");

        assertRefused("", good.key(), "ca.crt is missing");
        assertRefused(good.key(), good.key(), "ca.crt is no certificate");
        assertRefused(good.certificate(), "", "ca.key is missing");
        assertRefused(good.certificate(), encrypted, "without a passphrase");
        assertRefused(good.certificate(), leaf.key(), "copy both from the same CA");
        assertRefused(leaf.certificate(), leaf.key(), "may not sign others");
        assertRefused(edwards.certificate(), edwards.key(), "with an RSA or an EC key");
        assertThatThrownBy(() -> UserProvidedCa.read(good.certificate(), good.key(), now.plus(Duration.ofDays(3651))))
                .hasMessageContaining("expired at");
    }

    private void assertRefused(String certificate, String key, String advice) {
        assertThatThrownBy(() -> UserProvidedCa.read(certificate, key, now)).hasMessageContaining(advice);
    }
}
