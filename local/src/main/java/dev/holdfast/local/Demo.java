package dev.holdfast.local;

import dev.holdfast.contract.DurationText;
import dev.holdfast.local.HolderWatch.Sample;
import dev.holdfast.local.LocalCluster.Pod;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Implements {@code ./holdfast demo}. It kills and freezes parts of a running cluster, and fails if the lock violates a
 * guarantee.
 */
final class Demo {
    /**
     * How much longer than {@code leaseDuration} a failover may take on a busy laptop. A fifth of this is usually
     * enough.
     */
    private static final Duration TAKE_OVER_SLACK = Duration.ofMillis(500);

    private static final Duration HANDOVER_LIMIT = Duration.ofMillis(500);
    private static final int RESIGNATIONS = 3;
    /**
     * The wait after each resignation. A pod does not campaign for one second after it resigns, and the next step needs
     * all pods to campaign.
     */
    private static final Duration STAND_DOWN = Duration.ofMillis(1200);

    private static final Duration REPLY = Duration.ofSeconds(5);

    private final Screen screen;
    private final LocalCluster cluster;
    private final DeclaredResources.DeclaredLock lock;
    private final Duration lease;
    private final HolderWatch watch = new HolderWatch();
    private final Ledger ledger = new Ledger();

    /** A minimal fenced resource. It remembers the highest fencing token that it has seen, and rejects lower ones. */
    static final class Ledger {
        private long greatest;

        synchronized boolean accepts(long token) {
            greatest = Math.max(greatest, token);
            return token == greatest;
        }
    }

    Demo(Screen screen, LocalCluster cluster) {
        this.screen = screen;
        this.cluster = cluster;
        this.lock = cluster.resources().locks().getFirst();
        this.lease = lock.spec().leaseDuration();
    }

    void run() throws LocalFailure {
        var startedAt = System.nanoTime();
        try (watch) {
            watch.start(lock.name(), cluster.pods());
            var first = elect();
            var second = killHolder(first);
            var third = resign(second);
            var fourth = freezeHolder(third);
            loseNode(fourth);
        } catch (LocalFailure e) {
            var broken = new ArrayList<>(List.of(String.valueOf(e.getMessage())));
            broken.addAll(watch.violations());
            throw new LocalFailure(String.join("; ", broken));
        }
        screen.step("never two holders");
        var violations = watch.violations();
        require(violations.isEmpty(), String.join("; ", violations));
        screen.done("%,d answers in %s, compared from outside"
                .formatted(watch.count(), Screen.seconds(since(startedAt, System.nanoTime()))));
        screen.line("");
        screen.line("  " + screen.green("Everything held.") + " Try it yourself: ./holdfast local");
    }

    private Sample elect() throws LocalFailure {
        screen.step("elect, leaseDuration " + DurationText.format(lease));
        var holder = watch.await("a first holder", 0, Duration.ofSeconds(10), Sample::held);
        requireToken(holder);
        screen.done(holder.pod() + " holds, token " + holder.token());
        return holder;
    }

    private Sample killHolder(Sample holder) throws LocalFailure {
        screen.step("kill -9 " + holder.pod());
        var pod = cluster.pod(holder.pod());
        var next = silence(holder, pod.program()::kill);
        pod.start();
        return next;
    }

    /**
     * Makes the holder resign several times, and checks the median hand-over time. A single measurement would be
     * skewed, because the first hand-over in a new JVM also loads classes.
     */
    private Sample resign(Sample holder) throws LocalFailure {
        screen.step("resign, median of " + RESIGNATIONS);
        warmUp(holder);
        watch.sampleOften(true);
        var times = new ArrayList<Duration>();
        var last = holder;
        for (int i = 0; i < RESIGNATIONS; i++) {
            int seen = watch.count();
            var resignedAt = System.nanoTime();
            try {
                cluster.pod(last.pod()).api().resign(lock.name(), last.token(), REPLY);
            } catch (IOException e) {
                throw new LocalFailure("resigning failed: " + e.getMessage());
            }
            var next = watch.await("a hand-over", seen, REPLY, successorOf(last));
            requireSuccessor(last, next);
            times.add(since(resignedAt, next.receivedAt()));
            last = next;
            Program.pause(STAND_DOWN);
        }
        watch.sampleOften(false);
        times.sort(null);
        holds(last, times.get(RESIGNATIONS / 2), HANDOVER_LIMIT);
        return last;
    }

    private Sample freezeHolder(Sample holder) throws LocalFailure {
        screen.step("freeze " + holder.pod());
        var pod = cluster.pod(holder.pod());
        var frozenAt = System.nanoTime();
        var next = silence(holder, pod.program()::freeze);
        thaw(pod, frozenAt);
        screen.step("write with old token");
        require(!ledger.accepts(holder.token()), "the resource accepted a stale write");
        screen.done("refused: " + holder.token() + " is below " + next.token());
        return next;
    }

    private void thaw(Pod pod, long frozenAt) throws LocalFailure {
        screen.step("thaw " + pod.name());
        // Another pod has taken over, so the lease has expired already. The pause adds a margin.
        Program.pause(Duration.ofMillis(300));
        watch.sampleOften(true);
        int seen = watch.count();
        pod.program().thaw();
        // A request sent while the pod was frozen blocks, so its response is the first one after the thaw.
        Predicate<Sample> answer = sample -> sample.pod().equals(pod.name()) && sample.sentAt() - frozenAt > 0;
        watch.await("an answer of the thawed " + pod.name(), seen, REPLY, answer);
        Program.pause(Duration.ofMillis(500));
        watch.sampleOften(false);
        var answers = watch.after(seen, answer);
        require(answers.stream().noneMatch(Sample::held), pod.name() + " said after the thaw that it holds");
        screen.done("it never says that it holds, in " + answers.size() + " answers");
    }

    private void loseNode(Sample holder) throws LocalFailure {
        var node = cluster.nodes().getFirst();
        screen.step("kill -9 " + node.program().name());
        int seen = watch.count();
        node.program().kill();
        var calm = lease.plusSeconds(1);
        Program.pause(calm);
        requireUnmoved(holder, seen);
        screen.done(holder.pod() + " still holds after " + Screen.seconds(calm) + ", on the other Redis nodes");
        screen.step("start it again, empty");
        var startedAt = System.nanoTime();
        node.start();
        awaitAllNodes(holder);
        requireUnmoved(holder, seen);
        screen.done("it votes again after " + Screen.seconds(since(startedAt, System.nanoTime())) + " of quarantine");
    }

    private void requireUnmoved(Sample holder, int seen) throws LocalFailure {
        var answers = watch.after(seen, sample -> sample.pod().equals(holder.pod()));
        require(
                !answers.isEmpty() && answers.stream().allMatch(sample -> sample.token() == holder.token()),
                holder.pod() + " lost the lock with one Redis node");
    }

    private void awaitAllNodes(Sample holder) throws LocalFailure {
        var api = cluster.pod(holder.pod()).api();
        var quarantine = lock.nodeSet().spec().maxLeaseDuration();
        var patience = quarantine.multipliedBy(2).plusSeconds(5);
        var startedAt = System.nanoTime();
        try {
            while (api.lock(lock.name(), REPLY).nodesReachable()
                    < cluster.nodes().size()) {
                require(
                        since(startedAt, System.nanoTime()).compareTo(patience) < 0,
                        "the restarted Redis node does not vote again");
                Program.pause(Duration.ofMillis(50));
            }
        } catch (IOException e) {
            throw new LocalFailure("no answer from " + api.url() + ": " + e.getMessage());
        }
    }

    /**
     * Warms up each follower with a resign request, which it rejects. The first POST in a JVM loads classes, and that
     * must not be part of the measured hand-over time.
     */
    private void warmUp(Sample holder) {
        for (var pod : cluster.pods()) {
            if (!pod.name().equals(holder.pod())) {
                try {
                    pod.api().resign(lock.name(), REPLY);
                } catch (IOException _) {
                    // The follower responds with 409, as expected.
                }
            }
        }
    }

    @FunctionalInterface
    private interface Fault {
        void strike() throws LocalFailure;
    }

    /**
     * Kills or freezes the holder, checks that another pod takes over once the lease has expired, and returns the new
     * holder.
     */
    private Sample silence(Sample holder, Fault fault) throws LocalFailure {
        watch.sampleOften(true);
        int seen = watch.count();
        var silencedAt = System.nanoTime();
        watch.silenced(holder.pod(), silencedAt);
        fault.strike();
        var limit = lease.plus(TAKE_OVER_SLACK);
        var next = watch.await("a take-over", seen, limit, successorOf(holder));
        watch.sampleOften(false);
        requireSuccessor(holder, next);
        holds(next, since(silencedAt, next.receivedAt()), limit);
        return next;
    }

    private void holds(Sample holder, Duration after, Duration limit) throws LocalFailure {
        var took = Screen.millis(after);
        require(
                after.compareTo(limit) <= 0,
                holder.pod() + " holds only after " + took + ", later than " + Screen.millis(limit));
        screen.done(holder.pod() + " holds after " + took + ", token " + holder.token());
    }

    private static Predicate<Sample> successorOf(Sample holder) {
        return sample -> sample.held() && !sample.pod().equals(holder.pod());
    }

    private void requireSuccessor(Sample before, Sample next) throws LocalFailure {
        requireToken(next);
        require(next.token() > before.token(), "token " + next.token() + " is not above " + before.token());
    }

    private void requireToken(Sample holder) throws LocalFailure {
        require(holder.token() > 0, holder.pod() + " holds without a token");
        require(ledger.accepts(holder.token()), "the holder's own write was refused");
    }

    private static Duration since(long start, long end) {
        return Duration.ofNanos(end - start);
    }

    private static void require(boolean holds, String otherwise) throws LocalFailure {
        if (!holds) {
            throw new LocalFailure(otherwise);
        }
    }
}
