package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;

/**
 * Delays the application's start until the sidecar is connected to a quorum of each Redis node set, but for at most 15
 * seconds. Without the delay, the application's first requests could fail with status 503, because the API listens
 * before Redis is connected. Thread-safe.
 */
final class StartupQuorumGate {

    /** The longest delay of the application's start, so that a Redis outage does not block a rollout. */
    private static final Duration MAX_STARTUP_DELAY = Duration.ofSeconds(15);

    private final Environment environment;
    private final Tick startedAt;

    StartupQuorumGate(Environment environment) {
        this.environment = environment;
        this.startedAt = environment.now();
    }

    /** Returns why the application must not start yet; empty if it may start. */
    Optional<String> startupBlockReason(Collection<InternalRedlock> nodeSets) {
        boolean hasTimedOut = environment.now().leastSince(startedAt) >= MAX_STARTUP_DELAY.toNanos();
        return hasTimedOut || hasQuorums(nodeSets)
                ? Optional.empty()
                : Optional.of("the sidecar has not reached a quorum of its Redis nodes yet");
    }

    static boolean hasQuorums(Collection<InternalRedlock> nodeSets) {
        return nodeSets.stream().allMatch(StartupQuorumGate::hasQuorum);
    }

    private static boolean hasQuorum(InternalRedlock nodeSet) {
        long voting = nodeSet.nodeStatus().stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
        return voting >= nodeSet.quorum();
    }
}
