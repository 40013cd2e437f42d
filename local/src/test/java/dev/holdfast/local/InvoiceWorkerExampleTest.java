package dev.holdfast.local;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.jdbc.PostgresServer;
import dev.holdfast.kit.Executables;
import dev.holdfast.local.InvoiceWorkers.Entry;
import dev.holdfast.local.LocalCluster.Pod;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Kills and freezes parts of the example invoice-worker. Each invoice must be paid once, and by the holder. */
@Tag("slice-examples")
@PostgresServer.Required
@Timeout(180)
class InvoiceWorkerExampleTest {
    private static final Duration REPLY = Duration.ofSeconds(5);

    /**
     * Replaces psql. At the first call of pay.sql, it freezes itself and the {@code timeout} that would kill it. This
     * is the worst moment, because the worker has checked the lock and has not paid yet.
     */
    private static final String STALLING_PSQL = """
        #!/usr/bin/env bash
        PATH=${PATH#*:}
        if [[ $* == *pay.sql* ]] && mkdir "$STALL" 2>/dev/null; then
            echo "$$ $PPID" >"$STALL/processes.new"
            mv "$STALL/processes.new" "$STALL/processes"
            kill -STOP $PPID $$
        fi
        exec psql "$@"
        """;

    @TempDir
    Path scratch;

    private InvoiceWorkers example;

    @BeforeEach
    void prepare() throws Exception {
        assumeTrue(Executables.has("wget"), "install wget");
        example = InvoiceWorkers.prepare(3, scratch);
    }

    @AfterEach
    void close() throws Exception {
        if (example != null) {
            example.close();
        }
    }

    @Test
    void paysEachInvoiceOnceDespiteFaults() throws Exception {
        var producer = example.startProducer();
        for (var pod : example.pods()) {
            example.startWorker(pod, Map.of());
        }
        example.awaitEntries(0, 3, _ -> true);

        // The worker restarts. Its sidecar keeps running, so the pod keeps the lock.
        var holder = holder();
        example.worker(holder).kill();
        var before = newest();
        int paid = example.ledger().size();
        example.startWorker(holder, Map.of());
        assertThat(example.awaitEntries(paid, 3, _ -> true))
                .extracting(Entry::token)
                .isEqualTo(before.token());

        handOver(pod -> pod.process().kill());
        for (var pod : example.pods()) {
            if (!pod.process().isAlive()) {
                pod.start();
            }
        }

        var suspended = handOver(pod -> example.signal("STOP", pod));
        paid = example.ledger().size();
        example.signal("CONT", suspended);
        example.awaitEntries(paid, 3, entry -> !entry.pod().equals(suspended.name()));

        var frozen = handOver(pod -> pod.process().freeze());
        frozen.process().thaw();

        // A rollout stops the worker first, and then its sidecar.
        handOver(pod -> {
            var worker = example.worker(pod);
            RestartableProcess.stopAll(List.of(worker), Duration.ofSeconds(10));
            assertThat(worker.onExit().get(1, TimeUnit.SECONDS)).isZero();
            RestartableProcess.stopAll(List.of(pod.process()), Duration.ofSeconds(10));
        });

        RestartableProcess.stopAll(List.of(producer), Duration.ofSeconds(10));
        example.awaitAllPaid();
        assertThat(example.verify()).isEmpty();
        assertThat(example.sql("SELECT count(*) FROM invoice"))
                .containsExactly(Integer.toString(example.ledger().size()));
        assertThat(example.ledger().stream().map(Entry::token).distinct()).hasSizeGreaterThanOrEqualTo(5);
        assertThat(example.ledger()).extracting(Entry::token).isSorted();
    }

    @Test
    void databaseRefusesAWorkerThatStalledBeforeItsPayment() throws Exception {
        var producer = example.startProducer();
        var stalled = example.pods().getFirst();
        handoverTo(stalled);
        long token = requireNonNull(stalled.api().pollLock("invoices", REPLY).fencingToken());
        var tools = Files.createDirectory(scratch.resolve("tools"));
        assertThat(Files.writeString(tools.resolve("psql"), STALLING_PSQL)
                        .toFile()
                        .setExecutable(true))
                .isTrue();
        var stall = scratch.resolve("stall");
        example.startWorker(stalled, Map.of("STALL", stall.toString(), "PATH", tools + ":" + example.path()));
        var note = stall.resolve("processes");
        await().atMost(Duration.ofSeconds(20)).until(() -> Files.exists(note));
        var processes = Arrays.stream(Files.readString(note).strip().split(" "))
                .map(Long::valueOf)
                .toList();

        for (var pod : example.pods()) {
            if (!pod.equals(stalled)) {
                example.startWorker(pod, Map.of());
            }
        }
        stalled.api().resign("invoices", REPLY);
        example.awaitEntries(0, 2, entry -> !entry.pod().equals(stalled.name()));
        InvoiceWorkers.signal("CONT", processes.subList(0, 1));

        await().atMost(Duration.ofSeconds(20))
                .untilAsserted(() -> assertThat(example.output(stalled)).contains("refused: token " + token));
        InvoiceWorkers.signal("CONT", processes);
        // The worker can hold the lock and pay again.
        var ledger = example.ledger();
        assertThat(ledger).noneMatch(entry -> entry.token() <= token);
        handoverTo(stalled);
        example.awaitEntries(ledger.size(), 1, entry -> entry.pod().equals(stalled.name()));
        RestartableProcess.stopAll(List.of(producer), Duration.ofSeconds(10));
        example.awaitAllPaid();
        assertThat(example.verify()).isEmpty();
    }

    /** Makes sure that verify.sql can fail. */
    @Test
    void verifyFindsEachKindOfError() throws Exception {
        example.sql("INSERT INTO fence VALUES ('invoices', 100)");
        var entry = "INSERT INTO ledger (invoice, amount, token, pod) VALUES ";
        var wrong = new LinkedHashMap<String, String>();
        wrong.put("one token, several pods", entry + "(1, 5, 7, 'a'), (2, 5, 7, 'b')");
        wrong.put("a token below an earlier one", entry + "(1, 5, 8, 'a'), (2, 5, 7, 'b')");
        wrong.put("paid more than once", entry + "(1, 5, 7, 'a'), (2, 5, 7, 'a'), (1, 5, 8, 'b')");
        wrong.put("marked as paid, but not in the ledger", entry + "(1, 5, 7, 'a')");
        wrong.put("in the ledger, but not marked or with another amount", entry + "(1, 6, 7, 'a'), (2, 5, 7, 'a')");
        wrong.put("a token that has not passed the fence", entry + "(1, 5, 7, 'a'), (2, 5, 101, 'a')");
        for (var each : wrong.entrySet()) {
            example.sql("TRUNCATE ledger, invoice RESTART IDENTITY");
            example.sql("INSERT INTO invoice (customer, amount, paid) VALUES ('one', 5, true), ('two', 5, true)");
            example.sql(each.getValue());
            assertThat(example.verify())
                    .as(each.getKey())
                    .singleElement()
                    .asString()
                    .startsWith(each.getKey() + "|");
        }
        example.sql("TRUNCATE ledger");
        example.sql(entry + "(1, 5, 7, 'a'), (2, 5, 8, 'b')");
        assertThat(example.verify()).isEmpty();
    }

    /** Breaks the holder, and waits until another pod pays with a greater token. Returns the old holder. */
    private Pod handOver(Fault fault) throws Exception {
        var from = holder();
        var before = newest();
        int paid = example.ledger().size();
        fault.strike(from);
        var next = example.awaitEntries(paid, 3, entry -> !entry.pod().equals(from.name()));
        assertThat(next.token()).isGreaterThan(before.token());
        return from;
    }

    /**
     * Makes other holders resign until this pod holds the lock. A holder keeps the lock until its lease expires, so
     * this asks each one only once.
     */
    private void handoverTo(Pod pod) {
        var asked = new HashSet<Long>();
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            for (var other : example.pods()) {
                var lock = other.api().pollLock("invoices", REPLY);
                if (!other.equals(pod) && lock.held() && asked.add(requireNonNull(lock.fencingToken()))) {
                    other.api().resign("invoices", REPLY);
                }
            }
            return pod.api().pollLock("invoices", REPLY).held();
        });
    }

    /** Returns the pod that paid last. */
    private Pod holder() {
        var name = newest().pod();
        return example.pods().stream()
                .filter(pod -> pod.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private Entry newest() {
        return List.copyOf(example.ledger()).getLast();
    }

    @FunctionalInterface
    private interface Fault {
        void strike(Pod pod) throws Exception;
    }
}
