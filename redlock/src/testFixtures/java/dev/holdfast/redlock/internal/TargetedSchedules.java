package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Invariant.I1;
import static dev.holdfast.redlock.internal.Invariant.I2;
import static dev.holdfast.redlock.internal.Invariant.I4;
import static dev.holdfast.redlock.internal.Invariant.I7;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.admission.Quarantine;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Hand-written schedules for rules that a random search does not reach in reasonable time. Each one runs on three nodes
 * with the given rules, and returns the violation, or null.
 */
final class TargetedSchedules {

    private static final long LEASE = 1000;
    private static final String X = "x@1";
    private static final String Y = "y@2";
    private static final String Z = "z@3";
    private static final Request.ExpiryEvidence NOTHING = Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE;

    private final SafetyRules rules;
    private final NodeState[] nodes = new NodeState[3];
    private long now = 1_000_000;
    private int losses;

    private TargetedSchedules(SafetyRules clientRules, NodeRules nodeRules) {
        this.rules = clientRules;
        for (int slot = 0; slot < nodes.length; slot++) {
            nodes[slot] = new NodeState(nodeRules, "1", (_, _) -> {});
            nodes[slot].beginGeneration("first", true);
        }
    }

    private static final Map<String, Function<TargetedSchedules, @Nullable String>> BY_RULE = byRule();

    private static Map<String, Function<TargetedSchedules, @Nullable String>> byRule() {
        Map<String, Function<TargetedSchedules, @Nullable String>> all = new LinkedHashMap<>();
        all.put("numbers start above the floor", TargetedSchedules::floorCoversACommittedToken);
        all.put("enough nodes are read for the floor", TargetedSchedules::oneReadMayMissTheToken);
        all.put("the floor is read after the quarantine", TargetedSchedules::acquisitionCompletesAfterAnEarlyRead);
        all.put("the floor is not below the wall clock", schedule -> schedule.allLostTheirMemory(10, 0));
        all.put("hints are not below the wall clock", schedule -> schedule.allLostTheirMemory(0, 10));
        all.put("only the attempt that has the lock commits", TargetedSchedules::commitWithoutTheLock);
        all.put("a commit needs the lock and the number", TargetedSchedules::twoAttemptsCommitOneNumber);
        all.put("a renewal writes the token", TargetedSchedules::onlyTheRenewedNodeRemembers);
        all.put("an outdated operation changes nothing", TargetedSchedules::lateRenewal);
        all.put("the sender numbers its operations", TargetedSchedules::expiredRecordIsWrittenAgain);
        all.put("a node that was rolled back is not readmitted", TargetedSchedules::rolledBack);
        all.put("only a node without a marker stores renewals in quarantine", TargetedSchedules::hiddenRollBack);
        all.put("an earlier holder's release leaves the node dirty", TargetedSchedules::lateOrderlyRelease);
        return all;
    }

    static boolean has(String rule) {
        return BY_RULE.containsKey(rule)
                || ExternalSchedules.has(rule)
                || RestartSchedules.has(rule)
                || TotalLossSchedules.has(rule)
                || PinMutants.has(rule);
    }

    /** Runs the schedule of a rule. Returns the violation, or null if there was none. */
    static @Nullable String run(String rule, SafetyRules clientRules, NodeRules nodeRules) {
        if (ExternalSchedules.has(rule)) {
            return ExternalSchedules.run(rule, clientRules, nodeRules);
        }
        if (PinMutants.has(rule)) {
            return PinMutants.run(clientRules);
        }
        if (TotalLossSchedules.has(rule)) {
            return TotalLossSchedules.run(rule, clientRules);
        }
        if (RestartSchedules.has(rule)) {
            return RestartSchedules.run(rule, clientRules);
        }
        Function<TargetedSchedules, @Nullable String> schedule = BY_RULE.get(rule);
        if (schedule == null) {
            throw new IllegalArgumentException("no schedule for: " + rule);
        }
        return schedule.apply(new TargetedSchedules(clientRules, nodeRules));
    }

    // ------ shorthands; numbers in milliseconds

    private Reply sendRequest(int slot, Request request) {
        return nodes[slot].apply(request, now);
    }

    private long acquire(int slot, String attempt, long proposedToken) {
        return acquire(slot, attempt, NOTHING, proposedToken);
    }

    private long acquire(int slot, String attempt, Request.ExpiryEvidence witness, long proposedToken) {
        Reply reply =
                sendRequest(slot, new Request.Acquire("a", attempt, 1, LEASE, 10_000, witness, "", proposedToken));
        return reply instanceof Reply.Granted granted ? granted.token() : -1;
    }

    private void renew(int slot, String attempt, long sequenceNumber, long token) {
        sendRequest(slot, new Request.Renew("a", attempt, sequenceNumber, LEASE, 10_000, NOTHING, token));
    }

    private boolean commit(int slot, String attempt, long token) {
        return sendRequest(slot, new Request.Commit("a", attempt, 5, LEASE, 10_000, token)) instanceof Reply.Done;
    }

    private void release(int slot, String attempt) {
        sendRequest(slot, new Request.Release("a", attempt, 9, 10_000, Departure.IN_ORDER, "", 0));
    }

    private void loseData(int slot) {
        nodes[slot].wipe();
        nodes[slot].apply(new Request.Status("loss" + ++losses), now);
    }

    private void admit(int slot, long floor) {
        if (sendRequest(slot, new Request.Status("unused")) instanceof Reply.PossibleDataLoss loss) {
            sendRequest(slot, new Request.Admit(loss.run(), loss.nonce(), floor, LEASE, false));
        }
    }

    private long greatestToken(int... slots) {
        long largest = 0;
        for (int slot : slots) {
            largest = Math.max(largest, nodes[slot].greatestToken());
        }
        return largest;
    }

    /**
     * Lets Y acquire the lock on two nodes. Y has seen no earlier number. Returns a violation unless its token is above
     * 5.
     */
    private @Nullable String tokenOfY(int one, int other, long proposedToken) {
        long a = acquire(one, Y, proposedToken);
        long b = acquire(other, Y, proposedToken);
        return a > 0 && b > 0 && Math.max(a, b) <= 5
                ? I4.describeViolation("token " + Math.max(a, b) + " after 5")
                : null;
    }

    // ------ the schedules. X gets token 5, then nodes lose their memory. No wall clock helps.

    private @Nullable String floorCoversACommittedToken() {
        acquire(0, X, 5);
        acquire(1, X, 5);
        loseData(0);
        now += 2 * LEASE;
        admit(0, rules.tokenFloor(greatestToken(1, 2), 0, 0));
        release(1, X);
        return tokenOfY(0, 2, 1);
    }

    private @Nullable String oneReadMayMissTheToken() {
        acquire(0, X, 5);
        acquire(1, X, 5);
        loseData(0);
        now += 2 * LEASE;
        if (rules.nodeReadsNeededForTokenFloor(3) <= 1) { // Node 1 does not answer now.
            admit(0, rules.tokenFloor(greatestToken(2), 0, 0));
        }
        release(1, X);
        return tokenOfY(0, 2, 1);
    }

    private @Nullable String acquisitionCompletesAfterAnEarlyRead() {
        acquire(0, X, 5);
        loseData(0);
        long early = greatestToken(1, 2);
        now += LEASE / 4;
        acquire(1, X, 5);
        now += 2 * LEASE;
        admit(0, rules.tokenFloor(rules.mayReadTokenFloor(false) ? early : greatestToken(1, 2), 0, 0));
        release(1, X);
        return tokenOfY(0, 2, 1);
    }

    /**
     * Rule (c) of {@link Quarantine}. The order of tokens then depends on the wall clock of the process that admits the
     * nodes, or of the next contender.
     */
    private @Nullable String allLostTheirMemory(long wallOfAdmitter, long wallOfContender) {
        for (int slot = 0; slot < 3; slot++) {
            acquire(slot, X, 5);
            loseData(slot);
        }
        now += 2 * LEASE;
        for (int slot = 0; slot < 3; slot++) {
            admit(slot, rules.tokenFloor(0, 0, wallOfAdmitter));
        }
        return tokenOfY(0, 1, rules.proposedToken(0, wallOfContender));
    }

    private @Nullable String onlyTheRenewedNodeRemembers() {
        acquire(0, X, 5);
        acquire(1, X, 5);
        renew(2, X, 2, 5);
        release(2, X);
        loseData(0);
        loseData(1);
        now += 2 * LEASE;
        admit(0, rules.tokenFloor(greatestToken(2), 0, 0));
        admit(1, rules.tokenFloor(greatestToken(0, 2), 0, 0));
        return tokenOfY(0, 1, 1);
    }

    private @Nullable String twoAttemptsCommitOneNumber() {
        acquire(0, X, 5);
        acquire(1, Y, 5);
        acquire(2, Y, 0);
        release(2, Y);
        acquire(2, X, 0);
        boolean x = commit(2, X, 5);
        boolean y = commit(2, Y, 5);
        return x && y ? I2.describeViolation("token 5 was given twice") : null;
    }

    private @Nullable String commitWithoutTheLock() {
        acquire(1, Y, 5);
        acquire(2, Y, 0);
        release(2, Y); // This request overtook the commit.
        boolean y = commit(2, Y, 5);
        boolean z = acquire(0, Z, 7) == 7 && acquire(2, Z, 7) == 7;
        return y && z ? I1.describeViolation("two holders: y and z") : null;
    }

    private @Nullable String lateRenewal() {
        acquire(0, X, 5);
        renew(0, X, 2, 5); // Y observes this record, and then receives nothing for a long time.
        now += LEASE / 2;
        renew(0, X, 8, 5);
        now += LEASE;
        renew(0, X, 9, 5);
        renew(0, X, 2, 5);
        return acquire(0, Y, new Request.ExpiryEvidence(X, 2, LEASE + LEASE / 2), 6) > 0
                ? I7.describeViolation("a live record was taken over")
                : null;
    }

    private @Nullable String expiredRecordIsWrittenAgain() {
        acquire(0, X, 5);
        renew(0, X, 2, 5);
        long seen = nodes[0].entry("a", now).sequenceNumber(); // By Y, which then receives nothing.
        now += 1_000_000_000; // X does not reach the node, so its entry expires.
        renew(0, X, 30, 5);
        renew(0, X, 31, 5);
        return acquire(0, Y, new Request.ExpiryEvidence(X, seen, 1_000_000_000), 6) > 0
                ? I7.describeViolation("a live record was taken over")
                : null;
    }

    /** X releases in order, and Y vanishes. Then a renewal and a repeated release of X arrive. */
    private @Nullable String lateOrderlyRelease() {
        Request inOrder = new Request.Release("a", X, 9, 10_000, Departure.IN_ORDER, "", 0, 5);
        acquire(0, X, 5);
        sendRequest(0, inOrder);
        acquire(0, Y, 6);
        sendRequest(0, new Request.Release("a", Y, 9, 10_000, Departure.VANISHED, "", 0, 6));
        renew(0, X, 2, 5);
        sendRequest(0, inOrder);
        return nodes[0].entry("a", now).needsLockDelay()
                ? null
                : Invariant.I12.describeViolation("lockDelay was skipped");
    }

    /** The renewal of another lock lifts the largest number above the one that a client remembers. */
    private @Nullable String hiddenRollBack() {
        NodeState snapshot = nodes[0].snapshot();
        acquire(0, X, 5);
        nodes[0].restore(snapshot);
        nodes[0].restart("2");
        sendRequest(0, new Request.Status("loss"));
        nodes[0].applyAlsoInQuarantine(new Request.Renew("b", Z, 2, LEASE, 10_000, NOTHING, 7), now);
        sendRequest(0, new Request.Readmit("first", 5));
        return acquire(0, Y, 8) > 0 ? I7.describeViolation("a live lease was forgotten") : null;
    }

    private @Nullable String rolledBack() {
        NodeState snapshot = nodes[0].snapshot();
        acquire(0, X, 5);
        var remembered = new SafetyRules.LastSeenDataGeneration("first", nodes[0].greatestToken());
        nodes[0].restore(snapshot);
        nodes[0].restart("2");
        if (sendRequest(0, new Request.Status("n")) instanceof Reply.PossibleDataLoss loss
                && rules.maySkipQuarantine(remembered, loss)) {
            sendRequest(0, new Request.Readmit(remembered.generation(), remembered.greatestToken()));
        }
        return acquire(0, Y, 6) > 0 ? I7.describeViolation("a live lease was forgotten") : null;
    }
}
