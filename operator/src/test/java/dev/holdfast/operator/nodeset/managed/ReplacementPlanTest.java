package dev.holdfast.operator.nodeset.managed;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan.NodeUpdateState;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan.VoteState;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReplacementPlanTest {

    /** Two characters a node. Vote: V yes, - no, ~ unknown. Template: o old, n new, ? not observed yet, 0 no pod. */
    static ReplacementPlan of(String nodes, KeptKeysProgress keptKeys) {
        List<NodeUpdateState> members = new ArrayList<>();
        for (String node : Arrays.asList(nodes.split(" "))) {
            int pods = node.charAt(1) == '0' ? 0 : 1;
            int updated = node.charAt(1) == 'n' ? 1 : 0;
            VoteState voteState = switch (node.charAt(0)) {
                case 'V' -> VoteState.VOTING;
                case '~' -> VoteState.UNKNOWN;
                default -> VoteState.NOT_VOTING;
            };
            members.add(new NodeUpdateState("node-" + members.size(), voteState, pods, updated, node.charAt(1) != '?'));
        }
        return ReplacementPlan.of(members.size(), members, keptKeys);
    }

    private static ReplacementPlan of(String nodes) {
        return of(nodes, KeptKeysProgress.NONE);
    }

    @ParameterizedTest
    @CsvSource({
        "Vn Vn Vn, none, none", // nothing to do
        "Vo Vo Vo, node-0, none", // all others vote
        "-n Vo Vo, none, node-0", // node-0 does not vote yet
        "-0 Vo Vo, none, node-0", // node-0 has no pod yet
        "Vn Vo Vo, node-1, none",
        "Vn Vn Vo, node-2, none",
        "Vo -o Vo, node-1, none", // a node without a vote goes first
        "Vo -o -o, node-1, none",
        "-n -o Vo, node-1, none",
        "-n Vo -n, none, node-0",
        "V? V? V?, none, none", // the controllers have not observed the new template
        "Vo V? V?, node-0, none",
        "Vo, node-0, none", // a set of one node
        "~o ~o ~o, node-0, none", // the operator reaches no node, so one is replaced
        "~n ~o ~o, none, node-0", // and no second one
        "-n ~o ~o, none, node-0",
        "Vn ~o ~o, node-1, none", // the next one, after the first votes
        "~o Vo Vo, node-0, none",
        "Vo Vo ~n, none, node-2",
    })
    void atMostOneVoteIsMissing(String nodes, String next, String waitsFor) {
        ReplacementPlan plan = of(nodes);
        assertThat(plan.nextToReplace().orElse("none")).isEqualTo(next);
        assertThat(plan.waitingFor().orElse("none"))
                .isEqualTo(waitsFor.equals("none") ? waitsFor : waitsFor + " votes again");
    }

    @Test
    void whileANodeHasNoStatefulSetNoneIsReplaced() {
        List<NodeUpdateState> two = List.of(
                new NodeUpdateState("node-0", VoteState.VOTING, 1, 0, true),
                new NodeUpdateState("node-1", VoteState.VOTING, 1, 0, true));
        assertThat(ReplacementPlan.of(3, two, KeptKeysProgress.NONE).nextToReplace())
                .isEmpty();
        assertThat(ReplacementPlan.of(3, two, KeptKeysProgress.NONE).isComplete())
                .isFalse();
    }

    @Test
    void theMessageShowsTheProgress() {
        assertThat(of("Vn Vn Vn").message()).isEqualTo("3 of 3 Redis nodes run the current template");
        assertThat(of("Vn Vo Vo").message())
                .isEqualTo("1 of 3 Redis nodes run the current template; node-1 is being replaced");
        assertThat(of("-n Vo Vo").message())
                .isEqualTo("1 of 3 Redis nodes run the current template; waits until node-0 votes again");
        assertThat(of("Vn Vn Vn").isComplete()).isTrue();
        assertThat(of("Vn Vn -0").isComplete()).isFalse();
    }
}
