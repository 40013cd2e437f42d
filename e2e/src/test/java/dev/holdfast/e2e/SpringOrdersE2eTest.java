package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.Shop.Run;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs the example spring-orders under continuous payments, through a rollout, a freeze and a kill. No scheduled run may
 * be doubled, and no update may be lost. ShedLock's JDBC provider runs beside ours, and meets the same faults.
 */
@OnCluster
@Tag("slice-java-libraries")
class SpringOrdersE2eTest extends NamespacePerExample {

    private static final Duration PATIENCE = Duration.ofMinutes(4);
    private static final List<String> TASKS = List.of("report", "holdfast", "jdbc");
    private static final int CALM_ROUNDS = 2;

    /** The stalled payments have their own amounts. All others pay 1. */
    private static final int FROZEN_AMOUNT = 1000;

    private static final int KILLED_AMOUNT = 2000;

    /** Without the optimizing compiler, three JVMs start much sooner on two cores. */
    private static final String SETTINGS = """
                    env:
                      - name: SPRING_PROFILES_ACTIVE
                        value: shedlock
                      - name: JAVA_TOOL_OPTIONS
                        value: -XX:TieredStopAtLevel=1
          """;

    private final List<Long> calmRounds = new ArrayList<>();
    private final Shop shop;
    private final NodeShell shell;

    SpringOrdersE2eTest(Installation installation) {
        super(installation);
        createNamespace("orders");
        shop = new Shop(kube);
        shell = NodeShell.start(kube, Images.app());
    }

    @Test
    void doublesNoRunAndLosesNoUpdate() {
        try (shop) {
            try {
                step("start", this::start);
                step("rollout", this::rollOut);
                step("freeze", this::freeze);
                step("kill", this::kill);
            } finally {
                shop.saveLogs(Project.ROOT.resolve("e2e/target/spring-orders"));
            }
            assertNoRunIsDoubled();
            assertProvidersAgree();
            assertNoUpdateIsLost();
        }
    }

    /** After each step, payments must go on through some undisturbed rounds. */
    private void step(String name, Runnable action) {
        long began = System.nanoTime();
        action.run();
        int acknowledged = shop.acknowledgedPayments().size();
        long first = shop.currentRound() + 1;
        patiently("undisturbed rounds").until(() -> shop.currentRound() >= first + CALM_ROUNDS);
        LongStream.range(first, first + CALM_ROUNDS).forEach(calmRounds::add);
        assertThat(shop.acknowledgedPayments()).as("payments after the " + name).hasSizeGreaterThan(acknowledged);
        measurements.add(
                name + ", and " + CALM_ROUNDS + " undisturbed rounds", Duration.ofNanos(System.nanoTime() - began));
    }

    private void start() {
        installation.load(Project.imageTar("examples/spring-orders"));
        // PostgreSQL must not end the frozen transaction, so that only the fence can stop it.
        Example.named("spring-orders")
                .applyTo(
                        kube,
                        yaml -> yaml.replace("session_timeout=10s", "session_timeout=5min")
                                .replace(
                                        "          env:\n            - name: SPRING",
                                        SETTINGS + "            - name: SPRING"));
        patiently("three ready pods").until(shop::hasThreeReadyPods);
        shop.startCustomers();
        patiently("the first payment").until(() -> !shop.acknowledgedPayments().isEmpty());
    }

    private void rollOut() {
        List<String> old = names(shop.pods());
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName(Shop.APP)
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"revision\":\"2\"}}}}}");
        patiently("the old pods are gone")
                .until(() -> names(shop.pods()).stream().noneMatch(old::contains));
        patiently("three ready pods").until(shop::hasThreeReadyPods);
    }

    private void freeze() {
        List<Pod> frozen = stallHolders(FROZEN_AMOUNT);
        String session = shop.stalledPayments().getFirst();
        frozen.forEach(pod -> shell.signal("STOP", pod, "app"));
        resumeDatabaseAndAwaitSuccessors(frozen);
        Pod leader = frozen.getFirst();
        assertThat(shop.stateOf(session)).as("the frozen payment").containsExactly("idle in transaction");

        // A thawed scheduler starts its overdue runs at once. ShedLock refuses them only while their locks are held.
        shop.stallRuns();
        patiently("other pods hold both tasks").until(shop::podsOfUnfinishedRuns, pods -> pods.size() == 2);
        frozen.forEach(pod -> shell.signal("CONT", pod, "app"));
        patiently("the fence refuses the thawed payment")
                .until(() -> shop.log(name(leader)).contains("StaleTokenException: a newer holder of \"orders/1\" "));
        shop.resume();

        assertThat(shop.payments(FROZEN_AMOUNT)).isZero();
        patiently("three ready pods").until(shop::hasThreeReadyPods);
        System.out.println("frozen: " + names(frozen));
    }

    /** This comes last, so that the test need not wait for the new pods. */
    private void kill() {
        List<Pod> killed = stallHolders(KILLED_AMOUNT);
        for (Pod pod : killed) {
            // The sidecar goes first, so that it cannot release anything for the application.
            String processes = shell.processes(pod, "holdfast") + " " + shell.processes(pod, "app");
            shell.run(pod, "kill -KILL " + processes);
            kube.forceDelete(name(pod));
        }
        resumeDatabaseAndAwaitSuccessors(killed);

        assertThat(shop.payments(KILLED_AMOUNT)).isZero();
        assertThat(names(killed)).allSatisfy(pod -> assertThat(shop.log(pod)).doesNotContain("graceful shutdown"));
        System.out.println("killed: " + names(killed));
    }

    /**
     * Stalls the leader in a payment for order 1, between its read and its write. Also stalls the runs of both
     * providers. Returns the pods that do these three things, the leader first. At least one pod is not among them.
     */
    private List<Pod> stallHolders(int amount) {
        String leader = shop.runs("report").getLast().pod();
        Set<String> holders = patiently("a round in which one pod holds nothing")
                .until(() -> stallRunsWith(leader), pods -> !pods.isEmpty());
        Pod pod = shop.pod(leader);
        shop.stallPayment(pod, amount);
        patiently("the leader is in its payment")
                .until(() -> !shop.stalledPayments().isEmpty());
        List<Pod> pods = new ArrayList<>(List.of(pod));
        holders.stream().filter(each -> !each.equals(leader)).forEach(each -> pods.add(shop.pod(each)));
        return pods;
    }

    /** Returns the leader and the pods whose runs are stalled, or nothing if these are all three. */
    private Set<String> stallRunsWith(String leader) {
        shop.stallRuns();
        Set<String> holders = new HashSet<>(
                patiently("both providers run their task").until(shop::podsOfUnfinishedRuns, pods -> pods.size() == 2));
        holders.add(leader);
        if (holders.size() < 3) {
            return holders;
        }
        shop.resume();
        return Set.of();
    }

    /** Each task and order 1 can go on in another pod only when the leases of the broken pods have expired. */
    private void resumeDatabaseAndAwaitSuccessors(List<Pod> broken) {
        long round = shop.currentRound();
        assertThat(shop.runs("report").getLast().pod()).as("the leader").isEqualTo(name(broken.getFirst()));
        assertThat(shop.stalledPayments()).hasSize(1);
        long paid = shop.paid(1);
        shop.resume();
        for (String task : TASKS) {
            patiently("another pod runs " + task)
                    .until(
                            () -> shop.runs(task).getLast(),
                            run -> run.round() > round && !names(broken).contains(run.pod()));
        }
        patiently("another pod takes a payment for order 1").until(() -> shop.paid(1) > paid);
    }

    /** A pod that replaces a killed one may run a task before it is ready, so its log may be missing. */
    private void assertNoRunIsDoubled() {
        for (String task : TASKS) {
            List<Run> stored = shop.runs(task);
            List<Run> logged = shop.loggedRuns(task);
            long rounds = stored.getLast().round() - stored.getFirst().round() + 1;
            System.out.printf(
                    "%s: %d runs stored and %d logged in %d rounds%n", task, stored.size(), logged.size(), rounds);

            assertThat(stored).as(task).extracting(Run::round).doesNotHaveDuplicates();
            assertThat(logged).as(task).extracting(Run::round).doesNotHaveDuplicates();
            assertThat(logged)
                    .as("the logs of " + task)
                    .containsAll(stored.stream()
                            .filter(run -> run.round() <= calmRounds.getLast() && shop.hasLog(run.pod()))
                            .toList());
        }
    }

    private void assertProvidersAgree() {
        assertThat(shop.tasksOfTheJdbcProvider()).containsExactly("jdbc");
        for (String task : TASKS) {
            assertThat(shop.runs(task)).as(task).extracting(Run::round).containsAll(calmRounds);
        }
        System.out.printf("each task ran once in each of %d undisturbed rounds%n", calmRounds.size());
    }

    private void assertNoUpdateIsLost() {
        List<Long> acknowledged = shop.acknowledgedPayments();
        List<Long> committed = shop.committed();
        System.out.printf(
                "payments: %d acknowledged, %d committed; other responses: %s%n",
                acknowledged.size(), committed.size(), shop.failures());

        assertThat(shop.ordersThatDifferFromTheirPayments()).isEmpty();
        assertThat(acknowledged).doesNotHaveDuplicates().isSubsetOf(committed);
    }

    private static ConditionFactory patiently(String what) {
        return await(what).atMost(PATIENCE).pollDelay(Duration.ZERO).pollInterval(Duration.ofMillis(500));
    }

    private static List<String> names(List<Pod> pods) {
        return pods.stream().map(SpringOrdersE2eTest::name).toList();
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }
}
