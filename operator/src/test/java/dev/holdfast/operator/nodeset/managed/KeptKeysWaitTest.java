package dev.holdfast.operator.nodeset.managed;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import dev.holdfast.redlock.internal.admin.KeptKeys.Copy;
import dev.holdfast.redlock.internal.admin.KeptKeys.State;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which pod is replaced, and which is kept from becoming Ready, while nodes lack the kept keys. */
class KeptKeysWaitTest {

    /** The state of the copy into each node. The last node has restarted most recently. */
    private static KeptKeysProgress progress(String states) {
        List<String> each = List.of(states.split(" "));
        Map<String, Copy> copies = IntStream.range(0, each.size())
                .boxed()
                .collect(Collectors.toMap(
                        node -> "node-" + node, node -> new Copy(State.valueOf(each.get(node)), "", 100 - node)));
        return new KeptKeysProgress(copies);
    }

    /** The nodes are written as in {@link ReplacementPlanTest}. */
    @ParameterizedTest
    @CsvSource({
        "Vo Vo Vn, COPIED COPIED COPIED, node-0,",
        "Vo Vo Vn, COPIED COPIED NOT_PERMITTED, node-0,", // waiting would never end
        "Vo Vo Vn, COPIED COPIED COPYING, , node-2",
        "Vo Vo Vn, COPIED COPIED NODE_FULL, , node-2",
        "Vo Vo Vn, COPIED COPIED FAILED, , node-2",
        "Vo Vo Vn, COPIED COPIED UNKNOWN, , node-2",
        "Vo Vo Vo, COPIED COPIED NODE_FULL, node-2,", // the template has changed again
        "Vo Vo Vo, NODE_FULL NODE_FULL NODE_FULL, node-2,",
        "Vo Vo Vn, COPYING COPIED COPYING, , node-2", // node-0 may have keys that node-2 still needs
        "Vo -o Vn, COPIED UNREACHABLE COPYING, node-1,", // a broken node
        "Vo ~o Vn, COPIED UNREACHABLE SOURCE_UNREACHABLE, node-1,",
        "Vo Vo Vn, COPIED UNREACHABLE SOURCE_UNREACHABLE, , node-2", // the source has returned since the copy
        "~o ~o Vn, COPIED COPIED COPYING, , node-2", // the sources are full
        "~o Vo Vo, UNREACHABLE COPIED COPYING, , node-2", // node-2 may be needed for the quorum
        "~o ~o ~o, COPIED COPIED NODE_FULL, node-2,",
    })
    void onlyANodeThatLacksTheKeysOrIsBrokenIsReplaced(
            String nodes, String copies, @Nullable String next, @Nullable String waitsFor) {
        ReplacementPlan plan = ReplacementPlanTest.of(nodes, progress(copies));

        assertThat(plan.nextToReplace().orElse(null)).isEqualTo(next);
        assertThat(plan.waitingFor().orElse(null))
                .isEqualTo(waitsFor == null ? null : KeptKeysProgress.describeWaitFor(waitsFor));
    }

    /** Two characters a node. State: V votes, Q quarantined, U unreachable. Pod: + Ready, - not. */
    @ParameterizedTest
    @CsvSource({
        "V+ V+ V-, COPIED COPIED COPIED,",
        "V+ V+ V-, COPIED COPIED COPYING, node-2",
        "V+ V+ V+, COPIED COPIED NODE_FULL, node-2", // the operator has missed the quarantine
        "V+ V+ V-, COPIED COPIED UNKNOWN, node-2",
        "V+ V+ V+, COPIED COPIED UNKNOWN,",
        "V+ V- V-, COPIED COPYING COPYING, node-2", // two pods that are not Ready could both be evicted
        "V+ V- V+, COPIED COPYING COPYING, node-1",
        "V+ Q- V-, COPIED COPYING COPYING,",
        "V+ U- V-, COPIED UNREACHABLE SOURCE_UNREACHABLE,",
        "U+ U+ V-, COPIED COPIED COPYING, node-2", // the sources are full
    })
    void atMostOneVotingPodIsKeptUnready(String nodes, String copies, @Nullable String unready) {
        List<String> each = List.of(nodes.split(" "));
        Map<Character, RedisNodeSetStatus.State> states = Map.of(
                'V', RedisNodeSetStatus.State.Voting,
                'Q', RedisNodeSetStatus.State.Quarantined,
                'U', RedisNodeSetStatus.State.Unreachable);
        List<Node> inspected = IntStream.range(0, each.size())
                .mapToObj(node -> new Node(
                        "node-" + node,
                        "",
                        states.getOrDefault(each.get(node).charAt(0), RedisNodeSetStatus.State.Unreachable),
                        null,
                        null))
                .toList();
        Set<String> ready = IntStream.range(0, each.size())
                .filter(node -> each.get(node).endsWith("+"))
                .mapToObj(node -> "node-" + node)
                .collect(Collectors.toSet());

        assertThat(NodeReplacement.nodeToKeepUnready(inspected, ready, progress(copies))
                        .orElse(null))
                .isEqualTo(unready);
    }
}
