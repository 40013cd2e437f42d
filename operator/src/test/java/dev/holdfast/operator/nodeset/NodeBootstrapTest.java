package dev.holdfast.operator.nodeset;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.operator.Released;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.ConditionBuilder;
import java.time.Clock;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Nodes that may have voted never count as new, whichever version recorded their first start. */
class NodeBootstrapTest {

    private static RedisNodeSet with(Condition... conditions) {
        RedisNodeSet set = Released.version("6b8e1d52").object(RedisNodeSet.class, "mem");
        set.setStatus(new RedisNodeSetStatus(List.of(conditions), List.of(), 0, 1, 1, null));
        return set;
    }

    private static Condition condition(String type, String status, String reason) {
        return new ConditionBuilder()
                .withType(type)
                .withStatus(status)
                .withReason(reason)
                .withMessage("message")
                .build();
    }

    private static String stage(RedisNodeSet set) {
        Progress progress = Progress.fromStatus(set).orElseThrow();
        return progress.isComplete() ? "over" : progress.isInProgress() ? "begun" : "starting";
    }

    static Stream<RedisNodeSet> releasedSets() {
        return Released.versions().flatMap(version -> version.list(RedisNodeSet.class).stream());
    }

    @ParameterizedTest
    @MethodSource("releasedSets")
    void theNodesOfAReleasedVersionAreNotNew(RedisNodeSet set) {
        assertThat(stage(set)).isEqualTo("over");
        assertThat(NodeBootstrap.isBootstrapped(set)).isTrue();
    }

    @Test
    void onlyNodesWithoutARecordOrWithARecordThatNoneHasVotedMayBeNew() {
        RedisNodeSet created = with();
        created.setStatus(null);
        assertThat(Progress.fromStatus(created)).isEmpty();

        assertThat(stage(with())).isEqualTo("over");
        assertThat(stage(with(condition("Ready", "False", "NodesStarting")))).isEqualTo("over");
    }

    @ParameterizedTest
    @CsvSource({
        "False, NodesStarting, starting",
        "False, ObjectRefused, starting",
        "False, Bootstrapping, begun",
        "False, Admitting, begun",
        "False, AReasonOfALaterVersion, begun",
        "Unknown, AReasonOfALaterVersion, begun",
        "True, Fresh, over",
        "True, LeftToSidecars, over",
        "True, AReasonOfALaterVersion, over"
    })
    void eitherConditionIsARecord(String status, String reason, String stage) {
        assertThat(stage(with(condition("Bootstrapped", status, reason)))).isEqualTo(stage);
        assertThat(stage(with(condition("Admitted", status, reason)))).isEqualTo(stage);
    }

    /** An operator of format 0 changed only its own condition, and left the other one in the stored status. */
    @ParameterizedTest
    @CsvSource({"Bootstrapped, Admitted", "Admitted, Bootstrapped"})
    void ifTheConditionsDifferTheNodesAreNotNew(String behind, String ahead) {
        Condition starting = condition(behind, "False", "NodesStarting");

        assertThat(stage(with(starting, condition(ahead, "False", "Admitting"))))
                .isEqualTo("begun");
        assertThat(stage(with(starting, condition(ahead, "True", "Fresh")))).isEqualTo("over");
    }

    @ParameterizedTest
    @CsvSource({"False, Admitting, Bootstrapping, begun", "True, Fresh, Fresh, over"})
    void nextStatusReplacesTheOldNamesAndKeepsTheRecord(String status, String reason, String written, String stage) {
        RedisNodeSet set = with(condition("Admitted", status, reason), condition("FullStrength", "True", "AllVote"));

        set.setStatus(new NodeSetStatusBuilder(set, Progress.fromStatus(set).orElseThrow(), List.of())
                .build(Clock.systemUTC()));

        assertThat(stage(set)).isEqualTo(stage);
        assertThat(Conditions.find(set.getStatus().conditions(), "Bootstrapped"))
                .map(Condition::getReason)
                .contains(written);
        assertThat(set.getStatus().conditions())
                .extracting(Condition::getType)
                .contains("AllNodesVoting")
                .doesNotContain("Admitted", "FullStrength");
    }
}
