package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Hand-written schedules for those rules of resumed leases that a random search does not reach. */
final class RestartSchedules {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration MAX_LEASE_DURATION = Duration.ofSeconds(60);
    private static final Lock LOCK = Lock.key("payments", LEASE);
    private static final String TWO_HOLDERS = Invariant.I1.describeViolation("two holders: a and b");

    private static final Map<String, Function<RestartSchedules, @Nullable String>> BY_RULE = Map.of(
            "a lease is resumed only on its own nodes",
            RestartSchedules::nextProcessHasOtherNodes,
            "operations of a dead process are outdated",
            RestartSchedules::lateRenewalShortensTheLease,
            "the next process finishes a release that keeps the lock",
            RestartSchedules::diesBeforeItKeeps,
            "an announced expiry comes after the last promise",
            RestartSchedules::promisesAndAnnouncesItsEnd,
            "the nodes keep a lease until its announced expiry",
            RestartSchedules::promisesAndAnnouncesItsEnd,
            "no acknowledgement counts after an announced expiry",
            schedule -> schedule.announcesItsEndAndPromises(false),
            "an announced expiry outlasts a restart",
            schedule -> schedule.announcesItsEndAndPromises(true));

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final SafetyRules rules;
    private final FakePod pod;

    private RestartSchedules(SafetyRules rules) {
        this.rules = rules;
        this.pod = new FakePod(nodes, MAX_LEASE_DURATION, rules);
    }

    static boolean has(String rule) {
        return BY_RULE.containsKey(rule);
    }

    /** Runs the schedule of a rule. Returns the violation, or null if there was none. */
    static @Nullable String run(String rule, SafetyRules rules) {
        return BY_RULE.getOrDefault(rule, _ -> null).apply(new RestartSchedules(rules));
    }

    private static boolean isAcquiredWithin(Duration time, VirtualNodes on) {
        CompletableFuture<Acquisition> result =
                acquireAsync(on.client("b", MAX_LEASE_DURATION), LOCK, Contender.FOREVER);
        on.advance(time);
        return result.isDone();
    }

    private @Nullable String nextProcessHasOtherNodes() {
        pod.acquireAndSave(LOCK);
        VirtualNodes others = VirtualNodes.withFixedLatency();
        boolean otherHolds = isAcquiredWithin(FakePod.TEN_ROUND_TRIPS, others);
        pod.restart(process -> others.engine("a", MAX_LEASE_DURATION, process, rules), "another set");
        return otherHolds && pod.resume(LOCK).filter(InternalLease::isHeld).isPresent() ? TWO_HOLDERS : null;
    }

    /** Two processes die, each with renewals on their way. The third extends the lease, and dies too. */
    private @Nullable String lateRenewalShortensTheLease() {
        InternalLease lease = pod.acquireAndSave(LOCK);
        for (int process = 0; process < 2; process++) {
            nodes.delayRequests(true);
            for (int renewal = 0; renewal < 5; renewal++) {
                lease.renew(LEASE);
            }
            pod.restart();
            lease = pod.resume(LOCK).orElseThrow();
        }
        nodes.delayRequests(false);
        lease.renew(MAX_LEASE_DURATION);
        nodes.advance(FakePod.TEN_ROUND_TRIPS);
        Duration promised = lease.promise();
        pod.kill();
        nodes.deliverDelayed();
        return isAcquiredWithin(promised, nodes) ? TWO_HOLDERS : null;
    }

    private @Nullable String diesBeforeItKeeps() {
        InternalLease lease = pod.acquireAndSave(LOCK);
        pod.kill();
        lease.releaseAndKeep(MAX_LEASE_DURATION);
        pod.restart();
        return isAcquiredWithin(MAX_LEASE_DURATION.minusSeconds(1), nodes) ? "a lock that was kept is acquired" : null;
    }

    private @Nullable String promisesAndAnnouncesItsEnd() {
        Duration promised = pod.acquireAndSave(LOCK).promise();
        pod.redlock.expireAfter(Duration.ZERO);
        pod.kill();
        return isAcquiredWithin(promised, nodes) ? TWO_HOLDERS : null;
    }

    private @Nullable String announcesItsEndAndPromises(boolean restarts) {
        InternalLease lease = pod.acquireAndSave(LOCK);
        pod.redlock.expireAfter(Duration.ofSeconds(1));
        nodes.delayRequests(true);
        if (restarts) {
            pod.restart();
            lease = pod.resume(LOCK).orElseThrow();
        }
        Duration promised = lease.promise();
        pod.kill();
        nodes.delayRequests(false);
        return isAcquiredWithin(promised, nodes) ? TWO_HOLDERS : null;
    }
}
