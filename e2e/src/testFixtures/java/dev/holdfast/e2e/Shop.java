package dev.holdfast.e2e;

import static java.util.Objects.requireNonNull;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.LogWatch;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Controls the example spring-orders: reads its tables and logs, and runs simulated customers that send payments
 * continuously.
 */
final class Shop implements AutoCloseable {

    static final String APP = "spring-orders";

    /** The period of the example's schedule. A round is the number of a period since 1970. */
    private static final int SCHEDULE_PERIOD_MILLIS = 5000;

    /** A scheduler may be a little early, because its timer and the wall clock drift apart. */
    private static final int SCHEDULER_TOLERANCE_MILLIS = 50;

    /** Prints the status and the response, which is the id of the payment. Its arguments are host, order and amount. */
    private static final String PAY_SCRIPT = """
            pay() {
              response=$(curl -s -m "${4:-2}" -w ' %{http_code}' -d "amount=$3" "http://$1:8080/orders/$2/payments")
              echo "${response##* } ${response% *}"
            }
            """;

    /** A row in the table stall makes a statement wait, so that a fault hits the application at a known point. */
    private static final String STALL_SQL = """
            CREATE TABLE stall (name TEXT);
            CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              WHILE EXISTS (SELECT FROM stall WHERE name = TG_TABLE_NAME) LOOP PERFORM pg_sleep(0.05); END LOOP;
              RETURN NEW;
            END $$;
            CREATE TRIGGER stall BEFORE INSERT ON payment FOR EACH ROW WHEN (NEW.amount > 1) EXECUTE FUNCTION stall();
            CREATE TRIGGER stall BEFORE UPDATE ON run FOR EACH ROW EXECUTE FUNCTION stall();
            """;

    record Run(long round, String pod) {}

    private record Log(LogWatch watch, ByteArrayOutputStream text) {}

    private final Kube kube;
    private final Psql database;
    private final ExamplePods customers;
    private final Map<String, Log> logs = new ConcurrentHashMap<>();

    Shop(Kube kube) {
        this.kube = kube;
        database = new Psql(kube, "orders-database-0");
        customers = new ExamplePods(kube, "customers", "customers");
    }

    /** Starts four customers, two for each of the orders 1 and 2. The application must have created its tables. */
    void startCustomers() {
        database.rows(STALL_SQL);
        String script = PAY_SCRIPT
                + "for order in 1 1 2 2; do while sleep 0.3; do pay %s $order 1; done & done; wait".formatted(APP);
        kube.apply("""
                apiVersion: v1
                kind: Pod
                metadata: {name: customers, labels: {app: customers}}
                spec:
                  terminationGracePeriodSeconds: 0
                  containers:
                    - name: customers
                      image: %s
                      imagePullPolicy: IfNotPresent
                      command:
                        - bash
                        - -c
                        - |
                %s""".formatted(Images.app(), script.indent(10)));
    }

    /** Returns all pods, also those that are ending. From now on, the logs of the ready ones are kept. */
    List<Pod> pods() {
        List<Pod> pods = kube.pods("app", APP);
        pods.stream()
                .filter(Shop::isReady)
                .forEach(pod -> logs.computeIfAbsent(pod.getMetadata().getName(), this::follow));
        return pods;
    }

    Pod pod(String name) {
        return new ExamplePods(kube, APP, "app").named(name);
    }

    boolean hasThreeReadyPods() {
        List<Pod> pods = pods();
        return pods.size() == 3 && pods.stream().allMatch(Shop::isReady);
    }

    private static boolean isReady(Pod pod) {
        return Payments.condition(pod, "Ready").equals("True");
    }

    private Log follow(String pod) {
        var text = new ByteArrayOutputStream();
        return new Log(
                kube.client()
                        .pods()
                        .inNamespace(kube.namespace())
                        .withName(pod)
                        .inContainer("app")
                        .watchLog(text),
                text);
    }

    boolean hasLog(String pod) {
        return logs.containsKey(pod);
    }

    String log(String pod) {
        return requireNonNull(logs.get(pod), pod).text().toString(StandardCharsets.UTF_8);
    }

    void saveLogs(Path folder) {
        try {
            Files.createDirectories(folder);
            for (String pod : logs.keySet()) {
                Files.writeString(folder.resolve(pod + ".log"), log(pod));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the current round, by the cluster's clock. */
    long currentRound() {
        return queryNumber("SELECT " + roundOf("now()"));
    }

    private static String roundOf(String time) {
        return "floor((extract(epoch FROM %s) * 1000 + %d) / %d)"
                .formatted(time, SCHEDULER_TOLERANCE_MILLIS, SCHEDULE_PERIOD_MILLIS);
    }

    /** Returns the stored runs of {@code report}, or of the provider {@code holdfast} or {@code jdbc}, in order. */
    List<Run> runs(String task) {
        String table = task.equals("report") ? "report" : "run WHERE provider = '" + task + "'";
        return database.rows("SELECT %s, pod FROM %s ORDER BY began".formatted(roundOf("began"), table)).stream()
                .map(row -> row.split("\\|"))
                .map(fields -> new Run(Long.parseLong(fields[0]), fields[1]))
                .toList();
    }

    /** Returns the runs that all pods have logged, which includes those that the fence has rolled back. */
    List<Run> loggedRuns(String task) {
        Pattern line = Pattern.compile("Run of " + task + " began at (\\S+Z)");
        return logs.keySet().stream()
                .flatMap(pod -> line.matcher(log(pod))
                        .results()
                        .map(found -> Instant.parse(found.group(1)).toEpochMilli())
                        .map(began -> new Run((began + SCHEDULER_TOLERANCE_MILLIS) / SCHEDULE_PERIOD_MILLIS, pod)))
                .toList();
    }

    List<String> tasksOfTheJdbcProvider() {
        return database.rows("SELECT name FROM shedlock");
    }

    /** Returns the pod of each provider whose last run has not ended. */
    List<String> podsOfUnfinishedRuns() {
        return database.rows("""
                SELECT pod FROM (SELECT DISTINCT ON (provider) * FROM run ORDER BY provider, began DESC) last
                WHERE ended IS NULL""");
    }

    /** Keeps the runs of both providers from ending, and so from releasing their locks, until {@link #resume}. */
    void stallRuns() {
        database.rows("INSERT INTO stall VALUES ('run')");
    }

    /** Sends a pod a payment for order 1, which waits between its read and its write until {@link #resume}. */
    void stallPayment(Pod pod, int amount) {
        database.rows("INSERT INTO stall VALUES ('payment')");
        String payment =
                "pay %s 1 %d 300 >/proc/1/fd/1 2>&1 &".formatted(pod.getStatus().getPodIP(), amount);
        kube.exec("customers", "customers", "bash", "-c", PAY_SCRIPT + payment);
    }

    /** Returns the ids of the database's sessions in which a payment is stalled. */
    List<String> stalledPayments() {
        return database.rows(
                "SELECT pid FROM pg_stat_activity WHERE query LIKE 'insert into payment%' AND wait_event = 'PgSleep'");
    }

    void resume() {
        database.rows("DELETE FROM stall");
    }

    /** Returns the state of a session of the database, or nothing if it has ended. */
    List<String> stateOf(String session) {
        return database.rows("SELECT state FROM pg_stat_activity WHERE pid = " + session);
    }

    long paid(int order) {
        return queryNumber("SELECT paid FROM purchase_order WHERE id = " + order);
    }

    /** Counts the committed payments of this amount. */
    long payments(int amount) {
        return queryNumber("SELECT count(*) FROM payment WHERE amount = " + amount);
    }

    List<Long> committed() {
        return database.rows("SELECT id FROM payment").stream()
                .map(Long::valueOf)
                .toList();
    }

    /** Returns the ids of the payments for which a customer got the status 200. */
    List<Long> acknowledgedPayments() {
        return customers.lines().stream()
                .filter(line -> line.matches("200 \\d+"))
                .map(line -> Long.valueOf(line.substring(4)))
                .toList();
    }

    /** Counts the failed requests by their status. 000 stands for no response. */
    Map<String, Long> failures() {
        return customers.lines().stream()
                .filter(line -> !line.startsWith("200 "))
                .collect(Collectors.groupingBy(line -> line.split(" ", 2)[0], TreeMap::new, Collectors.counting()));
    }

    /** Returns the id, the counter and the sum of the payments of each such order. */
    List<String> ordersThatDifferFromTheirPayments() {
        return database.rows("""
                SELECT o.id, paid, sum(amount) FROM purchase_order o LEFT JOIN payment ON order_id = o.id
                GROUP BY o.id HAVING paid <> coalesce(sum(amount), 0)""");
    }

    private long queryNumber(String query) {
        return Long.parseLong(database.rows(query).getFirst());
    }

    @Override
    public void close() {
        logs.values().forEach(log -> log.watch().close());
    }
}
