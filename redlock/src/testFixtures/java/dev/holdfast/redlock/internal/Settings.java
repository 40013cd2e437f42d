package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.admission.Quarantine;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The parameters of one simulated schedule, derived from its seed. Durations are in nanoseconds. */
public final class Settings {

    /** How many nodes may lose their memory. The rules (b) and (c) are those of {@link Quarantine}. */
    enum DataLoss {
        /** Nodes keep their data when they restart. Wall clocks are arbitrary. */
        KEPT,
        /**
         * So few nodes lose their memory at a time that enough others can be read (rule b). Wall clocks are arbitrary.
         */
        SOME_LOST,
        /** Any number of nodes may lose their memory at a time (rule c). The wall clocks of clients agree. */
        ALL_LOST
    }

    /** The kind of fault that is most frequent in the schedule. */
    enum FaultFocus {
        CALM,
        EVERYTHING,
        DELAYS,
        RESTARTS,
        PAUSES,
        CLOCKS,
        EXPIRY,
        /** Each client is cut off from a minority of the nodes for a long time. */
        MINORITIES
    }

    final long seed;
    /** What is wrong with the addresses of external nodes; empty if the nodes are not external. */
    final Optional<AddressMisconfiguration> mistake;

    /** What happens to two clusters; empty unless the schedule is about that. */
    final Optional<MultiClusterScenario> scene;

    /** Present if applications use an election, with the fault that is planted in it. Otherwise they use the engine. */
    final Optional<ElectionFault> election;

    /** Whether a {@link SimOperator} ends quarantines early. The longest lease is then six times the usual one. */
    final boolean admitsEarly;

    final SimRandom random;
    final FaultFocus focus;
    final DataLoss dataLoss;
    final int nodes;
    final int clients;
    final int locks;
    /** How many clients may hold the first lock at once. */
    final int holders;

    final long lease;
    final double drift;
    final Duration maxLeaseDuration;
    final LeaseTiming timing;
    /** Every second client uses leases twice as long, as while a setting is changing. */
    final boolean mixedLeases;

    private final Lock[] lockNames;
    final long horizon;
    /** The shares of lost and of slow messages, in percent. */
    final double lossPercent;

    final double slowPercent;
    final double duplicates;
    /** The longest delay of a late request, and the longest duration of most network cuts. */
    final long longDelay;

    final long faultInterval;
    final boolean wrongWallClocks;
    final boolean slewedClocks;
    final boolean suspends;
    final boolean nodeClockJumps;
    final double durableNodes;
    /** How long nodes keep the entry of a dynamic lock. In production, this is an hour or more. */
    final long keepMillis;

    /** The usual delay of a message. */
    final long baseDelay;

    final long operationTimeout;
    /** How often a process pauses or crashes right after it has sent a request, in percent. */
    final double stepFaultPercent;
    /** Whether applications often wait only for a short time. */
    final boolean usesShortWaits;
    /** The longest promise that an application requests. */
    final Duration maxRequestedValidity;
    /** Whether processes save their leases, and the next ones resume them. */
    final boolean resumesLeases;
    /** Whether waiters have random standings. */
    final boolean usesPriorities;
    /** Whether all nodes stall at times, and also while the applications stop. */
    final boolean hasStalls;

    private Settings(long seed, Optional<AddressMisconfiguration> mistake, Optional<MultiClusterScenario> scene) {
        this(seed, mistake, scene, Optional.empty(), false);
    }

    private Settings(
            long seed,
            Optional<AddressMisconfiguration> mistake,
            Optional<MultiClusterScenario> scene,
            Optional<ElectionFault> election,
            boolean admitsEarly) {
        this.admitsEarly = admitsEarly;
        this.election = election;
        this.mistake = mistake;
        this.scene = scene;
        this.seed = seed;
        this.random = new SimRandom(seed);
        FaultFocus drawn = seed % 16 == 0 ? FaultFocus.CALM : random.oneOf(FaultFocus.values());
        drawn = admitsEarly && (drawn == FaultFocus.CALM || seed % 3 == 0) ? FaultFocus.RESTARTS : drawn;
        this.focus =
                drawn == FaultFocus.CALM && hasScenario(MultiClusterScenario.OUTAGES) ? FaultFocus.EVERYTHING : drawn;
        this.nodes = Math.max(
                random.oneOf(1, 3, 3, 3, 3, 3, 3, 5, 5, 7),
                scene.isPresent()
                        ? 3
                        : mistake.map(AddressMisconfiguration::minNodes).orElse(1));
        // After a mistake, nodes may have to be admitted by the clock.
        this.dataLoss = isMisconfigured() || (admitsEarly && seed % 2 == 0) ? DataLoss.ALL_LOST : memory(nodes, random);
        this.clients = random.oneOf(2, 2, 3, 3, 3, 4);
        this.locks = random.oneOf(1, 1, 1, 2);
        this.holders = locks == 1 && seed % 8 == 3 ? 2 + (int) (seed / 8 % 2) : 1;
        this.drift = random.oneOf(0.05, 0.05, 0.05, 0.1, 0.01);
        int leaseMillis = random.oneOf(200, 1000, 1000, 2000, 2000, 3000, 5000, 10_000);
        this.lease = leaseMillis * 1_000_000L;
        this.mixedLeases = random.percent(15) || hasScenario(MultiClusterScenario.OTHER_MAX_LEASE);
        long maxLeaseMillis = leaseMillis * (random.percent(70) ? 10L : 15L) / 10;
        this.maxLeaseDuration =
                Duration.ofMillis(admitsEarly ? 6L * leaseMillis : mixedLeases ? 2L * leaseMillis : maxLeaseMillis);
        this.timing = LeaseTiming.of(Duration.ofMillis(leaseMillis), drift);
        boolean permanent = focus != FaultFocus.EXPIRY && random.percent(40);
        Duration delay = Duration.ofNanos(random.percent(30) ? random.oneOf(lease / 2, lease / 2, 2 * lease) : 0);
        this.lockNames = new Lock[locks];
        for (int i = 0; i < locks; i++) {
            var maxHold = random.percent(25)
                    ? Optional.of(Duration.ofNanos(random.oneOf(3 * lease, 2 * lease / 3)))
                    : Optional.<Duration>empty();
            lockNames[i] = new Lock("lock" + i, Duration.ofMillis(leaseMillis), delay, maxHold, holders, permanent);
        }
        long leases = focus == FaultFocus.EXPIRY ? random.between(40, 100) : random.between(15, 45);
        this.horizon = Math.max(leases * lease, 10_000_000_000L);
        boolean calm = focus == FaultFocus.CALM;
        this.lossPercent = calm ? 0 : random.oneOf(0.0, 0.2, 1.0, focus == FaultFocus.DELAYS ? 15.0 : 4.0);
        this.slowPercent = calm ? 0 : random.oneOf(0.2, 1.0, focus == FaultFocus.DELAYS ? 10.0 : 3.0);
        this.duplicates = calm ? 0 : random.oneOf(0.0, 1.0, 5.0);
        this.longDelay = (focus == FaultFocus.EXPIRY ? 25 : 3) * lease;
        this.faultInterval = calm ? 0 : (long) (lease * (0.3 + 3 * random.nextDouble()));
        // A set of clusters is new, so it starts by the clock.
        this.wrongWallClocks = scene.isEmpty()
                && dataLoss != DataLoss.ALL_LOST
                && random.percent(focus == FaultFocus.MINORITIES ? 90 : 60);
        this.slewedClocks = focus == FaultFocus.CLOCKS || random.percent(20);
        this.suspends = focus == FaultFocus.CLOCKS && random.percent(50);
        this.nodeClockJumps = focus == FaultFocus.CLOCKS || random.percent(30);
        this.durableNodes = dataLoss == DataLoss.KEPT ? 100.0 : random.oneOf(0.0, 33.0, 66.0);
        this.keepMillis = leaseMillis * (admitsEarly ? 120L : 20L);
        this.baseDelay = lease / random.oneOf(2000, 500, 100);
        this.operationTimeout = timing.operationTimeout() * random.oneOf(1, 1, 1, 3);
        this.stepFaultPercent = calm ? 0 : focus == FaultFocus.PAUSES ? 0.5 : random.oneOf(0.0, 0.02);
        this.usesShortWaits = random.percent(30);
        this.maxRequestedValidity = Duration.ofNanos(random.oneOf(lease, lease, lease / 4));
        // A process does not resume the leases of another list of nodes.
        this.resumesLeases = seed / 16 % 3 != 2
                && scene.filter(MultiClusterScenario::isMisconfiguration).isEmpty();
        this.usesPriorities = seed / 16 % 5 == 3;
        this.hasStalls = seed % 4 == 1 && mistake.isEmpty();
    }

    /** A lock with the settings of one client. */
    Lock lock(int host, int index) {
        Lock lock = lockNames[index];
        return mixedLeases && host % 2 == 1
                ? new Lock(
                        lock.name(),
                        lock.leaseDuration().multipliedBy(2),
                        lock.lockDelay(),
                        lock.maxHold(),
                        lock.holders(),
                        lock.permanent())
                : lock;
    }

    /** The number of locks on the nodes. There, each slot is a separate lock. */
    int entries() {
        return Math.max(locks, holders);
    }

    String entryName(int index) {
        return holders > 1 ? lockNames[0].slotName(index) : lockNames[index].name();
    }

    static int entry(String name) {
        return name.charAt(name.length() - 1) - '0';
    }

    /** Whether the nodes always remember that the last holder vanished, or stay in quarantine for its {@code lockDelay}. */
    boolean rememberVanished() {
        return (dataLoss == DataLoss.KEPT || admitsEarly) && lockNames[0].permanent();
    }

    Duration lockDelay() {
        return lockNames[0].lockDelay();
    }

    static Settings of(long seed) {
        return new Settings(seed, Optional.empty(), Optional.empty());
    }

    /** A schedule whose applications use elections. */
    static Settings withElections(long seed) {
        return withElections(seed, ElectionFault.NONE);
    }

    static Settings withElections(long seed, ElectionFault fault) {
        return new Settings(seed, Optional.empty(), Optional.empty(), Optional.of(fault), false);
    }

    /** A schedule with a {@link SimOperator}. Each fifth one has elections. */
    public static Settings withEarlyAdmission(long seed) {
        var election = seed % 5 == 0 ? Optional.of(ElectionFault.NONE) : Optional.<ElectionFault>empty();
        return new Settings(seed, Optional.empty(), Optional.empty(), election, true);
    }

    /** How far wall clocks that agree may differ, which is the shortest quarantine. */
    long maxWallClockSkew() {
        return admitsEarly ? lease : maxLeaseDuration.toNanos();
    }

    /** A schedule on external nodes. */
    static Settings of(long seed, AddressMisconfiguration addressMisconfiguration) {
        return new Settings(seed, Optional.of(addressMisconfiguration), Optional.empty());
    }

    /** A schedule on external nodes, with each mistake in turn. */
    static Settings external(long seed) {
        List<AddressMisconfiguration> all = List.of(AddressMisconfiguration.values());
        return of(seed, all.get((int) (seed % all.size())));
    }

    /** A schedule of two clusters, with each scene in turn. */
    static Settings acrossClusters(long seed) {
        List<MultiClusterScenario> all = List.of(MultiClusterScenario.values());
        return new Settings(
                seed, Optional.of(AddressMisconfiguration.NONE), Optional.of(all.get((int) (seed % all.size()))));
    }

    boolean hasScenario(MultiClusterScenario which) {
        return scene.equals(Optional.of(which));
    }

    boolean isMisconfigured() {
        return mistake.orElse(AddressMisconfiguration.NONE) != AddressMisconfiguration.NONE
                || scene.filter(MultiClusterScenario::isMisconfiguration).isPresent();
    }

    private static DataLoss memory(int nodes, SimRandom random) {
        if (nodes == 1) {
            return random.oneOf(DataLoss.KEPT, DataLoss.ALL_LOST);
        }
        return random.oneOf(
                DataLoss.SOME_LOST, DataLoss.SOME_LOST, DataLoss.SOME_LOST, DataLoss.ALL_LOST, DataLoss.KEPT);
    }

    @Override
    public String toString() {
        return "seed " + seed + ": " + nodes
                + mistake.map(it -> " external nodes, mistake " + it + ", ").orElse(" nodes, ")
                + scene.map(it -> "two clusters, " + it + ", ").orElse("") + clients + " clients, "
                + locks + " locks, " + holders
                + " holders, lease "
                + lease / 1_000_000 + " ms, longest " + maxLeaseDuration.toMillis() + " ms, drift " + drift + ", focus "
                + focus
                + ", memory " + dataLoss + ", loss " + lossPercent + " %, slow " + slowPercent + " %, "
                + (lockNames[0].permanent() ? "permanent" : "forgotten") + ", lockDelay "
                + lockNames[0].lockDelay().toMillis() + " ms"
                + lockNames[0]
                        .maxHold()
                        .map(bound -> ", maxHold " + bound.toMillis() + " ms")
                        .orElse("")
                + (resumesLeases ? ", resumes" : "") + (usesPriorities ? ", standings" : "")
                + (hasStalls ? ", stalls" : "")
                + (admitsEarly ? ", early admissions" : "")
                + (mixedLeases ? ", mixed leases" : "")
                + (wrongWallClocks ? ", wrong wall clocks" : "")
                + (slewedClocks ? ", slewed clocks" : "") + (suspends ? ", suspends" : "")
                + (nodeClockJumps ? ", node clocks jump" : "");
    }
}
