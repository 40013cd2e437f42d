package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class WaitingPodNotifierTest {

    private final AtomicLong nanos = new AtomicLong();
    private final List<String> events = new ArrayList<>();
    private final WaitingPodNotifier waiting = new WaitingPodNotifier(
            (pod, message) -> events.add(pod.getMetadata().getName() + ' ' + message), nanos::get);
    private final DistributedLock lock = lock("{}");

    @Test
    void aPodLearnsOfEachHolderOnce() {
        tell(lock, List.of(waiter("c")));
        tell(lock, List.of(holder("a"), waiter("c")));
        tell(lock, List.of(holder("a"), waiter("c")));
        tell(lock, List.of(waiter("c")));
        tell(lock, List.of(holder("b"), waiter("c")));

        assertThat(events)
                .satisfiesExactly(
                        first -> assertThat(first).startsWith("c waits for lock books, held by pod a;"),
                        second -> assertThat(second).startsWith("c waits for lock books, held by pod b;"));
    }

    @Test
    void onlyAPodThatWaitsToStartIsTold() {
        tell(
                lock,
                List.of(
                        holder("a"),
                        pod("always", "Always", "Pending", "Campaigning"),
                        pod("started", "WhenHeld", "Running", "Campaigning"),
                        pod("waits-for-an-earlier-lock", "WhenHeld", "Pending", "NotHeld")));

        assertThat(events).isEmpty();
    }

    @Test
    void aLongQueueIsToldInRoundsAndNoPodIsLeftOut() {
        List<Pod> pods = new ArrayList<>(List.of(holder("first")));
        IntStream.range(0, 25).forEach(i -> pods.add(waiter("w" + i)));

        for (int round = 1; round <= 3; round++) {
            for (int change = 0; change < 5; change++) {
                pods.set(0, holder("h" + round + change));
                assertThat(tell(lock, pods)).isFalse();
            }
            assertThat(events).hasSize(10 * round);
            pass(WaitingPodNotifier.RATE_LIMIT_WINDOW);
        }

        assertThat(events.stream().map(event -> event.split(" ", -1)[0]).distinct())
                .hasSize(25);
    }

    @Test
    void aNewLeaderRepeatsAnEventOnlyBeforeItExpires() {
        DistributedLock shown = lock("{candidates: 2, holders: [{pod: a, uid: a}]}");
        List<Pod> pods = List.of(holder("a"), waiter("c"));

        for (int minute = 0; minute < 55; minute++) {
            assertThat(tell(shown, pods)).isTrue();
            pass(Duration.ofMinutes(1));
        }
        assertThat(events).isEmpty();

        tell(shown, pods);
        assertThat(events).hasSize(1);
    }

    @Test
    void aNewLeaderTellsWhatChangedWhileNoneLed() {
        tell(lock("{candidates: 2, holders: [{pod: b, uid: b}]}"), List.of(holder("a"), waiter("c")));

        assertThat(events).hasSize(1);
    }

    @Test
    void aPodLearnsThatItsLockIsSuspended() {
        lock.setSpec(Serialization.unmarshal("suspend: true", DistributedLockSpec.class));

        tell(lock, List.of(pod("c", "WhenHeld", "Pending", "Suspended")));

        assertThat(events).singleElement().asString().startsWith("c waits for lock books, which is suspended;");
    }

    private boolean tell(DistributedLock of, List<Pod> pods) {
        return waiting.notifyWaitingPods(of, LockHolders.of("books", pods));
    }

    private void pass(Duration time) {
        nanos.addAndGet(time.toNanos());
    }

    private static DistributedLock lock(String status) {
        return Serialization.unmarshal("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: books, uid: one}
                spec: {}
                status: %s
                """.formatted(status), DistributedLock.class);
    }

    private static Pod holder(String name) {
        return pod(name, "WhenHeld", "Running", "Held");
    }

    private static Pod waiter(String name) {
        return pod(name, "WhenHeld", "Pending", "Campaigning");
    }

    private static Pod pod(String name, String start, String phase, String reason) {
        return Serialization.unmarshal(
                """
                apiVersion: v1
                kind: Pod
                metadata: {name: %1$s, uid: %1$s, annotations: {holdfast.dev/start: %2$s}}
                status:
                  phase: %3$s
                  conditions: [{type: holdfast.dev/books, status: "%4$s", reason: %5$s}]
                  initContainerStatuses: [{name: holdfast, state: {running: {}}}]
                """.formatted(name, start, phase, reason.equals("Held") ? "True" : "False", reason), Pod.class);
    }
}
