package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.FakeExternalNodes.Client;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Hand-written schedules for those rules for external nodes that a random search does not reach in reasonable time. Each
 * begins with the voting servers a, b and c.
 */
final class ExternalSchedules {

    private static final Map<String, Consumer<ExternalSchedules>> BY_RULE = Map.of(
            "enough voters record a new server", ExternalSchedules::oneVoterRecords,
            "the quarantine of a new server begins with its records", ExternalSchedules::recordsArriveLate,
            "a server that another voter does not record does not count", ExternalSchedules::turnsBeginAgain,
            "a set starts after two quarantines", ExternalSchedules::holderCannotLookWhileAllNamesMove,
            "a cluster that is added must agree for the whole quarantine", ExternalSchedules::clusterIsAddedLate,
            "a server counts only after a recent look", ExternalSchedules::holderCannotLookWhileAllNamesMove,
            "a vote comes from the server of the look", ExternalSchedules::onlyLooksFollowTheNames,
            "a server is admitted with the records that were watched", it -> it.oldAdmissionMeetsNewTurn(false),
            "a server that votes keeps its turn", it -> it.oldAdmissionMeetsNewTurn(true),
            "a new server inherits the records of the others", ExternalSchedules::recorderLosesItsMemory);

    private final FakeExternalNodes nodes;
    private final NodeState a;
    private final NodeState b;
    private final NodeState c;

    private ExternalSchedules(FakeExternalNodes nodes) {
        this.nodes = nodes;
        this.a = nodes.votingServer();
        this.b = nodes.votingServer();
        this.c = nodes.votingServer();
    }

    static boolean has(String rule) {
        return BY_RULE.containsKey(rule);
    }

    /** Runs the schedule of a rule. Returns the violation, or null if there was none. */
    static @Nullable String run(String rule, SafetyRules clientRules, NodeRules nodeRules) {
        FakeExternalNodes nodes = new FakeExternalNodes(clientRules, nodeRules);
        BY_RULE.getOrDefault(rule, _ -> {}).accept(new ExternalSchedules(nodes));
        return nodes.exclusionViolation().orElse(null);
    }

    private void oneVoterRecords() {
        nodes.client("old", a, b, c).cutOff.add(b);
        nodes.advanceLeases(0.1);
        nodes.client("new", a, b, nodes.emptyServer()).cutOff.add(a);
        nodes.advanceLeases(3);
    }

    private void recordsArriveLate() {
        Client old = nodes.client("old", a, b, c);
        old.cutOff.add(b);
        nodes.advanceLeases(0.1);
        Client next = nodes.client("new", a, b, nodes.emptyServer());
        next.delays = (_, _) -> true;
        nodes.advanceLeases(2);
        old.cutOff.add(a); // So it never sees the record.
        next.delays = (_, _) -> false;
        nodes.advanceLeases(2);
    }

    /** The server x has replaced c. Then a and b lose their memory, and start again with c. Now c has the lower turn. */
    private void turnsBeginAgain() {
        NodeState x = nodes.emptyServer();
        Client first = nodes.client("first", a, b, x);
        nodes.advanceLeases(1.5);
        first.crash();
        a.wipe();
        b.wipe();
        Client holder = nodes.client("holder", a, b, c);
        nodes.advanceLeases(2.5);
        holder.cutOff.add(a);
        // As a process with x in its list would have done, while a was still new.
        Member recorded = a.external.voter(0, 3).orElseThrow().member();
        x.external.change(2, new Change.Enter(0, Member.UNRECORDED, recorded), 0);
        nodes.client("stale", a, b, x).cutOff.add(b);
        nodes.advanceLeases(2);
    }

    private void holderCannotLookWhileAllNamesMove() {
        Client old = nodes.client("old", a, b, c);
        nodes.advanceLeases(0.05);
        old.connects = false;
        nodes.client("new", nodes.emptyServer(), nodes.emptyServer(), nodes.emptyServer());
        nodes.advanceLeases(3);
    }

    /** Just before fra starts on new servers, it adds dub. Only then the names of dub move, and its holder cannot look. */
    private void clusterIsAddedLate() {
        NodeState[] moved = {nodes.emptyServer(), nodes.emptyServer(), nodes.emptyServer()};
        Client old = nodes.client("old.dub", List.of("dub", "fra"), a, b, c);
        Client first = nodes.client("new.fra", List.of("fra"), moved);
        nodes.advanceLeases(1.9);
        first.shareWith("fra", "dub");
        old.connects = false;
        nodes.client("new.dub", List.of("dub", "fra"), moved);
        nodes.advanceLeases(3);
    }

    /** A balancer sends one connection of a process to the old server, and the other one to the new server. */
    private void onlyLooksFollowTheNames() {
        Client split = nodes.client("split", a, b, c);
        nodes.advanceLeases(0.1);
        for (int place = 0; place < 3; place++) {
            split.probeTargets[place] = nodes.emptyServer();
        }
        nodes.client("new", split.probeTargets);
        nodes.advanceLeases(4);
    }

    /** The admission of y is delayed until z has the place, and until another process has proposed y again. */
    private void oldAdmissionMeetsNewTurn(boolean isAdmittedFirst) {
        NodeState y = nodes.emptyServer();
        Client first = nodes.client("first", a, b, y);
        first.delays = (_, change) -> change instanceof Change.Admit;
        nodes.advanceLeases(1.5);
        first.crash();
        Client holder = nodes.client("holder", a, b, nodes.emptyServer());
        nodes.advanceLeases(2);
        holder.cutOff.add(a);
        Client second = nodes.client("second", a, b, y);
        second.delays = (_, _) -> true;
        second.cutOff.add(b);
        nodes.advanceLeases(0.2);
        if (isAdmittedFirst) {
            first.deliver(y, Change.Admit.class);
        }
        second.deliver(y, Change.Enter.class);
        second.deliver(a, Change.Enter.class);
        first.deliver(y, Change.Admit.class);
        nodes.advanceLeases(2);
    }

    /** The servers a and b record y in the place of c. Then a loses its memory, and no request makes it record y again. */
    private void recorderLosesItsMemory() {
        NodeState y = nodes.emptyServer();
        Client holder = nodes.client("holder", a, b, y);
        nodes.advanceLeases(1.5);
        holder.cutOff.add(y);
        nodes.advanceLeases(0.1);
        a.wipe();
        nodes.advanceLeases(0.2);
        holder.cutOff.clear();
        holder.delays =
                (server, change) -> change instanceof Change.Expel || (server == a && change instanceof Change.Enter);
        nodes.advanceLeases(2);
        holder.cutOff.add(a);
        nodes.client("stale", a, b, c).cutOff.add(b);
        nodes.advanceLeases(2);
    }
}
