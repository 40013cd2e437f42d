package dev.holdfast.operator.lock.handover;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.OwnerReferenceBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Where the operator moves a lock, and that {@code status.successors} predicts it. */
class SuccessionTableTest {

    record Table(String about, List<Case> cases) {}

    record Case(
            String name,
            JsonNode spec,
            Map<String, List<String>> pods,
            List<String> successors,
            String move,
            boolean harmful) {}

    static List<Case> cases() throws IOException {
        try (InputStream table = SuccessionTableTest.class.getResourceAsStream("succession.json")) {
            return new ObjectMapper().readValue(table, Table.class).cases();
        }
    }

    @ParameterizedTest
    @EnumSource(HandoverCause.class)
    void eachCauseHasACase(HandoverCause cause) throws IOException {
        assertThat(cases())
                .extracting(Case::move)
                .as("add a case for %s to succession.json, and a warning to the plugin's steer/successor.go", cause)
                .anyMatch(move -> move.endsWith(" " + cause));
    }

    @ParameterizedTest
    @MethodSource("cases")
    void theOperatorFollowsTheTable(Case given) {
        ContestedLock lock = lockWithPods(given);
        // Acquiring replaces the holder's report, so the traits come afterwards.
        lock.acquire("holder");
        given.pods().forEach((pod, traits) -> traits.forEach(trait -> apply(lock, pod, trait)));
        lock.advanceClock(Duration.ofHours(1));

        assertThat(String.join("", lock.dueHandovers()).replace("holder>", "")).isEqualTo(given.move());

        assertThat(lock.successors())
                .filteredOn(successor -> successor.place() != null)
                .extracting(Successor::pod)
                .containsExactlyElementsOf(given.successors());
        Succession plan = lock.plan();
        assertThat(plan.holder(plan.pods().leases().getFirst())
                        .whyLosingLockWouldBeHarmful()
                        .isPresent())
                .isEqualTo(given.harmful());
    }

    @ParameterizedTest
    @MethodSource("cases")
    void theStatusPredictsTheMoveBeforeThePodHolds(Case given) {
        ContestedLock lock = lockWithPods(given);
        given.pods().forEach((pod, traits) -> traits.forEach(trait -> apply(lock, pod, trait)));

        assertThat(lock.successors())
                .filteredOn(successor -> successor.pod().equals("holder"))
                .extracting(it -> it.movesTo() == null ? "" : it.movesTo() + " " + it.cause())
                .containsExactly(given.move());
    }

    @Test
    void equalPodsShareAPlaceAndThoseThatCannotWorkComeLast() {
        ContestedLock lock =
                new ContestedLock(ContestedLock.ZONES).add("holder", "a").acquire("holder");
        lock.add("a", "a").ready("a", false).add("b", "b").add("c", "b").add("d", "a");

        assertThat(lock.successors())
                .containsExactly(
                        new Successor("d", 1, null, null),
                        new Successor("b", 3, "d", "PREFERENCE"),
                        new Successor("c", 3, "d", "PREFERENCE"),
                        new Successor("a", null, null, null));
    }

    @Test
    void theLockWouldMoveBackToItsHolderUnlessThatIsBeingDeleted() {
        ContestedLock lock = new ContestedLock("")
                .add("holder", "a")
                .acquire("holder")
                .add("a", "a")
                .cordon("a", true);
        assertThat(lock.successors()).containsExactly(new Successor("a", 2, "holder", "CORDON"));

        apply(lock, "holder", "deleted");
        assertThat(lock.successors()).containsExactly(new Successor("a", 1, null, null));
    }

    @Test
    void theLockWouldNotMoveOnToAPodThatTheRolloutHasNamedBefore() {
        ContestedLock lock = new ContestedLock("exposure: {readinessGate: Holder}")
                .add("old", "a", 1)
                .add("other", "a", 1)
                .add("new", "a", 2)
                .acquire("old");
        assertThat(lock.successors()).contains(new Successor("other", 2, "new", "ROLLOUT"));

        lock.plan().dueHandovers().forEach(lock::request);
        lock.acquire("new");
        assertThat(lock.successors()).contains(new Successor("other", 2, null, null));

        assertThat(lock.acquire("other").plan().dueHandovers()).isEmpty();
    }

    @Test
    void neitherTimeNorThePodsBeyondTheLimitChangeTheStatus() {
        ContestedLock lock =
                new ContestedLock(ContestedLock.ZONES).add("holder", "c").acquire("holder");
        IntStream.range(100, 300).forEach(i -> lock.add("pod-" + i, i < 200 ? "b" : "a"));
        List<Successor> before = lock.successors();
        assertThat(before)
                .hasSize(DistributedLockStatus.MAX_SUCCESSORS)
                .startsWith(new Successor("pod-200", 1, null, null));

        lock.advanceClock(Duration.ofDays(1))
                .ready("pod-100", false)
                .cordon("pod-299", true)
                .add("pod-300", "a");

        assertThat(lock.successors()).isEqualTo(before);
    }

    private static ContestedLock lockWithPods(Case given) {
        String spec = given.spec().toString();
        ContestedLock lock = new ContestedLock(spec.substring(1, spec.length() - 1));
        given.pods().forEach((pod, traits) -> lock.add(pod, "c", traits.contains("new") ? 2 : 1));
        return lock;
    }

    private static void apply(ContestedLock lock, String pod, String trait) {
        ObjectMeta metadata = lock.pod(pod).getMetadata();
        switch (trait) {
            case "new" -> {}
            case "zoneA" -> metadata.setLabels(Map.of("zone", "a"));
            case "zoneB" -> metadata.setLabels(Map.of("zone", "b"));
            case "cordoned" -> lock.cordoned.add(pod);
            case "notReady" -> lock.ready(pod, false);
            case "lost" -> lock.report(pod, "Ready", false, "");
            case "gated" -> lock.report(pod, "Ready", false, "ReadinessGatesNotReady");
            case "cutOff" -> lock.report(pod, PodContract.conditionType(ContestedLock.NAME), false, "NoQuorum");
            case "deleted" -> metadata.setDeletionTimestamp("2026-01-01T00:00:30Z");
            case "whenHeld" -> lock.annotate(pod, PodContract.START_ANNOTATION, "WhenHeld");
            case "stop" -> lock.annotate(pod, PodContract.ON_LOST_ANNOTATION, PodContract.STOP_ON_LOSS);
            case "supervised" -> lock.reportFlags(pod, Flag.SUPERVISED);
            case "noWorker" ->
                lock.pod(pod).getStatus().getConditions().getLast().setMessage("without a worker, follows");
            case "failing" -> lock.reportFlags(pod, Flag.FAILING);
            case "neverAsked" -> lock.reportFlags(pod, Flag.NEVER_ASKED);
            case "asking" -> lock.reportFlags(pod, Flag.ASKING);
            case "job" ->
                metadata.setOwnerReferences(List.of(new OwnerReferenceBuilder()
                        .withApiVersion("batch/v1")
                        .withController(true)
                        .build()));
            default -> throw new IllegalArgumentException(trait);
        }
    }
}
