package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.ContestedLock.NAME;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The operator names no pod that cannot work, and replaces one that fails before the release. */
class FailingSuccessorTest {

    private static ContestedLock rolloutUnderWay() {
        ContestedLock lock = new ContestedLock("exposure: {readinessGate: Holder}")
                .add("old", "a")
                .acquire("old")
                .add("new", "a", 2);
        lock.request(lock.plan().dueHandovers().getFirst());
        return lock;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            holders: 1                        | ASKING      | FAILING      | false
            holders: 1                        | ASKING      | SHORT_OF_CPU | true
            holders: 1                        | ASKING      | NEVER_ASKED  | false
            holders: 1                        | NEVER_ASKED | NEVER_ASKED  | true
            keepIdleHolder: true              | ASKING      | NEVER_ASKED  | true
            exposure: {readinessGate: Holder} | ASKING      | NEVER_ASKED  | true
            """)
    void aPodThatFailsOrWouldYieldIsNotNamed(String spec, Flag holder, Flag standby, boolean isNamed) {
        ContestedLock lock = new ContestedLock(spec).add("a", "a").add("b", "a").acquire("a");
        lock.reportFlags("a", holder).reportFlags("b", standby).cordoned.add("a");

        assertThat(lock.dueHandovers()).hasSize(isNamed ? 1 : 0);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            service: {ports: [{port: 80}]} | ASKING      | NEVER_ASKED | false
            service: {ports: [{port: 80}]} | ASKING      | ASKING      | true
            service: {ports: [{port: 80}]} | NEVER_ASKED | NEVER_ASKED | true
            readinessGate: Holder          | ASKING      | NEVER_ASKED | true
            """)
    void onlyAGatedRolloutTakesTheLockFromAWorkerForAPodThatHasNeverAsked(
            String exposure, Flag holder, Flag fresh, boolean isNamed) {
        ContestedLock lock = new ContestedLock("exposure: {" + exposure + "}")
                .add("old", "a")
                .acquire("old")
                .add("new", "a", 2);

        assertThat(lock.reportFlags("old", holder).reportFlags("new", fresh).dueHandovers())
                .hasSize(isNamed ? 1 : 0);
    }

    @Test
    void containersThatWaitForTheLockAreNoObstacle() {
        ContestedLock lock = rolloutUnderWay().annotate("new", PodContract.START_ANNOTATION, "WhenHeld");

        assertThat(lock.ready("new", false).reportFlags("new", Flag.FAILING).dueHandovers())
                .containsExactly("old>new ROLLOUT");
    }

    @Test
    void aRequestGoesToTheBestHealthyPodOrElseToTheHolder() {
        ContestedLock lock = rolloutUnderWay().reportFlags("new", Flag.FAILING);

        assertThat(lock.dueHandovers()).containsExactly("old>old ROLLOUT");
        assertThat(lock.add("other", "a").dueHandovers()).containsExactly("old>other ROLLOUT");
        assertThat(lock.add("second", "a", 2).dueHandovers()).containsExactly("old>second ROLLOUT");
        lock.pod("old").getMetadata().setDeletionTimestamp("2026-01-01T00:00:30Z");
        assertThat(lock.dueHandovers()).containsExactly("old>second ROLLOUT");
    }

    @Test
    void aReplacedSuccessorIsNamedAgainAfterABackOff() {
        ContestedLock lock =
                rolloutUnderWay().ready("new", false).run(ofSeconds(10)).ready("new", true);

        assertThat(lock.run(ofSeconds(289)).moves()).containsExactly("old>new ROLLOUT", "old>old ROLLOUT");
        assertThat(lock.run(ofSeconds(1)).moves()).hasSize(3).endsWith("old>new ROLLOUT");
    }

    @Test
    void aPersonsRequestStaysAlsoIfItHasReplacedThatOfTheOperator() {
        ContestedLock lock =
                rolloutUnderWay().ready("new", false).add("chosen", "a").reportFlags("chosen", Flag.FAILING);

        assertThat(lock.annotate("old", PodContract.resignAnnotation(NAME), "101 chosen")
                        .dueHandovers())
                .isEmpty();
    }
}
