package dev.holdfast.operator.certificates;

import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Map;

/**
 * The operator's CA and the leaf certificate that it signed, as the PEM texts that are stored in a Secret.
 *
 * @param caBundle the CA bundle: first the signing CA, then previous CAs, because servers may still present a
 *     certificate from those
 */
public record StoredCertificates(String caBundle, String caKey, String leaf, String leafKey) {

    private static final String CA_BUNDLE_FILE = "ca.crt";
    private static final String CA_KEY_FILE = "ca.key";
    private static final String LEAF_CERTIFICATE_FILE = "tls.crt";
    private static final String LEAF_KEY_FILE = "tls.key";

    static StoredCertificates of(Map<String, String> texts) {
        return new StoredCertificates(
                texts.getOrDefault(CA_BUNDLE_FILE, ""),
                texts.getOrDefault(CA_KEY_FILE, ""),
                texts.getOrDefault(LEAF_CERTIFICATE_FILE, ""),
                texts.getOrDefault(LEAF_KEY_FILE, ""));
    }

    /** Returns the Secret's data as plain text, by key. */
    public Map<String, String> toSecretData() {
        return Map.of(
                CA_BUNDLE_FILE, caBundle, CA_KEY_FILE, caKey, LEAF_CERTIFICATE_FILE, leaf, LEAF_KEY_FILE, leafKey);
    }

    ChainAndKey leafChainAndKey() {
        return new ChainAndKey(leaf, leafKey);
    }

    StoredCertificates withPreviousCas(String previousCas) {
        return new StoredCertificates(caBundle + previousCas, caKey, leaf, leafKey);
    }

    CertificateAuthority parseAuthority() throws GeneralSecurityException {
        CertificateAuthority authority =
                new CertificateAuthority(Pem.parseCertificates(caBundle).getFirst(), Pem.parsePrivateKey(caKey));
        if (authority.certificate().getBasicConstraints() < 0
                || !CertificateAuthority.matchesKey(authority.certificate(), authority.key())) {
            throw new CertificateException("the CA and its key do not belong together");
        }
        return authority;
    }

    X509Certificate verifiedLeaf(CertificateAuthority authority) throws GeneralSecurityException {
        X509Certificate certificate = Pem.parseCertificates(leaf).getFirst();
        certificate.verify(authority.certificate().getPublicKey());
        if (!CertificateAuthority.matchesKey(certificate, Pem.parsePrivateKey(leafKey))) {
            throw new CertificateException("the certificate and its key do not belong together");
        }
        return certificate;
    }

    @Override
    public String toString() {
        return "StoredCertificates[CA, leaf and keys]";
    }
}
