package dev.holdfast.local;

import dev.holdfast.contract.DurationText;
import dev.holdfast.local.LauncherException.UsageException;
import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.LocalCluster.Pod;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Implements the launcher script's {@code local} command, which runs a local cluster and displays its state until
 * Ctrl-C.
 */
final class LocalCommand {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);

    private final ConsoleOutput consoleOutput;
    private final LocalCluster cluster;
    private final LiveTable table;

    LocalCommand(ConsoleOutput consoleOutput, LocalCluster cluster) {
        this.consoleOutput = consoleOutput;
        this.cluster = cluster;
        this.table = new LiveTable(consoleOutput);
    }

    static void requireFreePorts(Options options) throws UsageException {
        if (!Ports.canListen(new InetSocketAddress(options.listenAddress(), 0))) {
            throw new UsageException("--listen is " + options.listenAddress().getHostAddress()
                    + ", which is no address of this machine; write one of its addresses, or 0.0.0.0 for all");
        }
        for (int pod = 0; pod < options.podCount(); pod++) {
            int port = options.apiPortOf(pod);
            if (port + 1 > 65_535) {
                throw new UsageException("pod-" + pod + " would listen on port " + port + "; choose a lower --port");
            }
            for (int wanted : List.of(port, port + 1)) {
                if (!Ports.isFree(wanted) || !Ports.canListen(new InetSocketAddress(options.listenAddress(), wanted))) {
                    throw new UsageException(
                            "port " + wanted + " of pod-" + pod + " is taken; choose another with --port");
                }
            }
        }
    }

    /** Polls the cluster and updates the terminal table and the web UI, until a signal closes the cluster. */
    void run(int webUiPort) throws LauncherException {
        var locks = new LockSnapshotStore(cluster, Instant.now());
        try (var page = new WebUiServer(webUiPort, locks::latestSnapshots)) {
            printClusterSummary(page.url());
            cluster.processes().forEach(this::restartOnExit);
            while (!cluster.isClosed()) {
                var rows = pollLockStates(cluster, POLL_TIMEOUT);
                locks.updateFromPoll(rows, Instant.now());
                table.show(rows);
                RestartableProcess.sleep(POLL_INTERVAL);
            }
        } catch (IOException e) {
            throw new LauncherException("cannot listen on any port of 127.0.0.1 for the page: " + e.getMessage());
        }
    }

    private void printClusterSummary(String webUiUrl) {
        for (var lock : cluster.resources().locks()) {
            consoleOutput.printLine("  lock " + lock.name() + ", leaseDuration "
                    + DurationText.format(lock.spec().leaseDuration()));
            if (lock.spec().shards() != null) {
                consoleOutput.printLine("    " + lock.spec().shards()
                        + " shards, for the pods that ask: curl $HOLDFAST_URL/v1/locks/" + lock.name());
            }
            if (!lock.spec().preferred().isEmpty()) {
                consoleOutput.printLine("    prefer has no effect here, because these pods have no labels");
            }
        }
        for (var pod : cluster.pods()) {
            consoleOutput.printLine(
                    "  " + pod.name() + "  HOLDFAST_URL=" + pod.api().url());
        }
        if (!cluster.listenAddress().equals(Ports.LOOPBACK)) {
            consoleOutput.printLine(
                    "  the same ports are open on " + cluster.listenAddress().getHostAddress() + ", without a login");
        }
        for (var node : cluster.redisNodes()) {
            consoleOutput.printLine("  " + node.process().name() + "  " + node.address());
        }
        consoleOutput.printLine("  see the locks at " + webUiUrl);
        consoleOutput.printLine("  logs in " + cluster.logDirectory() + "; Ctrl-C stops everything");
        consoleOutput.printLine("");
    }

    /** Polls the status of every lock from all pods in parallel, so that a frozen pod does not delay the others. */
    static List<PodLockState> pollLockStates(LocalCluster cluster, Duration timeout) {
        var polls = cluster.pods().stream()
                .map(pod -> CompletableFuture.supplyAsync(
                        () -> pollLockStates(cluster, pod, timeout), Thread::startVirtualThread))
                .toList();
        return polls.stream()
                .flatMap(poll -> poll.join().stream())
                .sorted(Comparator.comparing(PodLockState::lock))
                .toList();
    }

    private static List<PodLockState> pollLockStates(LocalCluster cluster, Pod pod, Duration timeout) {
        try {
            var rows = new ArrayList<PodLockState>();
            for (var lock : cluster.resources().locks()) {
                rows.add(new PodLockState(
                        pod.name(), lock.name(), pod.api().readLockStateWithoutSideEffects(lock.name(), timeout)));
            }
            return rows;
        } catch (IOException _) {
            return cluster.resources().locks().stream()
                    .map(lock -> new PodLockState(pod.name(), lock.name(), null))
                    .toList();
        }
    }

    /** Restarts a program one second after it exits, as the kubelet would restart a container. */
    private void restartOnExit(RestartableProcess restartableProcess) {
        restartableProcess.onExit().thenAccept(exitCode -> {
            if (!cluster.isClosed()) {
                // Shells and Java report termination by a signal as exit code 128 plus the signal number.
                var reason = exitCode > 128 ? "signal " + (exitCode - 128) : "exit " + exitCode;
                table.printEvent(restartableProcess.name() + " ended (" + reason + "); restarting it");
                CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS).execute(() -> restart(restartableProcess));
            }
        });
    }

    private void restart(RestartableProcess restartableProcess) {
        try {
            if (!cluster.isClosed()) {
                restartableProcess.start();
                restartOnExit(restartableProcess);
            }
        } catch (LauncherException e) {
            if (!cluster.isClosed()) {
                table.printEvent(restartableProcess.name() + ": " + e.getMessage());
            }
        }
    }
}
