package dev.holdfast.local;

import dev.holdfast.contract.DurationText;
import dev.holdfast.local.LiveTable.TableRow;
import dev.holdfast.local.LocalCluster.Pod;
import dev.holdfast.local.LocalFailure.Usage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Implements {@code ./holdfast local}, which runs a local cluster and displays its state until Ctrl-C. */
final class Local {
    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(250);
    private static final Duration REPLY = Duration.ofMillis(500);

    private final Screen screen;
    private final LocalCluster cluster;
    private final LiveTable table;

    Local(Screen screen, LocalCluster cluster) {
        this.screen = screen;
        this.cluster = cluster;
        this.table = new LiveTable(screen);
    }

    static void requireFreePorts(Options options) throws Usage {
        if (!Ports.canListen(new InetSocketAddress(options.listen(), 0))) {
            throw new Usage("--listen is " + options.listen().getHostAddress()
                    + ", which is no address of this machine; write one of its addresses, or 0.0.0.0 for all");
        }
        for (int pod = 0; pod < options.pods(); pod++) {
            int port = options.portOf(pod);
            if (port + 1 > 65_535) {
                throw new Usage("pod-" + pod + " would listen on port " + port + "; choose a lower --port");
            }
            for (int wanted : List.of(port, port + 1)) {
                if (!Ports.isFree(wanted) || !Ports.canListen(new InetSocketAddress(options.listen(), wanted))) {
                    throw new Usage("port " + wanted + " of pod-" + pod + " is taken; choose another with --port");
                }
            }
        }
    }

    /** Polls the cluster and updates the terminal table and the web UI, until a signal closes the cluster. */
    void run(int portOfPage) throws LocalFailure {
        var locks = new ShownLocks(cluster, Instant.now());
        try (var page = new PageServer(portOfPage, locks::shown)) {
            announce(page.url());
            cluster.programs().forEach(this::restartWhenItEnds);
            while (!cluster.isClosed()) {
                var rows = rows(cluster, REPLY);
                locks.saw(rows, Instant.now());
                table.show(rows);
                Program.pause(BETWEEN_LOOKS);
            }
        } catch (IOException e) {
            throw new LocalFailure("cannot listen on any port of 127.0.0.1 for the page: " + e.getMessage());
        }
    }

    private void announce(String page) {
        for (var lock : cluster.resources().locks()) {
            screen.line("  lock " + lock.name() + ", leaseDuration "
                    + DurationText.format(lock.spec().leaseDuration()));
            if (lock.spec().shards() != null) {
                screen.line("    " + lock.spec().shards()
                        + " shards, for the pods that ask: curl $HOLDFAST_URL/v1/locks/" + lock.name());
            }
            if (!lock.spec().preferred().isEmpty()) {
                screen.line("    prefer has no effect here, because these pods have no labels");
            }
        }
        for (var pod : cluster.pods()) {
            screen.line("  " + pod.name() + "  HOLDFAST_URL=" + pod.api().url());
        }
        if (!cluster.listen().equals(Ports.LOOPBACK)) {
            screen.line("  the same ports are open on " + cluster.listen().getHostAddress() + ", without a login");
        }
        for (var node : cluster.nodes()) {
            screen.line("  " + node.program().name() + "  " + node.address());
        }
        screen.line("  see the locks at " + page);
        screen.line("  logs in " + cluster.logs() + "; Ctrl-C stops everything");
        screen.line("");
    }

    /** Polls the status of every lock from all pods in parallel, so that a frozen pod does not delay the others. */
    static List<TableRow> rows(LocalCluster cluster, Duration timeout) {
        var answers = cluster.pods().stream()
                .map(pod ->
                        CompletableFuture.supplyAsync(() -> rows(cluster, pod, timeout), Thread::startVirtualThread))
                .toList();
        return answers.stream()
                .flatMap(answer -> answer.join().stream())
                .sorted(Comparator.comparing(TableRow::lock))
                .toList();
    }

    private static List<TableRow> rows(LocalCluster cluster, Pod pod, Duration timeout) {
        try {
            var rows = new ArrayList<TableRow>();
            for (var lock : cluster.resources().locks()) {
                rows.add(new TableRow(pod.name(), lock.name(), pod.api().status(lock.name(), timeout)));
            }
            return rows;
        } catch (IOException _) {
            return cluster.resources().locks().stream()
                    .map(lock -> new TableRow(pod.name(), lock.name(), null))
                    .toList();
        }
    }

    /** Restarts a program one second after it exits, as the kubelet would restart a container. */
    private void restartWhenItEnds(Program program) {
        program.onExit().thenAccept(exitCode -> {
            if (!cluster.isClosed()) {
                // Shells and Java report termination by a signal as exit code 128 plus the signal number.
                var reason = exitCode > 128 ? "signal " + (exitCode - 128) : "exit " + exitCode;
                table.say(program.name() + " ended (" + reason + "); restarting it");
                CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS).execute(() -> restart(program));
            }
        });
    }

    private void restart(Program program) {
        try {
            if (!cluster.isClosed()) {
                program.start();
                restartWhenItEnds(program);
            }
        } catch (LocalFailure e) {
            if (!cluster.isClosed()) {
                table.say(program.name() + ": " + e.getMessage());
            }
        }
    }
}
