package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.certificates.CertificateRenewal;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.NodeFiles.Tls;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The CA and the certificate of a set's nodes. Sidecars must trust a new CA for a while before nodes present a
 * certificate from it.
 */
public final class NodeCertificates {

    private NodeCertificates() {}

    /**
     * The present certificates. Renews them in their Secret if they are due.
     *
     * @param isCopy whether the set's Secrets are known to be those of another set, whose CA it must not have
     * @param trusted each different text of CAs that sidecars may have now, the most reliable first
     */
    public static Tls current(RedisNodeSet set, SecretStore store, boolean isCopy, List<String> trusted, Instant now) {
        NodeSetNames names = NodeSetNames.of(set);
        Optional<Secret> secret = store.find(names.namespace(), names.certificates());
        Optional<Tls> stored =
                secret.filter(it -> !isCopy && NodeObjects.isOf(set, it)).map(Tls::read);
        Map<String, String> texts = CertificateRenewal.current(
                        Purpose.NODES,
                        stored.map(Tls::texts).orElse(Map.of()),
                        trusted.stream().findFirst().orElse(""),
                        names.certified(set.getSpec().nodes()),
                        now)
                .texts();
        String authorities = texts.getOrDefault(NodeFiles.AUTHORITIES, "");
        boolean isTrusted = trusted.stream().allMatch(authorities::equals);
        Tls tls = new Tls(
                texts,
                stored.filter(_ -> isTrusted)
                        .map(Tls::trustedSince)
                        // Sidecars do not use the nodes before the bootstrap, so they need no time to trust the CA.
                        .orElse(NodeBootstrap.isAdmitted(set) ? now : Instant.EPOCH));
        Secret wanted = tls.secret(names);
        wanted.addOwnerReference(set);
        store.write(secret, wanted);
        return tls;
    }

    /**
     * Until when the operator must not replace a node. A new pod could present a certificate that sidecars do not trust
     * yet.
     *
     * @param propagation how long kubelets may take to bring a changed Secret to pods
     */
    public static Optional<Instant> heldUntil(NodeFiles files, Duration propagation, Instant now) {
        return files.tls().map(tls -> tls.trustedSince().plus(propagation)).filter(now::isBefore);
    }
}
