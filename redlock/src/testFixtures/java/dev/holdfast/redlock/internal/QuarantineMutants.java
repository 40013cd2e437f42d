package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Mutant.ofClient;
import static dev.holdfast.redlock.internal.Mutant.ofNode;

import java.util.List;

/** Mutants of the protocol that each break one rule for a node in quarantine, or for ending a quarantine early. */
final class QuarantineMutants {

    private QuarantineMutants() {}

    static List<Mutant> all() {
        return List.of(
                ofClient("a node in quarantine creates no vote", s -> new SimRules(s) {
                    @Override
                    public boolean mayQuarantinedNodeExtendVote(long remainingOnNode) {
                        return true;
                    }
                }),
                ofNode("a node in quarantine stores an extension", s -> new SimNodeRules(s) {
                    @Override
                    boolean storesExtension() {
                        return false;
                    }
                }),
                ofNode("only a node without a marker stores renewals in quarantine", s -> new SimNodeRules(s) {
                    @Override
                    boolean storesInQuarantine(boolean hasMarker) {
                        return true;
                    }
                }),
                ofClient("the floor leads by the skipped quarantine", s -> new SimRules(s) {
                    @Override
                    public long tokenFloorLeadOverWallClockMicros(long watchedFor, long longestLease) {
                        return 0;
                    }
                }),
                ofClient("the floor leads by no more", s -> new SimRules(s) {
                    @Override
                    public long tokenFloorLeadOverWallClockMicros(long watchedFor, long longestLease) {
                        return 2 * super.tokenFloorLeadOverWallClockMicros(watchedFor, longestLease);
                    }
                }));
    }
}
