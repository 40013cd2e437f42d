package dev.holdfast.operator;

import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.readiness.Readiness;
import java.time.Duration;
import java.util.Collection;
import java.util.OptionalLong;

/**
 * Decides when a leader that cannot reach the cluster's Redis lets another replica try. Such a leader reports a lost quorum
 * for locks that work, and can neither pause a lock nor tell an unreachable holder to hand over. Thread-safe.
 */
final class RedisIsolation {

    /** Kubernetes needs 50 s to notice a lost node. After that, the Redis pods there are no longer Ready. */
    static final Duration GRACE = Duration.ofMinutes(1);

    private OptionalLong since = OptionalLong.empty();
    private boolean hasResigned;

    /** Whether a quorum of the nodes is unreachable although their pods are Ready, so that the fault may be this replica's. */
    static boolean isShownBy(RedisNodeSetStatus status, Collection<Pod> pods) {
        long readyButUnreachable = status.nodes().stream()
                .filter(node -> node.state() == State.Unreachable)
                .map(node -> NodeSetNames.pod(node.name()))
                .filter(name -> pods.stream()
                        .anyMatch(pod -> pod.getMetadata().getName().equals(name) && Readiness.isPodReady(pod)))
                .count();
        return readyButUnreachable >= status.quorum();
    }

    /**
     * True only once until this replica has reached Redis again, because all replicas may be cut off. Call it again and again
     * while this replica leads.
     *
     * @param now monotonic, in nanoseconds
     */
    synchronized boolean shouldResign(boolean isIsolated, long now) {
        if (!isIsolated) {
            since = OptionalLong.empty();
            hasResigned = false;
            return false;
        }
        since = OptionalLong.of(since.orElse(now));
        boolean isDue = !hasResigned && now - since.getAsLong() >= GRACE.toNanos();
        hasResigned |= isDue;
        return isDue;
    }
}
