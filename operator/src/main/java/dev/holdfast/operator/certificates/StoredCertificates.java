package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Map;

/**
 * The operator's CA and the leaf certificate that it signed, as the PEM texts that are stored in a Secret.
 *
 * @param authorities the CA bundle: first the signing CA, then previous CAs, because servers may still present a
 *     certificate from those
 */
public record StoredCertificates(String authorities, String authorityKey, String leaf, String leafKey) {

    private static final String AUTHORITIES = "ca.crt";
    private static final String AUTHORITY_KEY = "ca.key";
    private static final String LEAF = "tls.crt";
    private static final String LEAF_KEY = "tls.key";

    static StoredCertificates of(Map<String, String> texts) {
        return new StoredCertificates(
                texts.getOrDefault(AUTHORITIES, ""),
                texts.getOrDefault(AUTHORITY_KEY, ""),
                texts.getOrDefault(LEAF, ""),
                texts.getOrDefault(LEAF_KEY, ""));
    }

    /** Returns the Secret's data as plain text, by key. */
    public Map<String, String> texts() {
        return Map.of(AUTHORITIES, authorities, AUTHORITY_KEY, authorityKey, LEAF, leaf, LEAF_KEY, leafKey);
    }

    ChainAndKey server() {
        return new ChainAndKey(leaf, leafKey);
    }

    StoredCertificates trusting(String former) {
        return new StoredCertificates(authorities + former, authorityKey, leaf, leafKey);
    }

    CertificateAuthority authority() throws GeneralSecurityException {
        CertificateAuthority authority =
                new CertificateAuthority(Pem.certificates(authorities).getFirst(), Pem.key(authorityKey));
        if (authority.certificate().getBasicConstraints() < 0
                || !CertificateAuthority.isPair(authority.certificate(), authority.key())) {
            throw new CertificateException("the CA and its key do not belong together");
        }
        return authority;
    }

    X509Certificate leafOf(CertificateAuthority authority) throws GeneralSecurityException {
        X509Certificate certificate = Pem.certificates(leaf).getFirst();
        certificate.verify(authority.certificate().getPublicKey());
        if (!CertificateAuthority.isPair(certificate, Pem.key(leafKey))) {
            throw new CertificateException("the certificate and its key do not belong together");
        }
        return certificate;
    }

    @Override
    public String toString() {
        return "StoredCertificates[CA, leaf and keys]";
    }
}
