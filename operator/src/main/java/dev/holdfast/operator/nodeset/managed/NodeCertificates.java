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
 * Issues and renews the CA and the server certificate of a set's Redis nodes. A new CA must have time to reach all
 * sidecars before a node presents a certificate that it has signed.
 */
public final class NodeCertificates {

    private NodeCertificates() {}

    /**
     * Returns the set's current certificates, after creating or renewing them in their Secret if necessary.
     *
     * @param wereSecretsCopied whether the set's Secrets were copied from another set, whose CA must not be reused
     * @param trustedCaBundles the distinct CA bundles that sidecars may currently have, the most reliable first
     */
    public static Tls ensureCurrent(
            RedisNodeSet set,
            SecretStore store,
            boolean wereSecretsCopied,
            List<String> trustedCaBundles,
            Instant now) {
        NodeSetNames names = NodeSetNames.of(set);
        Optional<Secret> secret = store.find(names.namespace(), names.tlsSecretName());
        Optional<Tls> stored = secret.filter(it -> !wereSecretsCopied && NodeDependentResources.ownsSecret(set, it))
                .map(Tls::read);
        Map<String, String> texts = CertificateRenewal.renewIfDue(
                        Purpose.NODES,
                        stored.map(Tls::pemFiles).orElse(Map.of()),
                        trustedCaBundles.stream().findFirst().orElse(""),
                        names.certificateDnsNames(set.getSpec().nodes()),
                        now)
                .toSecretData();
        String authorities = texts.getOrDefault(NodeFiles.CA_FILE, "");
        boolean isTrusted = trustedCaBundles.stream().allMatch(authorities::equals);
        Tls tls = new Tls(
                texts,
                stored.filter(_ -> isTrusted)
                        .map(Tls::distributedToSidecarsAt)
                        // A new CA needs time to reach the sidecars, counted from now. Before the bootstrap no sidecar
                        // uses the Redis nodes, so date the CA to the epoch, which skips that wait.
                        .orElse(NodeBootstrap.isBootstrapped(set) ? now : Instant.EPOCH));
        Secret wanted = tls.toSecret(names);
        wanted.addOwnerReference(set);
        store.write(secret, wanted);
        return tls;
    }

    /**
     * Returns the time until which no Redis pod may be replaced, or empty if it has passed. Before that time, a new pod
     * could present a certificate that sidecars do not trust yet.
     *
     * @param secretPropagationTimeout how long kubelets may take to deliver a changed Secret to pods
     */
    public static Optional<Instant> restartsBlockedUntil(
            NodeFiles files, Duration secretPropagationTimeout, Instant now) {
        return files.tls()
                .map(tls -> tls.distributedToSidecarsAt().plus(secretPropagationTimeout))
                .filter(now::isBefore);
    }
}
