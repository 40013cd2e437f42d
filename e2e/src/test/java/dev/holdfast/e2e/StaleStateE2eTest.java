package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/**
 * Breaks the holder so that its sidecar cannot report the loss. Measures how long Kubernetes still shows the old holder
 * and hides the next one.
 */
@OnCluster
@Tag("slice-sidecar")
@TestInstance(Lifecycle.PER_CLASS)
class StaleStateE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration OUTAGE = Duration.ofSeconds(10);

    /** The limit in docs/guarantees.md#when-kubernetes-shows-an-old-holder, if the API server and the operator are up. */
    private static final Duration HIDDEN_AT_MOST = Duration.ofSeconds(5);

    private static final String NAME = "beacon";
    private static final List<String> FROZEN = List.of("writer", "app", "holdfast");

    private final Measurements measured = new Measurements();
    private final AvailabilityCases cases = new AvailabilityCases("stale");
    private final Installation installation;
    private final Kube kube;
    private final NodeShell shell;
    private Workload workload;

    StaleStateE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("stale");
        shell = NodeShell.start(kube, Images.app());
    }

    @BeforeAll
    void install() {
        installation.install();
        workload = Workload.withService(kube, NAME).apply();
        workload.awaitRollout(3, 1);
    }

    @AfterAll
    void printResults() {
        System.out.printf(
                "%nstale state; lease %s%n%s%n%s%nstale writes refused: %s%n",
                Workload.LEASE, cases, measured, workload.writes().refused());
        kube.deleteNamespaceAsync();
    }

    @Test
    void nextHolderIsShownIfTheSidecarIsKilled() {
        hidden("the holder's sidecar is killed", shell::killSidecarWithoutResume);

        awaitOneShown();
    }

    @Test
    void nextHolderIsShownIfThePodIsCutOff() {
        Pod cut = holder();

        hidden("the holder's network is cut", holder -> {
            shell.setNetworkConnected(holder, "app", false);
            awaitOtherThan(holder);
        });
        try {
            awaitOneShown();
        } finally {
            shell.setNetworkConnected(cut, "app", true);
        }
        assertStaysShown();
    }

    /** For the rest of the cluster, this looks like a stopped machine before it is declared lost. */
    @Test
    void nextHolderIsShownIfThePodIsFrozen() {
        Pod frozen = holder();

        hidden("the holder's pod is frozen", holder -> {
            FROZEN.forEach(container -> shell.signal("STOP", holder, container));
            awaitOtherThan(holder);
        });
        try {
            awaitOneShown();
        } finally {
            FROZEN.forEach(container -> shell.signal("CONT", frozen, container));
        }
        assertStaysShown();
    }

    @Test
    void nextHolderIsShownAfterAnApiServerOutage() {
        Duration hidden =
                hidden("resignation while the API server is down for " + OUTAGE.toSeconds() + " s", holder -> {
                    String application = shell.processes(holder, "app").split(" ", -1)[0];
                    shell.freezeApiServer(
                            OUTAGE,
                            holder,
                            "nsenter -t " + application + " -n curl -sf -X POST -d '{\"standDown\":\"5s\"}'"
                                    + " http://127.0.0.1:4040/v1/locks/" + NAME + "/resign");
                });

        // The next holder starts when the last lease has expired, up to a whole lease later.
        assertThat(hidden)
                .isGreaterThan(OUTAGE.minus(Workload.LEASE))
                .isLessThan(OUTAGE.plus(HIDDEN_AT_MOST).plus(HIDDEN_AT_MOST));
        awaitOneShown();
    }

    /** A volume with the file of a deleted lock never changes again. The other locks must not depend on it. */
    @Test
    void podsStayUpToDateIfOneOfTheirLocksIsDeletedWithItsNodes() {
        kube.apply(Images.substituteImages("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata:
                  name: spare
                spec:
                  nodes: 3
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata:
                  name: spare
                spec:
                  nodeSet: spare
                """));
        Workload pair = Workload.withService(kube, "pair");
        kube.apply(pair.manifest().replace("holdfast.dev/locks: pair", "holdfast.dev/locks: pair,spare"));
        pair.awaitRollout(3, 1);
        kube.delete("DistributedLock", "spare");
        kube.delete("RedisNodeSet", "spare");
        await("the Secrets of the lock and of its nodes are gone")
                .atMost(PATIENCE)
                .until(() -> Stream.of("holdfast-spare-lock", "holdfast-spare-credentials")
                        .allMatch(name -> kube.resource("v1", "Secret", name).isMissingNode()));

        JsonNode holder = pair.lock().at("/status/holder");
        String next = pair.readyPods().stream()
                .filter(pod -> !pod.equals(holder.path("pod").asText()))
                .findFirst()
                .orElseThrow();
        kube.annotate(
                holder.path("pod").asText(),
                "resign.holdfast.dev/pair",
                holder.path("fencingToken").asText() + " " + next);

        await("the requested hand-over")
                .atMost(PATIENCE)
                .until(() -> pair.lock().at("/status/holder/fencingToken").asLong()
                        > holder.path("fencingToken").asLong());
    }

    /**
     * Returns how long the Service hid the next holder: from its first direct answer to its first answer through the
     * Service.
     */
    private Duration hidden(String what, Consumer<Pod> action) {
        awaitOneShown();
        Pod before = holder();
        long token = workload.lock().at("/status/holder/fencingToken").asLong();
        List<Pod> pods = workload.pods();
        int refused = workload.writes().refused().size();
        try (ServiceCaller caller = ServiceCaller.of(kube, NAME, pods)) {
            long began = System.nanoTime();
            action.accept(before);
            await("the Service reaches the next holder")
                    .atMost(PATIENCE)
                    .ignoreExceptions() // The API server may be down.
                    .until(() -> caller.log().firstResponseAfterToken(token) != null);
            Duration took = Duration.ofNanos(System.nanoTime() - began);
            CallLog log = caller.log();
            cases.add(what, took, log, workload, refused);
            long direct = pods.stream()
                    .map(pod -> caller.log(pod).firstResponseAfterToken(token))
                    .filter(Objects::nonNull)
                    .mapToLong(Long::longValue)
                    .min()
                    .orElseThrow();
            Duration hidden =
                    Duration.ofMillis(Math.max(0, Objects.requireNonNull(log.firstResponseAfterToken(token)) - direct));
            measured.add(what + ", next holder hidden", hidden);
            return hidden;
        }
    }

    private Pod holder() {
        return workload.pods().stream()
                .filter(pod -> workload.holders().contains(pod.getMetadata().getName()))
                .findFirst()
                .orElseThrow();
    }

    private void awaitOtherThan(Pod pod) {
        await("another holder")
                .atMost(PATIENCE)
                .until(() -> workload.podsWithHolderLabel().stream()
                        .anyMatch(name -> !name.equals(pod.getMetadata().getName())));
    }

    /** Waits until the pods' conditions, their labels and the Service's endpoint all show the lock's holder. */
    private void awaitOneShown() {
        await("one holder, shown everywhere").atMost(PATIENCE).untilAsserted(() -> {
            List<String> shown =
                    List.of(workload.lock().at("/status/holder/pod").asText());
            assertThat(workload.holders()).isEqualTo(shown);
            assertThat(workload.podsWithHolderLabel()).isEqualTo(shown);
            assertThat(workload.endpoints()).isEqualTo(shown);
            assertThat(workload.stateIn(shown.getFirst()).path("held").asBoolean())
                    .isTrue();
        });
    }

    /** Checks that the old holder does not take the lock back when it returns. */
    private void assertStaysShown() {
        await("three ready pods")
                .atMost(PATIENCE)
                .until(() -> workload.readyPods().size() == 3);
        awaitOneShown();
        List<String> holding = workload.ofRevision(1).stream()
                .filter(pod -> workload.stateIn(pod).path("held").asBoolean())
                .toList();
        assertThat(holding).hasSize(1);
    }
}
