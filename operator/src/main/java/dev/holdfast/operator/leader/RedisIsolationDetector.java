package dev.holdfast.operator.leader;

import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.readiness.Readiness;
import java.time.Duration;
import java.util.Collection;
import java.util.OptionalLong;

/**
 * Decides when an operator leader that cannot reach the cluster's Redis should resign, so that another replica can try.
 * Such a leader reports a lost quorum for locks that work, and can neither pause a lock nor request a hand-over from an
 * unreachable holder. Thread-safe.
 */
public final class RedisIsolationDetector {

    /**
     * How long the isolation must last before the leader resigns. Kubernetes needs 50 s to notice a lost Kubernetes
     * node. After that, the Redis pods there are no longer Ready, and so no longer indicate isolation.
     */
    public static final Duration ISOLATION_TIME_BEFORE_RESIGNING = Duration.ofMinutes(1);

    private OptionalLong isolatedSinceNanos = OptionalLong.empty();
    private boolean hasResignedDuringThisIsolation;

    /**
     * Whether a quorum of Redis nodes is unreachable although their pods are Ready, which suggests that this replica's
     * network is at fault.
     */
    static boolean indicatesIsolation(RedisNodeSetStatus status, Collection<Pod> pods) {
        long readyButUnreachable = status.nodes().stream()
                .filter(node -> node.state() == State.Unreachable)
                .map(node -> NodeSetNames.podName(node.name()))
                .filter(name -> pods.stream()
                        .anyMatch(pod -> pod.getMetadata().getName().equals(name) && Readiness.isPodReady(pod)))
                .count();
        return readyButUnreachable >= status.quorum();
    }

    /**
     * Whether the leader should resign now. Returns true only once per period of isolation. All replicas may be cut
     * off, and they would otherwise keep passing the leadership around. Call it periodically while this replica leads.
     *
     * @param now monotonic, in nanoseconds
     */
    synchronized boolean shouldResign(boolean isIsolated, long now) {
        if (!isIsolated) {
            isolatedSinceNanos = OptionalLong.empty();
            hasResignedDuringThisIsolation = false;
            return false;
        }
        isolatedSinceNanos = OptionalLong.of(isolatedSinceNanos.orElse(now));
        boolean isDue = !hasResignedDuringThisIsolation
                && now - isolatedSinceNanos.getAsLong() >= ISOLATION_TIME_BEFORE_RESIGNING.toNanos();
        hasResignedDuringThisIsolation |= isDue;
        return isDue;
    }
}
