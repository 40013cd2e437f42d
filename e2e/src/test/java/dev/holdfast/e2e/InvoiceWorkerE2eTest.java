package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/** Breaks the holder in the example invoice-worker. Each invoice must be paid once, and by the holder. */
@OnCluster
@Tag("slice-examples")
@TestInstance(Lifecycle.PER_CLASS)
class InvoiceWorkerE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final String WORKER = "worker";
    private static final String SIDECAR = "holdfast";

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final NodeShell shell;
    private final ExamplePods workers;
    private final Ledger ledger;

    InvoiceWorkerE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("invoices");
        shell = NodeShell.start(kube, Images.app());
        workers = new ExamplePods(kube, "invoice-worker", WORKER);
        ledger = new Ledger(kube);
    }

    @BeforeAll
    void install() {
        installation.install();
        long began = System.nanoTime();
        Example.named("invoice-worker").applyTo(kube);
        ledger.awaitAfter(0, _ -> true);
        measured.add("apply the example, three invoices paid", Duration.ofNanos(System.nanoTime() - began));
        await("three running pods")
                .atMost(PATIENCE)
                .until(() -> workers.all().size() == 3 && workers.all().stream().allMatch(this::runs));
    }

    @AfterEach
    void workersContinueAndNoPaymentIsWrong() {
        await("three running pods")
                .atMost(PATIENCE)
                .until(() -> workers.all().size() == 3 && workers.all().stream().allMatch(this::runs));
        Ledger.Entry before = ledger.newest();
        ledger.awaitAfter(before.entry(), _ -> true);
        assertThat(verified()).isEmpty();
        assertThat(ledger.entries()).extracting(Ledger.Entry::token).isSorted();
        assertThat(ledger.entries()).extracting(Ledger.Entry::invoice).doesNotHaveDuplicates();
    }

    @AfterAll
    void printResults() {
        System.out.printf("%ninvoices paid: %,d%n%s%n", ledger.entries().size(), measured);
        kube.deleteNamespaceAsync();
    }

    /** The kubelet restarts the worker's container. The sidecar keeps running, so the pod keeps the lock. */
    @Test
    void podKeepsTheLockIfItsWorkerIsKilled() {
        Ledger.Entry before = ledger.newest();
        int restarts = restarts(before.pod());

        shell.signal("KILL", workers.named(before.pod()), WORKER);

        await("the container restarts").atMost(PATIENCE).until(() -> restarts(before.pod()) > restarts);
        Ledger.Entry next = ledger.awaitAfter(ledger.newest().entry(), _ -> true);
        assertThat(next.token()).isEqualTo(before.token());
        assertThat(next.pod()).isEqualTo(before.pod());
    }

    @Test
    void frozenPodDoesNotPayWhenItThaws() throws InterruptedException {
        Pod frozen = handOver("freeze of the holder's pod, another pays", holder -> {
            shell.signal("STOP", holder, WORKER);
            shell.signal("STOP", holder, SIDECAR);
        });
        Thread.sleep(LEASE);
        long last = ledger.newest().entry();

        shell.signal("CONT", frozen, WORKER);
        shell.signal("CONT", frozen, SIDECAR);

        assertThat(ledger.awaitAfter(last, _ -> true).pod()).isNotEqualTo(name(frozen));
    }

    @Test
    void anotherPodPaysIfTheHolderIsCutOff() {
        Pod cut = handOver(
                "the holder is cut off, another pays", holder -> shell.setNetworkConnected(holder, WORKER, false));
        shell.setNetworkConnected(cut, WORKER, true);
    }

    /** Runs the commands of the example's README. */
    @Test
    void frozenWorkerDoesNotPayAfterAHandover() {
        Pod frozen = handOver("the worker frozen and its lock handed over, another pays", holder -> {
            kube.exec(name(holder), WORKER, "pkill", "-STOP", "-f", "worker.sh");
            kube.exec(
                    name(holder),
                    WORKER,
                    "sh",
                    "-c",
                    "wget -qO- --post-data '{\"standDown\":\"30s\"}' $HOLDFAST_URL/v1/locks/invoices/resign");
        });
        long last = ledger.newest().entry();

        kube.exec(name(frozen), WORKER, "pkill", "-CONT", "-f", "worker.sh");

        assertThat(ledger.awaitAfter(last, _ -> true).pod()).isNotEqualTo(name(frozen));
    }

    @Test
    void databaseRefusesAStalePayment() {
        String stale = "psql -X -v token=1 -v invoice=1 -v pod=nobody -f /sql/pay.sql 2>&1 || true";

        assertThat(kube.exec(name(holder()), WORKER, "sh", "-c", stale)).contains("refused: token 1 is stale");
    }

    @Test
    void workersContinueAfterADatabaseCrash() {
        long last = ledger.newest().entry();

        shell.signal("KILL", workers.named("invoices-database-0"), "postgres");

        ledger.awaitAfter(last, _ -> true);
    }

    @Test
    void newPodPaysAfterARollout() {
        Set<String> before = new HashSet<>(
                workers.all().stream().map(InvoiceWorkerE2eTest::name).toList());
        long began = System.nanoTime();

        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName("invoice-worker")
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"revision\":\"2\"}}}}}");

        await("three new pods")
                .atMost(PATIENCE)
                .until(() -> kube.pods("app", "invoice-worker").size() == 3
                        && workers.all().stream()
                                .map(InvoiceWorkerE2eTest::name)
                                .noneMatch(before::contains)
                        && workers.all().stream().allMatch(this::runs));
        measured.add("rollout of three workers", Duration.ofNanos(System.nanoTime() - began));
        Ledger.Entry next = ledger.awaitAfter(ledger.newest().entry(), _ -> true);
        assertThat(before).doesNotContain(next.pod());
    }

    /** Breaks the holder's pod, and waits until another pod pays with a greater token. Returns the broken pod. */
    private Pod handOver(String what, Consumer<Pod> fault) {
        Pod from = holder();
        Ledger.Entry before = ledger.newest();
        long began = System.nanoTime();
        fault.accept(from);
        Ledger.Entry next =
                ledger.awaitAfter(before.entry(), entry -> !entry.pod().equals(name(from)));
        measured.add(what, Duration.ofNanos(System.nanoTime() - began));
        assertThat(next.token()).isGreaterThan(before.token());
        return from;
    }

    private Pod holder() {
        return workers.named(ledger.newest().pod());
    }

    /** Runs verify.sql in a worker's pod, and returns the errors that it finds. */
    private List<String> verified() {
        return kube.exec(name(holder()), WORKER, "psql", "-XAtq", "-f", "/sql/verify.sql")
                .lines()
                .toList();
    }

    private int restarts(String pod) {
        return workers.named(pod).getStatus().getContainerStatuses().stream()
                .filter(status -> status.getName().equals(WORKER))
                .mapToInt(ContainerStatus::getRestartCount)
                .sum();
    }

    private boolean runs(Pod pod) {
        return Payments.condition(pod, "ContainersReady").equals("True");
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }
}
