package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;

/**
 * Delays the application's start until the sidecar has reached a quorum of each node set. The API listens before that,
 * and would respond to an early request with status 503. Thread-safe.
 */
final class StartupQuorumGate {

    /** The longest delay of the application's start, so that a Redis outage does not block a rollout. */
    private static final Duration TIMEOUT = Duration.ofSeconds(15);

    private final Environment environment;
    private final Tick startedAt;

    StartupQuorumGate(Environment environment) {
        this.environment = environment;
        this.startedAt = environment.now();
    }

    /** Returns why the application must not start yet; empty if it may start. */
    Optional<String> startupBlockReason(Collection<Redlock> nodeSets) {
        boolean hasTimedOut = environment.now().leastSince(startedAt) >= TIMEOUT.toNanos();
        return hasTimedOut || nodeSets.stream().allMatch(StartupQuorumGate::hasQuorum)
                ? Optional.empty()
                : Optional.of("the sidecar has not reached a quorum of its Redis nodes yet");
    }

    private static boolean hasQuorum(Redlock nodeSet) {
        long voting = nodeSet.nodeStatus().stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
        return voting >= nodeSet.quorum();
    }
}
