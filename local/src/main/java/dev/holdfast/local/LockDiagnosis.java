package dev.holdfast.local;

import static dev.holdfast.local.ShownLock.PodState.CANNOT;
import static dev.holdfast.local.ShownLock.PodState.ENDED;
import static dev.holdfast.local.ShownLock.PodState.HOLDS;
import static dev.holdfast.local.ShownLock.PodState.PAUSED;
import static dev.holdfast.local.ShownLock.PodState.READY;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.local.DeclaredResources.DeclaredLock;
import dev.holdfast.local.ShownLock.Group;
import dev.holdfast.local.ShownLock.LockVerdict;
import dev.holdfast.local.ShownLock.PodState;
import dev.holdfast.local.ShownLock.PodVerdict;
import dev.holdfast.local.ShownLock.ShownNode;
import dev.holdfast.local.ShownLock.ShownRedis;
import dev.holdfast.local.ShownLock.ShownShards;
import dev.holdfast.local.SidecarApi.LockAnswer;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Diagnoses a local lock for the web UI: whether it needs attention, and why each pod does or does not hold it. The
 * messages match those of the kubectl plugin. Most of the plugin's findings require Kubernetes and cannot occur here.
 * For the rest, a test checks both implementations against {@code clients/kubectl/testdata/examples.json}.
 */
final class LockDiagnosis {
    /**
     * How much longer than {@code leaseDuration} plus {@code lockDelay} a failover may take before it is reported as a
     * problem.
     */
    private static final Duration GRACE = Duration.ofSeconds(10);

    private final DeclaredLock lock;
    private final DistributedLockSpec spec;
    private final LockTurns turns;
    private final List<LockAnswer> answers;
    private final Instant started;
    private final Instant now;
    private final Instant freeSince;
    private final int nodes;
    private final ShardOwners owners;
    private final List<PodVerdict> pods;

    /**
     * The observed state of one pod.
     *
     * @param runs whether its sidecar process is alive
     * @param answer the lock state that its sidecar reported, or null if it did not respond
     */
    record SeenPod(
            String name,
            SidecarApi api,
            boolean runs,
            @Nullable LockAnswer answer) {}

    /**
     * Diagnoses a lock from the latest poll of its pods.
     *
     * @param nodes the number of Redis nodes in the lock's node set
     * @param started when the local cluster was started
     */
    LockDiagnosis(DeclaredLock lock, int nodes, LockTurns turns, List<SeenPod> seen, Instant started, Instant now) {
        this.lock = lock;
        this.nodes = nodes;
        this.turns = turns;
        this.started = started;
        this.now = now;
        spec = lock.spec();
        answers = seen.stream().map(SeenPod::answer).filter(Objects::nonNull).toList();
        freeSince = turns.lastRelease().orElse(started);
        owners = new ShardOwners(Objects.requireNonNullElse(spec.shards(), 0), turns.holders());
        pods = seen.stream()
                .map(this::judge)
                .sorted(Comparator.comparing(PodVerdict::state).thenComparing(PodVerdict::pod))
                .toList();
    }

    ShownLock shown(List<ShownNode> inspected) {
        var set = lock.nodeSet().name();
        var restless = owners.restless(turns.turns(), now);
        return new ShownLock(
                lock.namespace(),
                lock.name(),
                started,
                spec.mode().name(),
                spec.holders(),
                DurationText.format(spec.leaseDuration()),
                DurationText.format(spec.lockDelay()),
                spec.suspends(),
                assess(restless),
                in(READY).size(),
                pods,
                spec.preferred().isEmpty() ? null : "the operator has not said whether the best pod holds it",
                turns.holders(),
                freeSince,
                spec.suspends() ? started : null,
                turns.withGaps(),
                turns.transitions(),
                isShards() ? new ShownShards(owners.of(), owners.withoutOwner(), restless.shards()) : null,
                new ShownRedis(
                        set.equals(PodContract.CLUSTER_NODE_SET) ? null : set, votes(), nodes / 2 + 1, inspected));
    }

    private PodVerdict judge(SeenPod pod) {
        var answer = pod.answer();
        if (isShards() && !owners.shardsOf(pod.name()).isEmpty()) {
            return verdict(pod, HOLDS, ShardOwners.named(owners.shardsOf(pod.name())));
        }
        if (!pod.runs()) {
            return verdict(pod, CANNOT, "its sidecar has not started");
        }
        if (spec.mode() == Mode.Mutex) {
            return verdict(pod, READY, "acquires keys on demand");
        }
        if (answer == null) {
            return verdict(pod, CANNOT, "its sidecar does not answer");
        }
        if (answer.fencingToken() == null) {
            return whyNotHeld(pod, answer);
        }
        return turns.holders().stream()
                .filter(turn -> turn.pod().equals(pod.name()))
                .findAny()
                .map(turn -> verdict(pod, HOLDS, "for " + span(turn.since())))
                .orElseGet(() ->
                        verdict(pod, CANNOT, "another pod has taken the lock, and its sidecar has not reported since"));
    }

    private PodVerdict whyNotHeld(SeenPod pod, LockAnswer answer) {
        if (answer.isStopping()) {
            return verdict(pod, ENDED, "its sidecar stops");
        }
        if (!answer.isStandingBy()) {
            var report = CandidateReport.noQuorum(answer.nodesReachable(), nodes, nodes / 2 + 1);
            return verdict(pod, CANNOT, report.message());
        }
        if (spec.suspends()) {
            // The lock has been suspended since the sidecars started, so none of them has campaigned.
            return verdict(pod, PAUSED, "the lock is paused");
        }
        if (isShards()) {
            // The API does not report whether a pod has asked for shards. One that has gets some within seconds, unless
            // there are none to spare.
            return owners.hasNoneToSpare()
                    ? verdict(pod, READY, "takes part, and has no shard")
                    : verdict(pod, CANNOT, "its application does not ask for shards with GET /v1/locks/" + lock.name());
        }
        // The API does not report whether a sidecar is campaigning. But here all sidecars check the health of the same
        // application, so if a lock with a quorum stays free, that check must be failing.
        var health = spec.appHealth();
        if (health != null && turns.holders().isEmpty() && isFreeFor(Duration.ZERO)) {
            var check = health.httpGet();
            return verdict(pod, CANNOT, "its application does not answer GET :" + check.port() + check.path());
        }
        return verdict(pod, READY, "can take over");
    }

    private PodVerdict verdict(SeenPod pod, PodState state, String why) {
        var api = pod.api();
        return new PodVerdict(
                pod.name(),
                state,
                why,
                state == CANNOT,
                "127.0.0.1:" + api.port(),
                // These pods have no labels.
                spec.preferred().isEmpty() ? null : spec.preferred().size() + " (no entry matches)",
                state == HOLDS && !isShards()
                        ? "curl -X POST " + api.url() + "/v1/locks/" + lock.name() + "/resign"
                        : null);
    }

    private LockVerdict assess(ShardOwners.RestlessShards restless) {
        if (spec.suspends()) {
            return idle("paused for " + span(started));
        }
        if (voting() <= nodes / 2) {
            return needsYou(votes());
        }
        if (!restless.shards().isEmpty()) {
            return needsYou(have(restless.shards()) + " lost an owner " + restless.times()
                    + " times in 10 min, which points to a poison message");
        }
        if (isShards()) {
            return owners.withoutOwner().isEmpty() ? allOwned() : unowned(owners.withoutOwner());
        }
        if (!turns.holders().isEmpty()) {
            return held();
        }
        if (in(READY).isEmpty()) {
            return withoutCandidate("");
        }
        if (spec.mode() == Mode.Mutex) {
            return fine(null);
        }
        if (isFreeFor(GRACE)) {
            return needsYou("pods campaign, but none acquires it");
        }
        return spec.lockDelay().isZero() || turns.turns().isEmpty()
                ? idle("a pod is about to acquire it")
                : idle("a pod is about to acquire it, but may have to wait for the lockDelay of "
                        + span(spec.lockDelay()));
    }

    private LockVerdict held() {
        if (in(CANNOT).isEmpty() || !in(READY).isEmpty()) {
            return fine(null);
        }
        int empty = spec.holders() - in(HOLDS).size();
        return spec.holders() > 1 && empty > 0
                ? needsYou(empty + (empty == 1 ? " slot" : " slots") + " without a holder; " + commonestFault())
                : fine("no other pod can take over: " + in(CANNOT).getFirst().why());
    }

    private LockVerdict allOwned() {
        if (!in(CANNOT).isEmpty()) {
            return fine("all shards have an owner; " + commonestFault());
        }
        int asking = in(HOLDS).size() + in(READY).size();
        return fine(
                asking > owners.of()
                        ? asking + " pods share " + owners.of() + " shards, so more pods add no speed"
                        : null);
    }

    private LockVerdict unowned(List<Integer> vacant) {
        var lack = vacant.size() == owners.of() ? "no shard has an owner; " : have(vacant) + " no owner; ";
        if (in(HOLDS).isEmpty()) {
            return withoutCandidate(lack);
        }
        if (!isFreeFor(GRACE)) {
            return fine("pods are about to acquire " + ShardOwners.named(vacant));
        }
        return needsYou(lack
                + (in(CANNOT).isEmpty()
                        ? "the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit"
                        : commonestFault() + "; the others send more=false, or their sidecars lack CPU"));
    }

    private LockVerdict withoutCandidate(String lack) {
        return in(CANNOT).isEmpty() ? idle("no pod uses it now") : needsYou(lack + commonestFault());
    }

    /** Describes the most common reason why pods cannot hold the lock. In a tie, the first reason wins. */
    private String commonestFault() {
        var counts = in(CANNOT).stream().collect(groupingBy(PodVerdict::why, LinkedHashMap::new, counting()));
        var most = Collections.max(counts.entrySet(), Map.Entry.comparingByValue());
        int living = pods.size() - in(ENDED).size();
        return living == 1 ? most.getKey() : most.getValue() + " of " + living + " pods: " + most.getKey();
    }

    private List<PodVerdict> in(PodState state) {
        return pods.stream().filter(pod -> pod.state() == state).toList();
    }

    private boolean isShards() {
        return spec.mode() == Mode.Shards;
    }

    /**
     * Whether the lock has been available for at least the given time. The count starts once {@code leaseDuration} and
     * {@code lockDelay} have passed, because the lease of a vanished holder must expire first.
     */
    private boolean isFreeFor(Duration time) {
        return !now.isBefore(
                freeSince.plus(spec.leaseDuration()).plus(spec.lockDelay()).plus(time));
    }

    private int voting() {
        return answers.stream().mapToInt(LockAnswer::nodesReachable).max().orElse(0);
    }

    private String votes() {
        return answers.isEmpty() ? "no sidecar answers" : voting() + " of " + nodes + " Redis nodes vote";
    }

    private String span(Instant since) {
        return span(Duration.between(since, now));
    }

    /** Formats a duration with a single unit, rounded down, such as {@code 45 s} or {@code 3 min}. */
    static String span(Duration span) {
        if (span.toSeconds() < 100) {
            return Math.max(0, span.toSeconds()) + " s";
        }
        if (span.toMinutes() < 100) {
            return span.toMinutes() + " min";
        }
        return span.toHours() < 48 ? span.toHours() + " h" : span.toDays() + " days";
    }

    private static String have(List<Integer> shards) {
        return ShardOwners.named(shards) + (shards.size() == 1 ? " has" : " have");
    }

    private static LockVerdict needsYou(String why) {
        return new LockVerdict(Group.NEEDS_YOU, why);
    }

    private static LockVerdict fine(@Nullable String why) {
        return new LockVerdict(Group.FINE, why);
    }

    private static LockVerdict idle(String why) {
        return new LockVerdict(Group.IDLE, why);
    }
}
