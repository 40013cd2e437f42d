package dev.holdfast.redlock;

import static dev.holdfast.redlock.Asking.ask;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Hand-written schedules for those rules of resumed leases that a random search does not reach. */
final class RestartSchedules {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration LONGEST = Duration.ofSeconds(60);
    private static final Lock LOCK = Lock.key("payments", LEASE);
    private static final String TWO_HOLDERS = Invariant.I1.brokenBy("two holders: a and b");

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
        this.pod = new FakePod(nodes, LONGEST, rules);
    }

    static boolean has(String rule) {
        return BY_RULE.containsKey(rule);
    }

    /** Runs the schedule of a rule. Returns the violation, or null if there was none. */
    static @Nullable String run(String rule, SafetyRules rules) {
        return BY_RULE.getOrDefault(rule, _ -> null).apply(new RestartSchedules(rules));
    }

    private static boolean isAcquiredWithin(Duration time, VirtualNodes on) {
        CompletableFuture<Acquisition> result = ask(on.client("b", LONGEST), LOCK, Contender.FOREVER);
        on.pass(time);
        return result.isDone();
    }

    private @Nullable String nextProcessHasOtherNodes() {
        pod.hold(LOCK);
        VirtualNodes others = VirtualNodes.withFixedLatency();
        boolean otherHolds = isAcquiredWithin(FakePod.ROUND_TRIPS, others);
        pod.restart(process -> others.engine("a", LONGEST, process, rules), "another set");
        return otherHolds && pod.resume(LOCK).filter(Lease::isHeld).isPresent() ? TWO_HOLDERS : null;
    }

    /** Two processes die, each with renewals on their way. The third extends the lease, and dies too. */
    private @Nullable String lateRenewalShortensTheLease() {
        Lease lease = pod.hold(LOCK);
        for (int process = 0; process < 2; process++) {
            nodes.delayRequests(true);
            for (int renewal = 0; renewal < 5; renewal++) {
                lease.renew(LEASE);
            }
            pod.restart();
            lease = pod.resume(LOCK).orElseThrow();
        }
        nodes.delayRequests(false);
        lease.renew(LONGEST);
        nodes.pass(FakePod.ROUND_TRIPS);
        Duration promised = lease.promise();
        pod.kill();
        nodes.deliverDelayed();
        return isAcquiredWithin(promised, nodes) ? TWO_HOLDERS : null;
    }

    private @Nullable String diesBeforeItKeeps() {
        Lease lease = pod.hold(LOCK);
        pod.kill();
        lease.releaseAndKeep(LONGEST);
        pod.restart();
        return isAcquiredWithin(LONGEST.minusSeconds(1), nodes) ? "a lock that was kept is acquired" : null;
    }

    private @Nullable String promisesAndAnnouncesItsEnd() {
        Duration promised = pod.hold(LOCK).promise();
        pod.redlock.expireAfter(Duration.ZERO);
        pod.kill();
        return isAcquiredWithin(promised, nodes) ? TWO_HOLDERS : null;
    }

    private @Nullable String announcesItsEndAndPromises(boolean restarts) {
        Lease lease = pod.hold(LOCK);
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
