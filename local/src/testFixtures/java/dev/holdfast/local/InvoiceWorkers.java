package dev.holdfast.local;

import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;

import dev.holdfast.jdbc.PostgresServer;
import dev.holdfast.kit.Signals;
import dev.holdfast.local.LocalCluster.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Runs the example invoice-worker without a cluster. It uses the example's scripts and SQL, real sidecars, and a real
 * PostgreSQL.
 */
final class InvoiceWorkers implements AutoCloseable {
    private static final Path FOLDER = Path.of("..", "examples", "invoice-worker");
    private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(40);

    record Entry(long invoice, long token, String pod) {
        static Entry of(String row) {
            var fields = row.split("\\|");
            return new Entry(Long.parseLong(fields[0]), Long.parseLong(fields[1]), fields[2]);
        }
    }

    private final ProcessSupervisor processSupervisor;
    private final PostgresServer postgres;
    private final SqlSession session;
    private final ExampleCluster cluster;
    private final Path files;
    private final Map<Pod, RestartableProcess> workers = new HashMap<>();

    private InvoiceWorkers(
            ProcessSupervisor processSupervisor, PostgresServer postgres, ExampleCluster cluster, Path files)
            throws Exception {
        this.processSupervisor = processSupervisor;
        this.postgres = postgres;
        this.session = SqlSession.postgres(postgres);
        this.cluster = cluster;
        this.files = files;
    }

    /** Starts the database and the sidecars, but no worker. */
    static InvoiceWorkers prepare(int pods, Path files) throws Exception {
        unpack(files);
        var processSupervisor = new ProcessSupervisor();
        var postgres = PostgresServer.start(new Ports().allocate());
        postgres.run(files.resolve("schema.sql"));
        return new InvoiceWorkers(
                processSupervisor, postgres, ExampleCluster.of(FOLDER.resolve("lock.yaml"), pods), files);
    }

    /** Writes the files of the example's ConfigMaps. */
    static void unpack(Path files) throws Exception {
        for (var name : List.of("sql.yaml", "worker.yaml")) {
            for (var manifest : ExampleCluster.manifests(FOLDER.resolve(name))) {
                for (var file : manifest.path("data").properties()) {
                    Files.writeString(
                            files.resolve(file.getKey()), file.getValue().asText());
                }
            }
        }
    }

    List<Pod> pods() {
        return cluster.pods();
    }

    RestartableProcess startProducer() throws Exception {
        var script = ExampleCluster.manifests(FOLDER.resolve("producer.yaml"))
                .getFirst()
                .at("/spec/template/spec/containers/0/command/2")
                .asText();
        var producer = new RestartableProcess(
                processSupervisor, "producer", List.of("bash", "-c", script), environment(Map.of()));
        producer.start();
        return producer;
    }

    RestartableProcess startWorker(Pod pod, Map<String, String> more) throws Exception {
        var scratch = Files.createDirectories(files.resolve(pod.name()));
        var environment = environment(more);
        environment.put("TMPDIR", scratch.toString());
        var script = files.resolve("worker.sh").toString();
        var worker = cluster.startApplication("worker-" + pod.name(), pod, List.of("bash", script), environment);
        workers.put(pod, worker);
        return worker;
    }

    private Map<String, String> environment(Map<String, String> more) {
        var environment = new HashMap<>(postgres.environment());
        environment.put("SQL", files.toString());
        environment.putAll(more);
        return environment;
    }

    /** Returns the {@code PATH} on which the workers find psql. */
    String path() {
        return requireNonNull(postgres.environment().get("PATH"));
    }

    RestartableProcess worker(Pod pod) {
        return requireNonNull(workers.get(pod));
    }

    String output(Pod pod) throws Exception {
        return cluster.output(worker(pod));
    }

    /** Sends {@code STOP} or {@code CONT} to all processes of a pod, as if its machine were suspended. */
    void signal(String signal, Pod pod) throws Exception {
        var processes = new ArrayList<>(List.of(pod.process().pid(), worker(pod).pid()));
        ProcessHandle.of(worker(pod).pid()).stream()
                .flatMap(ProcessHandle::descendants)
                .map(ProcessHandle::pid)
                .forEach(processes::add);
        signal(signal, processes);
    }

    /** Some of the processes may have already ended. */
    static void signal(String signal, List<Long> processes) throws Exception {
        if (signal.equals("CONT")) {
            Signals.sendIfAlive(signal, processes);
        } else {
            Signals.send(signal, processes);
        }
    }

    List<String> sql(String statement) {
        return session.run(statement);
    }

    List<Entry> ledger() {
        return session.run("SELECT invoice, token, pod FROM ledger ORDER BY entry").stream()
                .map(Entry::of)
                .toList();
    }

    /** Waits until {@code count} matching entries follow the first {@code after} entries. Returns the first of them. */
    Entry awaitEntries(int after, int count, Predicate<Entry> matches) {
        return await().atMost(AWAIT_TIMEOUT)
                .until(() -> ledger().stream().skip(after).filter(matches).toList(), found -> found.size() >= count)
                .getFirst();
    }

    void awaitAllPaid() {
        await().atMost(AWAIT_TIMEOUT)
                .until(() ->
                        sql("SELECT id FROM invoice WHERE NOT paid LIMIT 1").isEmpty());
    }

    /** Runs verify.sql, and returns the errors that it finds. */
    List<String> verify() throws Exception {
        return postgres.run(files.resolve("verify.sql"));
    }

    @Override
    public void close() throws IOException {
        session.close();
        cluster.close();
        postgres.close();
        processSupervisor.close();
    }
}
