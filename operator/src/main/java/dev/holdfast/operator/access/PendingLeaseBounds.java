package dev.holdfast.operator.access;

import dev.holdfast.contract.DurationText;
import dev.holdfast.operator.access.LeaseBounds.LeaseBound;
import dev.holdfast.operator.api.LeaseExpiryWait;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Establishes a lease bound, the upper limit on a namespace's leases, for namespaces that have none, for example after
 * an upgrade. Their pods may use an earlier lock configuration with a longer lease, and a kubelet may still give such a
 * file to a new pod. So a new bound stays pending until all those pods are gone and their leases have expired.
 */
final class PendingLeaseBounds {

    private static final Logger log = LoggerFactory.getLogger(PendingLeaseBounds.class);

    private final KubernetesClient client;
    private final Quarantines.ActivePods pods;
    private final Clock wallClock;
    private final Duration secretPropagationTimeout;
    private final LeaseExpiryWait leaseExpiryWaitsForOlderPods;

    /**
     * @param secretPropagationTimeout how long kubelets may take to propagate a changed Secret to pods
     */
    PendingLeaseBounds(
            KubernetesClient client, Quarantines.ActivePods pods, Clock wallClock, Duration secretPropagationTimeout) {
        this.client = client;
        this.pods = pods;
        this.leaseExpiryWaitsForOlderPods = new LeaseExpiryWait(System::nanoTime, pods::cacheOutageCount);
        this.wallClock = wallClock;
        this.secretPropagationTimeout = secretPropagationTimeout;
    }

    /**
     * Returns the updated lease bounds. A namespace without a bound gets a pending one, which takes effect once its
     * older pods are gone and their leases have expired. Also raises bounds to cover the current lock configurations,
     * and drops the bounds of deleted sets. May block on the API server.
     *
     * @param namespacesBySetUid the names of the namespaces, by the uids of their logical sets
     */
    LeaseBounds computeUpdatedLeaseBounds(
            LeaseBounds before,
            Map<String, String> namespacesBySetUid,
            List<Secret> cachedSecrets,
            Duration maxLeaseDuration) {
        Map<String, List<Secret>> secrets = cachedSecrets.stream()
                .collect(Collectors.groupingBy(secret -> secret.getMetadata().getNamespace()));
        Map<String, List<Pod>> activePods = pods.listCached()
                .collect(Collectors.groupingBy(pod -> pod.getMetadata().getNamespace()));
        Map<String, LeaseBound> after = new HashMap<>();
        namespacesBySetUid.forEach((uid, namespace) -> {
            LeaseBound bound = before.boundsBySetUid()
                    .getOrDefault(uid, newPendingBound())
                    .atLeast(new PublishedLockFiles(secrets.getOrDefault(namespace, List.of()))
                            .requiredQuarantine(uid, maxLeaseDuration));
            Optional<Instant> until = bound.pendingUntil();
            if (until.isPresent()
                    && haveLeasesOfOlderPodsExpired(
                            uid, until.get(), activePods.getOrDefault(namespace, List.of()), maxLeaseDuration)) {
                bound = confirmPendingBound(namespace, uid, bound, maxLeaseDuration);
            }
            if (bound.duration().compareTo(maxLeaseDuration) < 0) {
                after.put(uid, bound);
            }
        });
        return new LeaseBounds(after);
    }

    private LeaseBound newPendingBound() {
        Instant until = wallClock
                .instant()
                .plus(secretPropagationTimeout)
                .plusSeconds(1)
                .truncatedTo(ChronoUnit.SECONDS);
        return new LeaseBound(Duration.ZERO, Optional.of(until));
    }

    private boolean haveLeasesOfOlderPodsExpired(
            String uid, Instant podCreationCutoff, List<Pod> activePods, Duration maxLeaseDuration) {
        if (wallClock.instant().isBefore(podCreationCutoff)
                || hasPodCreatedBefore(activePods.stream(), podCreationCutoff)) {
            leaseExpiryWaitsForOlderPods.reset(uid);
            return false;
        }
        return leaseExpiryWaitsForOlderPods.hasElapsed(uid, maxLeaseDuration);
    }

    /**
     * Confirms a pending bound by listing pods and lock files from the API server. The informer caches may be stale, or
     * may no longer cover the namespace. Returns the bound unchanged if it cannot be confirmed.
     */
    private LeaseBound confirmPendingBound(
            String namespace, String uid, LeaseBound pending, Duration maxLeaseDuration) {
        leaseExpiryWaitsForOlderPods.remove(uid);
        try {
            if (hasPodCreatedBefore(
                    pods.listFromApiServer(namespace), pending.pendingUntil().orElseThrow())) {
                return pending;
            }
            Duration needed = pending.atLeast(
                            PublishedLockFiles.list(client, namespace).requiredQuarantine(uid, maxLeaseDuration))
                    .duration();
            log.atInfo()
                    .addKeyValue("namespace", namespace)
                    .addKeyValue("quarantine", DurationText.format(needed))
                    .log("the quarantine of Redis nodes now depends on the leases of this namespace");
            return new LeaseBound(needed, Optional.empty());
        } catch (KubernetesClientException _) {
            return pending;
        }
    }

    private static boolean hasPodCreatedBefore(Stream<Pod> activePods, Instant cutoff) {
        return activePods.anyMatch(
                pod -> Instant.parse(pod.getMetadata().getCreationTimestamp()).isBefore(cutoff));
    }
}
