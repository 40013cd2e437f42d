package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Mutant.ofClient;
import static dev.holdfast.redlock.internal.Mutant.ofNode;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import java.util.List;

/**
 * Mutants of the protocol that each break one rule for external nodes. Each leads to two holders, either after an
 * address misconfiguration or in one of the {@link ExternalSchedules}.
 */
final class ExternalMutants {

    private ExternalMutants() {}

    static List<Mutant> all() {
        return List.of(
                ofClient("enough voters record a new server", s -> new SimRules(s) {
                    @Override
                    public int votersNeededToReplaceServer(int nodes) {
                        return 1;
                    }
                }),
                ofClient("the quarantine of a new server begins with its records", s -> new SimRules(s) {
                    @Override
                    public Tick replacementQuarantineStart(Tick lostAt, Tick recordedAt) {
                        return lostAt;
                    }
                }),
                ofClient("a set starts only if every cluster has signed", s -> new SimRules(s) {
                            @Override
                            public boolean haveAllClustersConfirmed(int signed, int clusters) {
                                return signed > 0;
                            }
                        })
                        .after(AddressMisconfiguration.LISTS_DIFFER),
                ofClient("a cluster that is added must agree for the whole quarantine", s -> new SimRules(s) {
                    @Override
                    public boolean doesAgreementCoverAllClusters(List<String> asked, List<String> clusters) {
                        return true;
                    }
                }),
                ofClient("a set starts after two quarantines", s -> new SimRules(s) {
                    @Override
                    public long bootstrapQuarantineNanos(long longestLease) {
                        return longestLease;
                    }
                }),
                ofClient("a replaced server does not count", s -> new SimRules(s) {
                            @Override
                            public boolean isReplaced(Member server, Member recorded) {
                                return false;
                            }
                        })
                        .after(AddressMisconfiguration.ONE_DIFFERS),
                ofClient("a server that another voter does not record does not count", s -> new SimRules(s) {
                    @Override
                    public boolean isMembershipUnconfirmed(Member server, Member recorded, Member voter) {
                        return false;
                    }
                }),
                ofClient("a server counts only after a recent look", s -> new SimRules(s) {
                    @Override
                    public boolean isProbeRecent(Tick lookedAt, Tick now, long longestLease) {
                        return true;
                    }
                }),
                ofClient("a vote comes from the server of the look", s -> new SimRules(s) {
                    @Override
                    public boolean isSameServer(String lookedAt, String voted) {
                        return true;
                    }
                }),
                ofNode("a new replication id ends the vote", s -> new SimNodeRules(s) {
                            @Override
                            boolean keepsVote(String admittedUnder, String replicationId) {
                                return true;
                            }
                        })
                        .after(AddressMisconfiguration.REPLICA),
                ofNode("a new replication id ends the nonce", s -> new SimNodeRules(s) {
                            @Override
                            boolean keepsNonce(String nonce, String replicationId) {
                                return true;
                            }
                        })
                        .after(AddressMisconfiguration.REPLICA),
                ofNode("a server is admitted with the records that were watched", s -> new SimNodeRules(s) {
                    @Override
                    boolean isWatchedRecord(Members own, Members watched) {
                        return true;
                    }
                }),
                ofNode("a server that votes keeps its turn", s -> new SimNodeRules(s) {
                    @Override
                    boolean mayChangeOwnTurn(boolean votes) {
                        return true;
                    }
                }),
                ofNode("a new server inherits the records of the others", s -> new SimNodeRules(s) {
                    @Override
                    boolean inheritsRecords() {
                        return false;
                    }
                }));
    }
}
