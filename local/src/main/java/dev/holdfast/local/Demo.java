package dev.holdfast.local;

import dev.holdfast.contract.DurationText;
import dev.holdfast.local.LocalCluster.Pod;
import dev.holdfast.local.MutualExclusionMonitor.Sample;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Implements the launcher script's {@code demo} command. It kills and freezes parts of a running cluster, and fails if
 * the lock violates a guarantee.
 */
final class Demo {
    /**
     * How much longer than {@code leaseDuration} a failover may take on a busy laptop. A failover usually takes only
     * about 100 ms longer than the lease.
     */
    private static final Duration MAX_FAILOVER_TIME_BEYOND_LEASE = Duration.ofMillis(500);

    private static final Duration MAX_HAND_OVER_TIME = Duration.ofMillis(500);
    private static final int MEASURED_HAND_OVER_COUNT = 3;
    /**
     * The pause after each resignation. A pod that has resigned does not compete for the lock for one second, and the
     * demo's next step needs all pods to compete.
     */
    private static final Duration POST_RESIGN_DELAY = Duration.ofMillis(1200);

    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(5);

    private final ConsoleOutput consoleOutput;
    private final LocalCluster cluster;
    private final DeclaredResources.DeclaredLock lock;
    private final Duration leaseDuration;
    private final MutualExclusionMonitor monitor = new MutualExclusionMonitor();
    private final FencedResource fencedResource = new FencedResource();

    /**
     * Simulates a resource, such as a database, that checks fencing tokens. It remembers the highest fencing token that
     * it has seen, and rejects lower ones.
     */
    static final class FencedResource {
        private long highestToken;

        synchronized boolean tryWrite(long token) {
            highestToken = Math.max(highestToken, token);
            return token == highestToken;
        }
    }

    Demo(ConsoleOutput consoleOutput, LocalCluster cluster) {
        this.consoleOutput = consoleOutput;
        this.cluster = cluster;
        this.lock = cluster.resources().locks().getFirst();
        this.leaseDuration = lock.spec().leaseDuration();
    }

    void run() throws LauncherException {
        var startedAt = System.nanoTime();
        try (monitor) {
            monitor.start(lock.name(), cluster.pods());
            var first = awaitFirstHolder();
            var second = killHolderAndAwaitFailover(first);
            var third = measureHandOver(second);
            var fourth = freezeHolderAndAwaitFailover(third);
            killAndRestartRedisNode(fourth);
        } catch (LauncherException e) {
            var broken = new ArrayList<>(List.of(String.valueOf(e.getMessage())));
            broken.addAll(monitor.violations());
            throw new LauncherException(String.join("; ", broken));
        }
        consoleOutput.printStep("never two holders");
        var violations = monitor.violations();
        require(violations.isEmpty(), String.join("; ", violations));
        consoleOutput.printSuccess("%,d answers in %s, compared from outside"
                .formatted(
                        monitor.sampleCount(),
                        ConsoleOutput.formatSeconds(durationBetween(startedAt, System.nanoTime()))));
        consoleOutput.printLine("");
        consoleOutput.printLine("  " + consoleOutput.green("Everything held.") + " Try it yourself: ./holdfast local");
    }

    private Sample awaitFirstHolder() throws LauncherException {
        consoleOutput.printStep("elect, leaseDuration " + DurationText.format(leaseDuration));
        var holder = monitor.awaitSample("a first holder", 0, Duration.ofSeconds(10), Sample::held);
        requireFencedWriteSucceeds(holder);
        consoleOutput.printSuccess(holder.pod() + " holds, token " + holder.token());
        return holder;
    }

    private Sample killHolderAndAwaitFailover(Sample holder) throws LauncherException {
        consoleOutput.printStep("kill -9 " + holder.pod());
        var pod = cluster.pod(holder.pod());
        var next = injectFaultAndAwaitFailover(holder, pod.process()::kill);
        pod.start();
        return next;
    }

    /**
     * Makes the holder resign several times, and checks the median hand-over time. A single measurement would be
     * skewed, because the first hand-over in a new JVM also loads classes.
     */
    private Sample measureHandOver(Sample holder) throws LauncherException {
        consoleOutput.printStep("resign, median of " + MEASURED_HAND_OVER_COUNT);
        warmUpResignEndpointOnFollowers(holder);
        monitor.setFastPolling(true);
        var times = new ArrayList<Duration>();
        var last = holder;
        for (int i = 0; i < MEASURED_HAND_OVER_COUNT; i++) {
            int firstSampleIndex = monitor.sampleCount();
            var resignedAt = System.nanoTime();
            try {
                cluster.pod(last.pod()).api().resign(lock.name(), last.token(), RESPONSE_TIMEOUT);
            } catch (IOException e) {
                throw new LauncherException("resigning failed: " + e.getMessage());
            }
            var next =
                    monitor.awaitSample("a hand-over", firstSampleIndex, RESPONSE_TIMEOUT, isHeldByOtherPodThan(last));
            requireFencedWriteWithHigherToken(last, next);
            times.add(durationBetween(resignedAt, next.receivedAtNanos()));
            last = next;
            RestartableProcess.sleep(POST_RESIGN_DELAY);
        }
        monitor.setFastPolling(false);
        times.sort(null);
        checkAndPrintTakeoverTime(last, times.get(MEASURED_HAND_OVER_COUNT / 2), MAX_HAND_OVER_TIME);
        return last;
    }

    private Sample freezeHolderAndAwaitFailover(Sample holder) throws LauncherException {
        consoleOutput.printStep("freeze " + holder.pod());
        var pod = cluster.pod(holder.pod());
        var frozenAt = System.nanoTime();
        var next = injectFaultAndAwaitFailover(holder, pod.process()::freeze);
        thawAndVerifyNotHolding(pod, frozenAt);
        consoleOutput.printStep("write with old token");
        require(!fencedResource.tryWrite(holder.token()), "the resource accepted a stale write");
        consoleOutput.printSuccess("refused: " + holder.token() + " is below " + next.token());
        return next;
    }

    private void thawAndVerifyNotHolding(Pod pod, long frozenAt) throws LauncherException {
        consoleOutput.printStep("thaw " + pod.name());
        // Another pod has taken over, so the lease has expired already. The pause adds a margin.
        RestartableProcess.sleep(Duration.ofMillis(300));
        monitor.setFastPolling(true);
        int firstSampleIndex = monitor.sampleCount();
        pod.process().thaw();
        // Check all requests since the freeze, not only those since the thaw. A request to the frozen pod blocks, and
        // then gets the pod's first response after the thaw.
        Predicate<Sample> isAfterFreeze =
                sample -> sample.pod().equals(pod.name()) && sample.sentAtNanos() - frozenAt > 0;
        monitor.awaitSample("an answer of the thawed " + pod.name(), firstSampleIndex, RESPONSE_TIMEOUT, isAfterFreeze);
        RestartableProcess.sleep(Duration.ofMillis(500));
        monitor.setFastPolling(false);
        var samples = monitor.samplesFrom(firstSampleIndex, isAfterFreeze);
        require(samples.stream().noneMatch(Sample::held), pod.name() + " said after the thaw that it holds");
        consoleOutput.printSuccess("it never says that it holds, in " + samples.size() + " answers");
    }

    private void killAndRestartRedisNode(Sample holder) throws LauncherException {
        var node = cluster.redisNodes().getFirst();
        consoleOutput.printStep("kill -9 " + node.process().name());
        int firstSampleIndex = monitor.sampleCount();
        node.process().kill();
        var observationTime = leaseDuration.plusSeconds(1);
        RestartableProcess.sleep(observationTime);
        requireHolderKeptLock(holder, firstSampleIndex);
        consoleOutput.printSuccess(holder.pod() + " still holds after " + ConsoleOutput.formatSeconds(observationTime)
                + ", on the other Redis nodes");
        consoleOutput.printStep("start it again, empty");
        var startedAt = System.nanoTime();
        node.start();
        awaitAllRedisNodesAvailable(holder);
        requireHolderKeptLock(holder, firstSampleIndex);
        consoleOutput.printSuccess("it votes again after "
                + ConsoleOutput.formatSeconds(durationBetween(startedAt, System.nanoTime())) + " of quarantine");
    }

    private void requireHolderKeptLock(Sample holder, int firstSampleIndex) throws LauncherException {
        var samples =
                monitor.samplesFrom(firstSampleIndex, sample -> sample.pod().equals(holder.pod()));
        require(
                !samples.isEmpty() && samples.stream().allMatch(sample -> sample.token() == holder.token()),
                holder.pod() + " lost the lock with one Redis node");
    }

    private void awaitAllRedisNodesAvailable(Sample holder) throws LauncherException {
        var api = cluster.pod(holder.pod()).api();
        var quarantine = lock.nodeSet().spec().maxLeaseDuration();
        var timeout = quarantine.multipliedBy(2).plusSeconds(5);
        var startedAt = System.nanoTime();
        try {
            while (api.pollLock(lock.name(), RESPONSE_TIMEOUT).nodesReachable()
                    < cluster.redisNodes().size()) {
                require(
                        durationBetween(startedAt, System.nanoTime()).compareTo(timeout) < 0,
                        "the restarted Redis node does not vote again");
                RestartableProcess.sleep(Duration.ofMillis(50));
            }
        } catch (IOException e) {
            throw new LauncherException("no answer from " + api.url() + ": " + e.getMessage());
        }
    }

    /**
     * Warms up each follower with a resign request, which it rejects. The first POST in a JVM loads classes, and that
     * must not be part of the measured hand-over time.
     */
    private void warmUpResignEndpointOnFollowers(Sample holder) {
        for (var pod : cluster.pods()) {
            if (!pod.name().equals(holder.pod())) {
                try {
                    pod.api().resign(lock.name(), RESPONSE_TIMEOUT);
                } catch (IOException _) {
                    // The follower responds with 409, as expected.
                }
            }
        }
    }

    @FunctionalInterface
    private interface Fault {
        void inject() throws LauncherException;
    }

    /**
     * Kills or freezes the holder, checks that another pod takes over once the lease has expired, and returns the new
     * holder.
     */
    private Sample injectFaultAndAwaitFailover(Sample holder, Fault fault) throws LauncherException {
        monitor.setFastPolling(true);
        int firstSampleIndex = monitor.sampleCount();
        var faultAtNanos = System.nanoTime();
        monitor.recordKillOrFreeze(holder.pod(), faultAtNanos);
        fault.inject();
        var limit = leaseDuration.plus(MAX_FAILOVER_TIME_BEYOND_LEASE);
        var next = monitor.awaitSample("a take-over", firstSampleIndex, limit, isHeldByOtherPodThan(holder));
        monitor.setFastPolling(false);
        requireFencedWriteWithHigherToken(holder, next);
        checkAndPrintTakeoverTime(next, durationBetween(faultAtNanos, next.receivedAtNanos()), limit);
        return next;
    }

    private void checkAndPrintTakeoverTime(Sample holder, Duration takeoverTime, Duration limit)
            throws LauncherException {
        var took = ConsoleOutput.formatMillis(takeoverTime);
        require(
                takeoverTime.compareTo(limit) <= 0,
                holder.pod() + " holds only after " + took + ", later than " + ConsoleOutput.formatMillis(limit));
        consoleOutput.printSuccess(holder.pod() + " holds after " + took + ", token " + holder.token());
    }

    private static Predicate<Sample> isHeldByOtherPodThan(Sample holder) {
        return sample -> sample.held() && !sample.pod().equals(holder.pod());
    }

    private void requireFencedWriteWithHigherToken(Sample before, Sample next) throws LauncherException {
        requireFencedWriteSucceeds(next);
        require(next.token() > before.token(), "token " + next.token() + " is not above " + before.token());
    }

    private void requireFencedWriteSucceeds(Sample holder) throws LauncherException {
        require(holder.token() > 0, holder.pod() + " holds without a token");
        require(fencedResource.tryWrite(holder.token()), "the holder's own write was refused");
    }

    private static Duration durationBetween(long start, long end) {
        return Duration.ofNanos(end - start);
    }

    private static void require(boolean condition, String errorMessage) throws LauncherException {
        if (!condition) {
            throw new LauncherException(errorMessage);
        }
    }
}
