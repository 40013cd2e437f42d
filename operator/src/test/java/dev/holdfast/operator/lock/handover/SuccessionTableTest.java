package dev.holdfast.operator.lock.handover;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.OwnerReferenceBuilder;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The cases that also test the plugin, which must choose as the operator does. */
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
        return new ObjectMapper()
                .readValue(new File("../clients/kubectl/testdata/succession.json"), Table.class)
                .cases();
    }

    @ParameterizedTest
    @EnumSource(HandoverCause.class)
    void eachCauseHasACase(HandoverCause cause) throws IOException {
        assertThat(cases())
                .extracting(Case::move)
                .as("add a case for %s to succession.json, and the rule to the plugin's succession.go", cause)
                .anyMatch(move -> move.endsWith(" " + cause));
    }

    @ParameterizedTest
    @MethodSource("cases")
    void theOperatorFollowsTheTable(Case given) {
        String spec = given.spec().toString();
        ContestedLock lock = new ContestedLock(spec.substring(1, spec.length() - 1));
        given.pods().forEach((pod, traits) -> lock.add(pod, "c", traits.contains("new") ? 2 : 1));
        // Acquiring replaces the holder's report, so the traits come afterwards.
        lock.acquire("holder");
        given.pods().forEach((pod, traits) -> traits.forEach(trait -> apply(lock, pod, trait)));
        lock.advanceClock(Duration.ofHours(1));

        assertThat(String.join("", lock.dueHandovers()).replace("holder>", "")).isEqualTo(given.move());

        // The operator reads revisions only if the lock may have to move.
        Succession plan = lock.cordon("holder", true).plan();
        assertThat(plan.rankedPods().stream()
                        .filter(pod -> pod.whyCannotTakeOver(plan.pods()).isEmpty())
                        .map(RankedPod::name))
                .containsExactlyElementsOf(given.successors());
        assertThat(plan.holder(plan.pods().leases().getFirst())
                        .whyLosingLockWouldBeHarmful()
                        .isPresent())
                .isEqualTo(given.harmful());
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
