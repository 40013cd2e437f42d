package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.ModeTable;
import dev.holdfast.kit.ModeTable.Cell;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the cells of {@code docs/resources.md} that the webhook implements. */
class ModeTablePodsTest {

    private static final String WHEN_HELD = "holdfast.dev/start: WhenHeld";

    static Stream<Cell> whenHeld() {
        return ModeTable.cells("setting").stream().filter(cell -> cell.row().equals(WHEN_HELD));
    }

    static Stream<Cell> fieldsThatChangePods() {
        return ModeTable.cells("field").stream()
                .filter(cell -> cell.works() && cell.row().matches("nodeSet|exposure.readinessGate"));
    }

    @ParameterizedTest
    @MethodSource("whenHeld")
    void whenHeldDelaysTheContainersOrIsRejectedWithAdvice(Cell cell) {
        String spec = cell.column().spec().replace("{", "{leaseDuration: 80s, ");
        InjectionDecision decision = decide(spec, WHEN_HELD + ", holdfast.dev/on-lost: Stop");

        if (cell.works()) {
            assertThat(patch(decision)).contains("holdfast-wait");
            assertThat(patch(decide(cell.column().spec(), ""))).doesNotContain("holdfast-wait");
        } else {
            assertThat(decision)
                    .isInstanceOfSatisfying(
                            InjectionDecision.Deny.class,
                            denial -> assertThat(denial.message()).matches(cell::isAdvisedBy, "has the advice"));
        }
    }

    @ParameterizedTest
    @MethodSource("fieldsThatChangePods")
    void fieldChangesThePod(Cell cell) {
        String effect = cell.row().equals("nodeSet") ? "own-login" : "readinessGates";

        assertThat(patch(decide(cell.spec(), ""))).contains(effect);
        assertThat(patch(decide(cell.column().spec(), ""))).doesNotContain(effect);
    }

    private static InjectionDecision decide(String spec, String annotation) {
        YamlLockLookup locks = YamlLockLookup.parse("""
                kind: DistributedLock
                metadata: {name: payments}
                spec: %s
                ---
                kind: RedisNodeSet
                metadata: {name: own}
                spec: {external: {endpoints: ["redis:6379"], credentialsSecret: own-login}}
                """.formatted(spec));
        Pod pod = TestPod.of(annotation, null, "restartPolicy: Never").model();
        return new PodInjector(Scenario.SETTINGS, locks).decide(pod, Scenario.NAMESPACE);
    }

    private static String patch(InjectionDecision decision) {
        assertThat(decision).isInstanceOf(InjectionDecision.Inject.class);
        return decision.toString();
    }
}
