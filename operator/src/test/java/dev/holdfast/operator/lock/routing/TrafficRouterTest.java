package dev.holdfast.operator.lock.routing;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.api.model.PodReadinessGate;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The table of {@link Routing}, and how {@link TrafficRouter} confirms it. Commas separate the pods, whose names are 0, 1 and so on. */
class TrafficRouterTest {

    private static final Instant NOW = Instant.parse("2026-01-01T01:00:00Z");
    private static final String SERVICE = "{exposure: {service: {ports: [{port: 80}]}}}";
    private static final String UNREADABLE = "unreadable";

    private final AtomicLong clock = new AtomicLong();
    private final List<Duration> marks = new ArrayList<>();
    private final Set<String> marked = new TreeSet<>();
    private String targets = "unchanged";
    private String inApiServer = "";
    private int reads;

    @SuppressWarnings("NullAway") // All reads are replaced.
    private final TrafficRouter trafficRouter = new TrafficRouter(
            new LiveReads(null) {
                @Override
                protected Optional<Pod> readPod(Pod cached) {
                    reads++;
                    if (inApiServer.equals(UNREADABLE)) {
                        throw new KubernetesClientException("etcd does not respond");
                    }
                    return TrafficRouterTest.pods(inApiServer).stream()
                            .filter(pod -> Routing.podName(pod).equals(Routing.podName(cached)))
                            .findAny();
                }

                @Override
                public Optional<Node> readKubernetesNode(String name) {
                    return Optional.of(Serialization.unmarshal(
                            "status: {conditions: [{type: Ready, status: '%s'}]}"
                                    .formatted(name.equals("lost") ? "Unknown" : "True"),
                            Node.class));
                }
            },
            clock::get);

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # pods                                          | exposed | targets | marked | timer
            holds, waits                                    | true    | 0       | ''     | false
            holds unready                                   | true    | 0       | ''     | true
            holds unready                                   | false   | 0       | ''     | false
            holds noKubelet                                 | false   | 0       | 0      | true
            holds unready onLost, waits                     | true    | 0       | 0      | true
            holds gated                                     | true    | 0       | ''     | true
            holds gated onLost                              | true    | 0       | 0      | true
            holds gated onLost new                          | true    | 0       | ''     | true
            waits noKubelet                                 | false   | ''      | 0      | false
            waits terminates                                | true    | ''      | ''     | false
            waits overdue                                   | true    | ''      | 0      | false
            holds, superseded                               | false   | 0       | 1      | false
            holds, superseded new                           | false   | 0       | ''     | true
            waits, superseded                               | true    | ''      | ''     | false
            renews, waits                                   | true    | 0       | ''     | true
            renews, waits                                   | false   | 0       | ''     | true
            renews superseded, waits                        | true    | 0       | ''     | true
            silent, waits                                   | true    | ''      | ''     | false
            renews terminates, waits                        | true    | ''      | ''     | false
            renews, holds                                   | true    | 1       | ''     | true
            renews noKubelet, waits unready                 | true    | ''      | 0      | true
            renews unready, waits unready                   | true    | ''      | ''     | true
            renews unready, waits, waits unready            | true    | ''      | 0 2    | true
            renews unready, waits                           | false   | ''      | ''     | true
            renews gated, waits gated                       | true    | ''      | ''     | true
            renews gated, follows gated, waits gated        | true    | ''      | 0 2    | true
            renews gated, follows gated onLost              | true    | ''      | 1      | true
            renews gated onLost, waits gated                | true    | ''      | 0      | true
            """)
    void followsTheTable(String pods, boolean isExposed, String routed, String unreachable, boolean needsTimer) {
        assertThat(update(isExposed ? SERVICE : "{}", pods, pods).isPresent()).isEqualTo(needsTimer);

        assertThat(targets).isEqualTo(routed);
        assertThat(String.join(" ", marked)).isEqualTo(unreachable);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # cached                    | in the API server         | targets
            renews gated, follows gated | holds, follows gated      | 0
            holds noKubelet, waits      | holds, waits              | 0
            holds noKubelet, waits      | unreadable                | 0
            renews, waits               | renews unready new, waits | ''
            renews, waits               | renews replaced, waits    | ''
            renews, waits               | renews ofOtherLock, waits | ''
            renews, waits               | handsOver, waits          | ''
            renews, waits               | unreadable                | unchanged
            """)
    void staleCacheNeitherMarksAPodNorRoutesToIt(String cached, String current, String routed) {
        update(SERVICE, cached, current);

        assertThat(targets).isEqualTo(routed);
        assertThat(marks).isEmpty();
    }

    @Test
    void readOfAnUnreadyHolderAlsoDecidesTheRoute() {
        update(SERVICE, "holds unready, waits", "waits, holds");

        assertThat(targets).isEqualTo("1");
    }

    @Test
    void holderThatReturnsLosesItsMarkBeforeTheStandbys() {
        update("holds noKubelet onLost, waits onLost");

        assertThat(update("holds, waits")).isPresent();
        assertThat(marked).containsExactly("1");

        clock.addAndGet(Duration.ofSeconds(40).toNanos());
        assertThat(update("holds, waits")).isEmpty();
        assertThat(marked).isEmpty();
    }

    @Test
    void standbysLoseTheirMarksIfTheHolderReturnsUnready() {
        update("holds noKubelet onLost, waits onLost");
        update("holds unready, waits");

        assertThat(marked).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"waits apart, 100", "holds apart inOwnSlot, 20"})
    void findsTheLostNodeOfAHolderAmongManyPods(String other, int count) {
        String pods = (other + ", ").repeat(count) + "holds gated onLost, waits";

        update("{holders: 21}", pods, pods);

        assertThat(marked).containsExactly(Integer.toString(count));
    }

    @Test
    void holderThatReportsCostsNoRead() {
        update(SERVICE, "holds, waits", "holds, waits");

        assertThat(reads).isZero();
    }

    @Test
    void routesToAnUnreportedSlotBesideAReportedOne() {
        update("{holders: 2}", "renews, holds", "renews, holds");

        assertThat(targets).isEqualTo("1 0");
    }

    @ParameterizedTest
    @CsvSource({"waits gated, 0", "waits gated forLong, ''"})
    void oneOfSeveralHoldersWithAClosedGateLeavesForAStandbyThatHasJustReported(String standby, String unreachable) {
        String pods = "renews gated, holds, " + standby;

        update("{holders: 2}", pods, pods);

        assertThat(String.join(" ", marked)).isEqualTo(unreachable);
    }

    @Test
    void repeatsAMarkRarelyAndRemovesItOnce() {
        Duration again = update("holds noKubelet").orElseThrow();
        update("holds noKubelet");
        assertThat(marks).hasSize(1);

        clock.addAndGet(again.toNanos());
        update("holds noKubelet");
        update("waits");
        clock.addAndGet(again.toNanos());
        update("waits");

        assertThat(marks)
                .containsExactly(TrafficRouter.UNREACHABLE_MARK_TTL, TrafficRouter.UNREACHABLE_MARK_TTL, Duration.ZERO);
    }

    @Test
    void standbysLookNoBetterThanTheHolderWhileAllKubernetesNodesAreLostOrReturning() {
        update("holds noKubelet onLost, waits gated onLost, waits onLost");
        assertThat(marked).containsExactly("0", "1", "2");

        clock.addAndGet(Duration.ofSeconds(30).toNanos());
        update("holds noKubelet onLost, waits gated, waits onLost");
        assertThat(marked).containsExactly("0", "1", "2");

        clock.addAndGet(Duration.ofSeconds(10).toNanos());
        update("holds noKubelet onLost, waits gated, waits onLost");
        assertThat(marked).containsExactly("0", "2");
    }

    private Optional<Duration> update(String pods) {
        return update(SERVICE, pods, pods);
    }

    private Optional<Duration> update(String spec, String cached, String current) {
        inApiServer = current;
        DistributedLock lock = Serialization.unmarshal("metadata: {uid: '1'}\nspec: " + spec, DistributedLock.class);
        LockHolders pods = LockHolders.of("pay", pods(cached))
                .withRedisCheckResults(
                        _ -> false, namesWith(cached, ".*(silent|renews).*"), namesWith(cached, ".*renews.*"));
        TrafficRouter.UnreachableMarker marker = (pod, ttl) -> {
            marks.add(ttl);
            marked.remove(pod);
            if (ttl.isPositive()) {
                marked.add(pod);
            }
        };
        return trafficRouter.routeTrafficAndMarkUnreachablePods(
                lock,
                pods,
                NOW,
                Optional.of(marker),
                (_, routed) -> targets = routed.stream().map(Routing::podName).collect(joining(" ")));
    }

    private static Set<String> namesWith(String pods, String pattern) {
        String[] each = pods.split(", ", -1);
        return IntStream.range(0, each.length)
                .filter(i -> each[i].matches(pattern))
                .mapToObj(Integer::toString)
                .collect(toSet());
    }

    private static List<Pod> pods(String traits) {
        String[] each = traits.split(", ", -1);
        return IntStream.range(0, each.length).mapToObj(i -> pod(i, each[i])).toList();
    }

    private static Pod pod(int number, String traits) {
        Pod pod = Serialization.unmarshal("""
                metadata:
                  name: "%d"
                  uid: first
                  annotations: {holdfast.dev/locks: pay, fencing-token.holdfast.dev/pay: "7"}
                spec: {nodeName: healthy}
                status:
                  initContainerStatuses: [{name: holdfast, state: {running: {startedAt: "2026-01-01T00:00:00Z"}}}]
                  conditions:
                    - {type: holdfast.dev/pay, status: "False", reason: Campaigning, message: follows pod 9, lastTransitionTime: "2026-01-01T00:59:40Z"}
                    - {type: Ready, status: "True", lastTransitionTime: "2026-01-01T00:59:40Z"}
                """.formatted(number), Pod.class);
        PodCondition report = pod.getStatus().getConditions().get(0);
        PodCondition ready = pod.getStatus().getConditions().get(1);
        for (String trait : traits.split(" ", -1)) {
            switch (trait) {
                case "waits", "silent", "renews" -> {}
                case "holds" -> {
                    report.setStatus("True");
                    report.setReason("Held");
                }
                case "follows" -> report.setMessage("asking, follows pod 0");
                case "forLong" ->
                    report.setLastTransitionTime(NOW.minusSeconds(41).toString());
                case "handsOver" -> report.setReason("NotHeld");
                case "new" ->
                    (ready.getStatus().equals("False") && !traits.contains("holds") ? ready : report)
                            .setLastTransitionTime(NOW.minusSeconds(10).toString());
                case "superseded" -> report.setReason("Superseded");
                case "noKubelet" -> ready.setStatus("False");
                case "unready" -> {
                    ready.setStatus("False");
                    ready.setReason("ContainersNotReady");
                }
                case "gated" -> {
                    ready.setStatus("False");
                    ready.setReason("ReadinessGatesNotReady");
                    pod.getSpec().getReadinessGates().add(new PodReadinessGate("holdfast.dev/pay"));
                }
                case "onLost" -> pod.getSpec().setNodeName("lost");
                case "apart" -> pod.getSpec().setNodeName("healthy-" + number);
                case "inOwnSlot" ->
                    pod.getMetadata().getAnnotations().put("fencing-token.holdfast.dev/pay", "7 " + (number + 1));
                case "replaced" -> pod.getMetadata().setUid("second");
                case "ofOtherLock" -> pod.getMetadata().getAnnotations().put("holdfast.dev/locks", "other");
                case "terminates" ->
                    pod.getMetadata().setDeletionTimestamp(NOW.minusSeconds(29).toString());
                case "overdue" ->
                    pod.getMetadata().setDeletionTimestamp(NOW.minusSeconds(31).toString());
                default -> throw new IllegalArgumentException(trait);
            }
        }
        return pod;
    }
}
