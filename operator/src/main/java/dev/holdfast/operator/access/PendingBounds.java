package dev.holdfast.operator.access;

import dev.holdfast.contract.DurationText;
import dev.holdfast.operator.access.LeaseBounds.Bound;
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
 * Establishes a lease bound for namespaces that have none, for example after an upgrade. Their pods may have read any
 * earlier lock file, and a kubelet may still give an old file to a new pod. So a new bound stays pending until all
 * those pods are gone and their leases have expired.
 */
final class PendingBounds {

    private static final Logger log = LoggerFactory.getLogger(PendingBounds.class);

    private final KubernetesClient client;
    private final Quarantines.LivingPods pods;
    private final Clock wallClock;
    private final Duration propagation;
    private final LeaseExpiryWait olderPods;

    /**
     * @param propagation how long kubelets may take to propagate a changed Secret to pods
     */
    PendingBounds(KubernetesClient client, Quarantines.LivingPods pods, Clock wallClock, Duration propagation) {
        this.client = client;
        this.pods = pods;
        this.olderPods = new LeaseExpiryWait(System::nanoTime, pods::cacheOutages);
        this.wallClock = wallClock;
        this.propagation = propagation;
    }

    /**
     * Returns the next lease bounds. Adds a pending bound for each set that has none, and confirms those whose wait is
     * over. Also raises bounds to cover the existing lock files, and drops those of deleted sets. May block on the API
     * server.
     *
     * @param namespaces the names of the namespaces, by the uids of their logical sets
     */
    LeaseBounds advance(LeaseBounds before, Map<String, String> namespaces, List<Secret> cached, Duration longest) {
        Map<String, List<Secret>> secrets = cached.stream()
                .collect(Collectors.groupingBy(secret -> secret.getMetadata().getNamespace()));
        Map<String, List<Pod>> living = pods.cached()
                .collect(Collectors.groupingBy(pod -> pod.getMetadata().getNamespace()));
        Map<String, Bound> after = new HashMap<>();
        namespaces.forEach((uid, namespace) -> {
            Bound bound = before.bounds()
                    .getOrDefault(uid, pending())
                    .atLeast(new PublishedFiles(secrets.getOrDefault(namespace, List.of())).quarantine(uid, longest));
            Optional<Instant> until = bound.pendingUntil();
            if (until.isPresent() && hasExpired(uid, until.get(), living.getOrDefault(namespace, List.of()), longest)) {
                bound = confirm(namespace, uid, bound, longest);
            }
            if (bound.duration().compareTo(longest) < 0) {
                after.put(uid, bound);
            }
        });
        return new LeaseBounds(after, before.clockUsedAt());
    }

    private Bound pending() {
        Instant until = wallClock.instant().plus(propagation).plusSeconds(1).truncatedTo(ChronoUnit.SECONDS);
        return new Bound(Duration.ZERO, Optional.of(until));
    }

    private boolean hasExpired(String uid, Instant until, List<Pod> living, Duration longest) {
        if (wallClock.instant().isBefore(until) || hasOlder(living.stream(), until)) {
            olderPods.postpone(uid);
            return false;
        }
        return olderPods.isOver(uid, longest);
    }

    /**
     * Confirms a pending bound by listing pods and lock files from the API server. The informer caches may be stale, or
     * may no longer cover the namespace. Returns the bound unchanged if it cannot be confirmed.
     */
    private Bound confirm(String namespace, String uid, Bound pending, Duration longest) {
        olderPods.end(uid);
        try {
            if (hasOlder(pods.list(namespace), pending.pendingUntil().orElseThrow())) {
                return pending;
            }
            Duration needed = pending.atLeast(
                            PublishedFiles.list(client, namespace).quarantine(uid, longest))
                    .duration();
            log.atInfo()
                    .addKeyValue("namespace", namespace)
                    .addKeyValue("quarantine", DurationText.format(needed))
                    .log("the quarantine of Redis nodes now depends on the leases of this namespace");
            return new Bound(needed, Optional.empty());
        } catch (KubernetesClientException _) {
            return pending;
        }
    }

    private static boolean hasOlder(Stream<Pod> living, Instant until) {
        return living.anyMatch(
                pod -> Instant.parse(pod.getMetadata().getCreationTimestamp()).isBefore(until));
    }
}
