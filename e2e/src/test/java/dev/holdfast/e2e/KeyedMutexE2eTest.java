package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/** Checks that only one replica at a time works on an order, even if one is killed. */
@OnCluster
@TestInstance(Lifecycle.PER_CLASS)
class KeyedMutexE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;

    KeyedMutexE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("keys");
    }

    @BeforeAll
    void install() {
        installation.install();
        Example.named("keyed-mutex").applyTo(kube);
    }

    @AfterAll
    void printResults() {
        System.out.println(measured);
        kube.deleteNamespaceAsync();
    }

    @Test
    void onePodAtATimeWorksOnEachOrder() {
        await("all three pods work")
                .atMost(PATIENCE)
                .until(() -> lines().stream().map(Line::pod).distinct().count() == 3);
        int before = lines().size();
        String killed = pods().getFirst().getMetadata().getName();
        List<Line> ofKilled = ofPod(killed);
        long began = System.nanoTime();

        kube.forceDelete(killed);

        await("the other pods work on every order")
                .atMost(PATIENCE)
                .until(() -> lines().stream()
                                        .filter(line -> !line.pod().equals(killed))
                                        .map(Line::order)
                                        .distinct()
                                        .count()
                                == 3
                        && lines().size() > before + 45);
        measured.add("a pod killed, until 45 more lines", Duration.ofNanos(System.nanoTime() - began));

        // The times of log lines do not prove an order, so the test compares tokens. Each token must belong to one pod,
        // and each pod must see rising tokens.
        Map<String, String> podOfToken = new HashMap<>();
        List<List<Line>> logs = new ArrayList<>(List.of(ofKilled));
        pods().forEach(pod -> logs.add(ofPod(pod.getMetadata().getName())));
        for (List<Line> log : logs) {
            Map<String, Line> latest = new HashMap<>();
            for (Line line : log) {
                Line earlier = latest.put(line.order(), line);
                if (line.what().equals("begun")) {
                    assertThat(podOfToken.put(line.order() + line.token(), line.pod()))
                            .as("%s: another pod with the token of %s", Leaders.VIOLATION_LABEL, line)
                            .isNull();
                    assertThat(line.token())
                            .as(Leaders.VIOLATION_LABEL)
                            .isGreaterThan(earlier == null ? 0 : earlier.token());
                } else {
                    assertThat(line).isEqualTo(new Line(line.order(), "done", line.pod(), line.token()));
                    assertThat(earlier).isEqualTo(new Line(line.order(), "begun", line.pod(), line.token()));
                }
            }
        }
        assertThat(podOfToken).hasSizeGreaterThan(20);
    }

    private List<Pod> pods() {
        return kube.pods("app", "orders").stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .toList();
    }

    private List<Line> lines() {
        return pods().stream()
                .flatMap(pod -> ofPod(pod.getMetadata().getName()).stream())
                .toList();
    }

    private List<Line> ofPod(String pod) {
        try {
            String log = kube.client()
                    .pods()
                    .inNamespace(kube.namespace())
                    .withName(pod)
                    .inContainer("work")
                    .getLog();
            return log == null
                    ? List.of()
                    : log.lines()
                            .filter(line -> !line.startsWith("error: "))
                            .map(Line::of)
                            .toList();
        } catch (KubernetesClientException _) {
            return List.of(); // The container has not started.
        }
    }

    /** One log line, such as {@code order-1 begun by orders-1 with token 17}. */
    private record Line(String order, String what, String pod, long token) {
        static Line of(String text) {
            String[] words = text.split(" ");
            return new Line(words[0], words[1], words[3], Long.parseLong(words[6]));
        }
    }
}
