package dev.holdfast.e2e;

import static dev.holdfast.e2e.Site.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** Runs the manifests and commands for traffic in docs/leader.md, in the order of the page. */
@OnCluster
@Tag("slice-traffic")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class TrafficPageE2eTest {

    private static final String PAYMENTS = "payments";
    private static final String DEPLOYMENT = "examples/leader-election/deployment.yaml";
    private static final String LOOP = "    while (1) {\n";

    /** While this file exists, the server drains after SIGTERM. The pod's other folders are read-only. */
    private static final String DRAIN = "/dev/shm/drain";

    private final Installation installation;
    private final Kube kube;
    private UserShell shell;

    TrafficPageE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("traffic");
    }

    @BeforeAll
    void startThePods(@TempDir Path folder) throws IOException {
        installation.install();
        shell = UserShell.in(folder, installation, kube);
        String example = Images.substituteImages(Project.read(Project.ROOT.resolve(DEPLOYMENT)));
        assertThat(example).containsOnlyOnce(LOOP);
        String draining = "    $SIG{TERM} = sub { close $server; sleep 1 while -e '%s'; exit 0 };\n".formatted(DRAIN);
        shell.write(DEPLOYMENT, example.replace(LOOP, draining + LOOP));

        var start = section("Send traffic to the holder");
        kube.apply(start.blocks("yaml").getFirst());
        shell.run(start.blocks("sh").getFirst());
    }

    @AfterAll
    void end() {
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void serviceOfTheLockReachesOnlyTheHolder() {
        String call = section("Send traffic to the holder").blocks("sh").getLast();

        awaitOnlyHolder(PAYMENTS, () -> shell.run(call));
        assertThat(shell.run(call)).contains("\"leads\":true");
    }

    @Test
    @Order(2)
    void exampleWithAServiceKeepsNoCallerAtTheFormerHolder() {
        assertKeepAliveCallerFollows(PAYMENTS);
    }

    @Test
    @Order(3)
    void exampleWithAGateKeepsNoCallerAtTheFormerHolder() {
        Example.named("readiness-gate").applyTo(kube);

        assertKeepAliveCallerFollows("ledger");
        shell.run("kubectl delete deployment ledger");
    }

    @Test
    @Order(4)
    void ownServiceReachesOnlyTheHolderFromOutside() {
        var outside = section("Reach the holder from outside the cluster");
        kube.apply(outside.blocks("yaml").getFirst());
        String proxy = outside.blocks("sh").getFirst().replace("/default/", "/" + kube.namespace() + "/");

        awaitOnlyHolder(PAYMENTS, () -> shell.run(proxy));
        // The cluster has no load balancer, so this calls the port to which one would forward.
        String nodePort = pods(PAYMENTS).getFirst().getStatus().getHostIP() + ":"
                + kube.resource("v1", "Service", "payments-public").at("/spec/ports/0/nodePort");
        awaitOnlyHolder(PAYMENTS, () -> call(PAYMENTS, nodePort));
    }

    @Test
    @Order(5)
    void drainingHolderKeepsTheLockByDefault() {
        String old = deleteHolderAndLetItDrain();

        Site.sleep(Workers.LEASE.plusSeconds(1));

        assertThat(stateIn(old).path("held").asBoolean()).isTrue();
        endDrain(old);
    }

    @Test
    @Order(6)
    void standbyServesWhileAHolderThatResignedDrains() {
        shell.run(section("Resign before a long shutdown").blocks("sh").getFirst());
        String old = deleteHolderAndLetItDrain();

        assertThat(awaitOnlyHolder(PAYMENTS, () -> call(PAYMENTS, PAYMENTS))).isNotEqualTo(old);

        // This request runs in the old server's container, so it fails if that has ended.
        assertThat(stateIn(old).path("held").asBoolean(true)).isFalse();
        endDrain(old);
    }

    @Test
    @Order(7)
    void afterTheRestartWithAGateAnOrdinaryServiceReachesOnlyTheHolder() {
        shell.run("kubectl expose deployment payments --name ordinary --port 80 --target-port http");

        shell.run(
                section("Keep your Services with a readiness gate").blocks("sh").getFirst());

        eventually("a gate in each pod")
                .untilAsserted(() -> assertThat(pods(PAYMENTS))
                        .hasSize(3)
                        .noneMatch(pod -> pod.getSpec().getReadinessGates().isEmpty()));
        String holder = awaitOnlyHolder(PAYMENTS, () -> call(PAYMENTS, "ordinary"));
        assertThat(podsWith(PAYMENTS, "Ready")).containsExactly(holder);
    }

    /** One curl sends all requests, so it uses its first connection for as long as the server leaves that open. */
    private void assertKeepAliveCallerFollows(String lock) {
        String old = awaitOnlyHolder(lock, () -> call(lock, lock));
        // sed ends at the first response of another pod.
        String calls = """
                sed '/%2$s/!q' < <(exec curl -sN --rate 2/s http://%1$s \\
                    --next -s -o /dev/null -d '{"standDown":"5s"}' $HOLDFAST_URL/v1/locks/%1$s/resign \\
                    --next -sN -m 2 'http://%1$s/[1-50]' 2>/dev/null)
                kill $! || true
                """.formatted(lock, old);

        List<String> responders = kube.exec(old, "app", "bash", "-c", calls)
                .lines()
                .map(TrafficPageE2eTest::responder)
                .toList();

        assertThat(responders).first().isEqualTo(old);
        assertThat(responders).last().isNotEqualTo(old).isEqualTo(awaitOnlyHolder(lock, () -> call(lock, lock)));
    }

    /** Waits until three servers run, and five calls in a row reach the holder among them. Returns the holder. */
    private String awaitOnlyHolder(String lock, Supplier<String> call) {
        eventually("responses of only the holder of " + lock).ignoreExceptions().untilAsserted(() -> {
            assertThat(podsWith(lock, "ContainersReady")).hasSize(3);
            for (int i = 0; i < 5; i++) {
                assertThat(podsWith(lock, "holdfast.dev/" + lock)).containsExactly(responder(call.get()));
            }
        });
        return podsWith(lock, "holdfast.dev/" + lock).getFirst();
    }

    private String deleteHolderAndLetItDrain() {
        String holder = awaitOnlyHolder(PAYMENTS, () -> call(PAYMENTS, PAYMENTS));
        kube.exec(holder, "app", "touch", DRAIN);
        // The grace period outlasts each wait of this test, so that its end cannot be what moves the lock.
        shell.run("kubectl delete pod --wait=false --grace-period 300 " + holder);
        return holder;
    }

    /** Removes the file in the background, because the container's end would fail a command that still runs. */
    private void endDrain(String pod) {
        kube.exec(pod, "app", "sh", "-c", "(sleep 1; rm " + DRAIN + ") >/dev/null 2>&1 &");
    }

    private JsonNode stateIn(String pod) {
        return Kube.json(kube.exec(pod, "app", "sh", "-c", "curl -sf $HOLDFAST_URL/v1/locks/payments"));
    }

    private String call(String fromApp, String address) {
        String pod = podsWith(fromApp, "ContainersReady").getFirst();
        return kube.exec(pod, "app", "curl", "-sf", "-m", "2", "http://" + address);
    }

    private static String responder(String response) {
        return Kube.json(response).path("pod").asText();
    }

    private List<String> podsWith(String app, String condition) {
        return pods(app).stream()
                .filter(pod -> Payments.condition(pod, condition).equals("True"))
                .map(pod -> pod.getMetadata().getName())
                .toList();
    }

    private List<Pod> pods(String app) {
        return kube.pods("app", app).stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .toList();
    }

    private static ManualSection section(String heading) {
        return ManualSection.of("leader.md", heading);
    }
}
