package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.Settings.FaultFocus;
import dev.holdfast.redlock.internal.protocol.Acknowledgement;
import dev.holdfast.redlock.internal.protocol.GrantedValidity;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.protocol.SafetyRules.LastSeenDataGeneration;
import dev.holdfast.redlock.internal.protocol.SafetyRules.Observation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A variant of the protocol with one safety rule deliberately broken. The mutation test requires the simulation to
 * detect it.
 *
 * @param mistake what the random schedules need to reveal it; empty if their nodes are not external
 */
record Mutant(
        String rule,
        Function<Settings, SafetyRules> client,
        Function<Settings, NodeRules> node,
        Optional<AddressMisconfiguration> mistake) {

    Mutant(String rule, Function<Settings, SafetyRules> client, Function<Settings, NodeRules> node) {
        this(rule, client, node, Optional.empty());
    }

    Mutant after(AddressMisconfiguration made) {
        return new Mutant(rule, client, node, Optional.of(made));
    }

    Settings settings(long seed) {
        return mistake.map(made -> Settings.of(seed, made)).orElseGet(() -> Settings.of(seed));
    }

    /** Whether a schedule is likely to reveal this mutant. Some rules matter only with certain faults. */
    boolean isLikelyRevealedBy(Settings settings) {
        return switch (rule) {
            case "a missing entry has the largest number" -> settings.focus == FaultFocus.EXPIRY;
            case "an acquisition completes within half a lease" -> settings.focus == FaultFocus.PAUSES;
            case "a node is admitted by a compare-and-set" -> settings.focus == FaultFocus.RESTARTS;
            case "a node in quarantine creates no vote", "a node in quarantine stores an extension" ->
                settings.focus == FaultFocus.RESTARTS && settings.dataLoss == Settings.DataLoss.ALL_LOST;
            case "a promise runs out by the slowest clock" -> settings.slewedClocks;
            case "a vanished holder leaves the node dirty" ->
                settings.rememberVanished() && settings.lockDelay().isPositive();
            case "an orderly release cleans the node" ->
                settings.focus == FaultFocus.CALM && settings.lockDelay().isPositive();
            case "a saved acknowledgement keeps its age",
                    "a resumed lease keeps its promises",
                    "a hand-over goes on after a restart",
                    "a lease that has ended is erased" -> settings.resumesLeases && settings.focus != FaultFocus.CALM;
            default -> true;
        };
    }

    static Mutant ofClient(String rule, Function<Settings, SafetyRules> client) {
        return new Mutant(rule, client, SimNodeRules::new);
    }

    static Mutant ofNode(String rule, Function<Settings, NodeRules> node) {
        return new Mutant(rule, SimRules::new, node);
    }

    static List<Mutant> all() {
        List<Mutant> all = new ArrayList<>();
        addHolderMutants(all);
        addValidityMutants(all);
        addContenderMutants(all);
        addQuarantineMutants(all);
        addTokenMutants(all);
        addRecordMutants(all);
        addRestartMutants(all);
        all.addAll(QuarantineMutants.all());
        all.addAll(ExternalMutants.all());
        all.addAll(PinMutants.all());
        return all;
    }

    private static void addHolderMutants(List<Mutant> all) {
        all.add(ofClient("an acknowledgement counts from when its request was sent", s -> new SimRules(s) {
            @Override
            public Tick acknowledgementValidFrom(Tick sent, Tick received) {
                return received;
            }
        }));
        all.add(ofClient("validity allows for the drift of two clocks", s -> new SimRules(s) {
            @Override
            public long acknowledgementValidityNanos(LeaseTiming timing) {
                return timing.lease();
            }
        }));
        all.add(ofClient("the holder uses its fastest clock", s -> new SimRules(s) {
            @Override
            public long elapsedNanosOnHoldersFastestClock(Tick from, Tick now) {
                return now.leastSince(from);
            }
        }));
        all.add(ofClient("a lease is held by a quorum", s -> new SimRules(s) {
            @Override
            public int acknowledgementsNeededToHoldLease(int nodes) {
                return 1;
            }
        }));
        all.add(ofClient("a lapse is final", s -> new SimRules(s) {
            @Override
            public boolean mayStillRenew(long remaining) {
                return true;
            }
        }));
    }

    private static void addValidityMutants(List<Mutant> all) {
        all.add(ofClient("a hand-over waits for the last promise", s -> new SimRules(s) {
            @Override
            public long remainingGrantedValidityNanos(Tick promisedUntil, Tick now) {
                return 0;
            }
        }));
        all.add(ofClient("a promise runs out by the slowest clock", s -> new SimRules(s) {
            @Override
            public long remainingGrantedValidityNanos(Tick promisedUntil, Tick now) {
                return -now.mostSince(promisedUntil);
            }
        }));
        all.add(ofClient("no promise is extended after a hand-over has begun", s -> new SimRules(s) {
            @Override
            public boolean mayExtendGrantedValidity(boolean promising) {
                return true;
            }
        }));
    }

    private static void addRestartMutants(List<Mutant> all) {
        all.add(ofClient("an announced expiry outlasts a restart", s -> new SimRules(s) {
            @Override
            public Acknowledgement backdateAcknowledgementToExpiry(Acknowledgement real, Tick expiry) {
                return real;
            }
        }));
        all.add(ofClient("an announced expiry comes after the last promise", s -> new SimRules(s) {
            @Override
            public Tick earliestExpiryForProcessExit(Tick processEnd, GrantedValidity grantedValidity) {
                return processEnd;
            }
        }));
        all.add(ofClient("no acknowledgement counts after an announced expiry", s -> new SimRules(s) {
            @Override
            public long nanosUntilExpiryForProcessExit(Tick expiry, Tick now) {
                return Long.MAX_VALUE;
            }
        }));
        all.add(ofClient("the nodes keep a lease until its announced expiry", s -> new SimRules(s) {
            @Override
            public long leaseMillisUntil(Tick expiry, Tick now, double drift) {
                return super.leaseMillisUntil(expiry, now, 0) * 9 / 10;
            }
        }));
        all.add(ofClient("a lease is resumed only on its own nodes", s -> new SimRules(s) {
            @Override
            public boolean isSavedForSameNodes(String saved, String nodes) {
                return true;
            }
        }));
        all.add(ofClient("a saved acknowledgement keeps its age", s -> new SimRules(s) {
            @Override
            public Acknowledgement restoreAcknowledgement(Acknowledgement saved, Tick now) {
                return new Acknowledgement(now, saved.validityNanos(), saved.voter());
            }
        }));
        all.add(ofClient("a resumed lease keeps its promises", s -> new SimRules(s) {
            @Override
            public GrantedValidity restoreGrantedValidity(GrantedValidity saved, Tick now) {
                return new GrantedValidity(now, saved.isExtendable());
            }
        }));
        all.add(ofClient("a hand-over goes on after a restart", s -> new SimRules(s) {
            @Override
            public GrantedValidity restoreGrantedValidity(GrantedValidity saved, Tick now) {
                return new GrantedValidity(saved.validUntil(), true);
            }
        }));
        all.add(ofClient("operations of a dead process are outdated", s -> new SimRules(s) {
            @Override
            public long sequenceNumberAfterResume(long saved) {
                return saved;
            }
        }));
        all.add(ofClient("a lease that has ended is erased", s -> new SimRules(s) {
            @Override
            public boolean erasesSavedLeaseOnEnd() {
                return false;
            }
        }));
        all.add(ofClient("the next process finishes a release that keeps the lock", s -> new SimRules(s) {
            @Override
            public long remainingKeepForNanos(Tick keptUntil, Tick now) {
                return 0;
            }
        }));
    }

    private static void addContenderMutants(List<Mutant> all) {
        all.add(ofClient("an acquisition needs a majority", s -> new SimRules(s) {
            @Override
            public int quorum(int nodes) {
                return Math.max(1, nodes / 2);
            }
        }));
        all.add(ofClient("an acquisition completes within half a lease", s -> new SimRules(s) {
            @Override
            public boolean acquiredInTime(LeaseTiming timing, Tick startedAt, Tick now, long remaining) {
                return true;
            }
        }));
        all.add(ofClient("every renewal restarts the watch", s -> new SimRules(s) {
            @Override
            public Observation updateObservation(@Nullable Observation earlier, LockRecord record, Tick receivedAt) {
                boolean same = earlier != null && earlier.record().attempt().equals(record.attempt());
                return new Observation(record, same && earlier != null ? earlier.unchangedSince() : receivedAt);
            }
        }));
        all.add(ofClient("a contender uses its slowest clock", s -> new SimRules(s) {
            @Override
            public long elapsedNanosOnContendersSlowestClock(Tick since, Tick now) {
                return now.mostSince(since);
            }
        }));
        all.add(ofClient("hints are not below the wall clock", s -> new SimRules(s) {
            @Override
            public long proposedToken(long largestSeen, long wallMicros) {
                return 1;
            }
        }));
        all.add(ofNode("a take-over is a compare-and-set", s -> new SimNodeRules(s) {
            @Override
            boolean isSameState(String attempt, long sequenceNumber, Request.ExpiryEvidence witness) {
                return !witness.attempt().isEmpty();
            }
        }));
        all.add(ofNode("a take-over waits for the recorded lease", s -> new SimNodeRules(s) {
            @Override
            boolean isWatchedLongEnough(long leaseMillis, Request.ExpiryEvidence witness) {
                return true;
            }
        }));
    }

    private static void addQuarantineMutants(List<Mutant> all) {
        all.add(ofNode("a node that may have forgotten has no vote", s -> new SimNodeRules(s) {
            @Override
            boolean mayVote(boolean admitted) {
                return true;
            }
        }));
        all.add(ofClient("a quarantine outlasts every lease", s -> new SimRules(s) {
            @Override
            public boolean isQuarantineOver(Tick watchedSince, Tick now, long longestLease, double drift) {
                return true;
            }
        }));
        all.add(ofClient("a quarantine allows for drift", s -> new SimRules(s) {
            @Override
            public boolean isQuarantineOver(Tick watchedSince, Tick now, long longestLease, double drift) {
                return now.mostSince(watchedSince) >= longestLease;
            }
        }));
        all.add(new Mutant(
                "a watch is valid for one loss of memory",
                s -> new SimRules(s) {
                    @Override
                    public boolean isSameDataLoss(String watchedRun, String watchedNonce, Reply.PossibleDataLoss now) {
                        return watchedRun.equals(now.run());
                    }
                },
                s -> new SimNodeRules(s) {
                    @Override
                    boolean isObservedDataLoss(String run, String nonce, Request.Admit admit) {
                        return run.equals(admit.run());
                    }
                }));
        all.add(ofNode("a node is admitted by a compare-and-set", s -> new SimNodeRules(s) {
            @Override
            boolean isObservedDataLoss(String run, String nonce, Request.Admit admit) {
                return true;
            }
        }));
        all.add(new Mutant(
                "a volatile node is not readmitted at once",
                s -> new SimRules(s) {
                    @Override
                    public boolean maySkipQuarantine(
                            @Nullable LastSeenDataGeneration remembered, Reply.PossibleDataLoss node) {
                        return !node.generation().isEmpty();
                    }
                },
                s -> new SimNodeRules(s) {
                    @Override
                    boolean mayReadmit(boolean durable) {
                        return true;
                    }

                    @Override
                    boolean matchesRememberedState(String generation, long max, Request.Readmit remembered) {
                        return true;
                    }
                }));
        all.add(new Mutant(
                "a node that was rolled back is not readmitted",
                s -> new SimRules(s) {
                    @Override
                    public boolean maySkipQuarantine(
                            @Nullable LastSeenDataGeneration remembered, Reply.PossibleDataLoss node) {
                        return !node.generation().isEmpty() && node.durable();
                    }
                },
                s -> new SimNodeRules(s) {
                    @Override
                    boolean matchesRememberedState(String generation, long max, Request.Readmit remembered) {
                        return true;
                    }
                }));
        all.add(ofClient("the floor is read after the quarantine", s -> new SimRules(s) {
            @Override
            public boolean mayReadTokenFloor(boolean quarantineOver) {
                return true;
            }
        }));
        all.add(ofClient("enough nodes are read for the floor", s -> new SimRules(s) {
            @Override
            public int nodeReadsNeededForTokenFloor(int nodes) {
                return 0;
            }
        }));
        all.add(ofClient("numbers start above the floor", s -> new SimRules(s) {
            @Override
            public long tokenFloor(long largestRead, long ownMax, long wallMicros) {
                return 0;
            }
        }));
        all.add(ofClient("nodes are admitted by the clock when too few can be read", s -> new SimRules(s) {
            @Override
            public boolean mayRestartTokensFromWallClock() {
                return false;
            }
        }));
        all.add(ofClient("the floor is not below the wall clock", s -> new SimRules(s) {
            @Override
            public long tokenFloor(long largestRead, long ownMax, long wallMicros) {
                return Math.max(largestRead, ownMax);
            }
        }));
    }

    private static void addTokenMutants(List<Mutant> all) {
        all.add(ofNode("only the attempt that has the lock commits", s -> new SimNodeRules(s) {
            @Override
            boolean mayCommit(boolean hasNode) {
                return true;
            }
        }));
        all.add(new Mutant("a commit needs the lock and the number", SimRules::new, s -> new SimNodeRules(s) {
            @Override
            boolean mayCommit(boolean hasNode) {
                return true;
            }

            @Override
            boolean mayBindToken(long token, long number, boolean owns) {
                return token >= number;
            }
        }));
        all.add(ofNode("a renewal writes the token", s -> new SimNodeRules(s) {
            @Override
            boolean renewalWritesToken() {
                return false;
            }
        }));
        all.add(ofNode("a missing entry has the largest number", s -> new SimNodeRules(s) {
            @Override
            long tokenOfAbsentEntry(long max, long floor) {
                return floor;
            }
        }));
    }

    private static void addRecordMutants(List<Mutant> all) {
        all.add(ofNode("a vanished holder leaves the node dirty", s -> new SimNodeRules(s) {
            @Override
            boolean isDirtyAfter(Departure departure, boolean before) {
                return before && departure != Departure.IN_ORDER;
            }
        }));
        all.add(ofNode("an orderly release cleans the node", s -> new SimNodeRules(s) {
            @Override
            boolean isDirtyAfter(Departure departure, boolean before) {
                return before || departure == Departure.VANISHED;
            }
        }));
        all.add(ofNode("only an orderly release cleans the node", s -> new SimNodeRules(s) {
            @Override
            boolean isDirtyAfter(Departure departure, boolean before) {
                return departure == Departure.VANISHED;
            }
        }));
        all.add(ofNode("an earlier holder's release leaves the node dirty", s -> new SimNodeRules(s) {
            @Override
            boolean mayClearVanished(long token, long vanishedToken) {
                return true;
            }
        }));
        all.add(ofNode("an outdated operation changes nothing", s -> new SimNodeRules(s) {
            @Override
            boolean isNewer(long recorded, long sequenceNumber) {
                return true;
            }
        }));
        all.add(ofNode("the sender numbers its operations", s -> new SimNodeRules(s) {
            @Override
            boolean isNewer(long recorded, long sequenceNumber) {
                return true;
            }

            @Override
            long sequenceNumber(long recorded, long sequenceNumber) {
                return recorded + 1;
            }
        }));
        all.add(ofNode("a Redis TTL ends no lease", s -> new SimNodeRules(s) {
            @Override
            boolean hasExpired(long millisSinceWritten, long leaseMillis) {
                return millisSinceWritten >= leaseMillis;
            }
        }));
    }
}
