package dev.holdfast.redlock;

import dev.holdfast.redlock.election.ElectionFault;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The parameters of one simulated schedule, derived from its seed. Durations are in nanoseconds. */
final class Settings {

    /** How many nodes may lose their memory. The rules (b) and (c) are those of {@link Quarantine}. */
    enum Memory {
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
    enum Focus {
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
    final Optional<Mistake> mistake;

    /** What happens to two clusters; empty unless the schedule is about that. */
    final Optional<ClusterScene> scene;

    /** Present if applications use an election, with the fault that is planted in it. Otherwise they use the engine. */
    final Optional<ElectionFault> election;

    /** Whether a {@link SimOperator} ends quarantines early. The longest lease is then six times the usual one. */
    final boolean admitsEarly;

    final SimRandom random;
    final Focus focus;
    final Memory memory;
    final int nodes;
    final int clients;
    final int locks;
    /** How many clients may hold the first lock at once. */
    final int holders;

    final long lease;
    final double drift;
    final Duration longest;
    final LeaseTiming timing;
    /** Every second client uses leases twice as long, as while a setting is changing. */
    final boolean mixedLeases;

    private final Lock[] lockNames;
    final long horizon;
    /** The shares of lost and of slow messages, in percent. */
    final double loss;

    final double slow;
    final double duplicates;
    /** The longest delay of a late request, and the longest duration of most network cuts. */
    final long longDelay;

    final long faultEvery;
    final boolean wrongWalls;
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
    final double stepFaults;
    /** Whether applications often wait only for a short time. */
    final boolean impatient;
    /** The longest promise that an application requests. */
    final Duration longestPromise;
    /** Whether processes save their leases, and the next ones resume them. */
    final boolean resumes;
    /** Whether waiters have random standings. */
    final boolean standings;
    /** Whether all nodes stall at times, and also while the applications stop. */
    final boolean stalls;

    private Settings(long seed, Optional<Mistake> mistake, Optional<ClusterScene> scene) {
        this(seed, mistake, scene, Optional.empty(), false);
    }

    private Settings(
            long seed,
            Optional<Mistake> mistake,
            Optional<ClusterScene> scene,
            Optional<ElectionFault> election,
            boolean admitsEarly) {
        this.admitsEarly = admitsEarly;
        this.election = election;
        this.mistake = mistake;
        this.scene = scene;
        this.seed = seed;
        this.random = new SimRandom(seed);
        Focus drawn = seed % 16 == 0 ? Focus.CALM : random.oneOf(Focus.values());
        drawn = admitsEarly && (drawn == Focus.CALM || seed % 3 == 0) ? Focus.RESTARTS : drawn;
        this.focus = drawn == Focus.CALM && plays(ClusterScene.OUTAGES) ? Focus.EVERYTHING : drawn;
        this.nodes = Math.max(
                random.oneOf(1, 3, 3, 3, 3, 3, 3, 5, 5, 7),
                scene.isPresent() ? 3 : mistake.map(Mistake::fewestNodes).orElse(1));
        // After a mistake, nodes may have to be admitted by the clock.
        this.memory = isMistaken() || (admitsEarly && seed % 2 == 0) ? Memory.ALL_LOST : memory(nodes, random);
        this.clients = random.oneOf(2, 2, 3, 3, 3, 4);
        this.locks = random.oneOf(1, 1, 1, 2);
        this.holders = locks == 1 && seed % 8 == 3 ? 2 + (int) (seed / 8 % 2) : 1;
        this.drift = random.oneOf(0.05, 0.05, 0.05, 0.1, 0.01);
        int leaseMillis = random.oneOf(200, 1000, 1000, 2000, 2000, 3000, 5000, 10_000);
        this.lease = leaseMillis * 1_000_000L;
        this.mixedLeases = random.percent(15) || plays(ClusterScene.OTHER_MAX_LEASE);
        long longestMillis = leaseMillis * (random.percent(70) ? 10L : 15L) / 10;
        this.longest =
                Duration.ofMillis(admitsEarly ? 6L * leaseMillis : mixedLeases ? 2L * leaseMillis : longestMillis);
        this.timing = LeaseTiming.of(Duration.ofMillis(leaseMillis), drift);
        boolean permanent = focus != Focus.EXPIRY && random.percent(40);
        Duration delay = Duration.ofNanos(random.percent(30) ? random.oneOf(lease / 2, lease / 2, 2 * lease) : 0);
        this.lockNames = new Lock[locks];
        for (int i = 0; i < locks; i++) {
            var maxHold = random.percent(25)
                    ? Optional.of(Duration.ofNanos(random.oneOf(3 * lease, 2 * lease / 3)))
                    : Optional.<Duration>empty();
            lockNames[i] = new Lock("lock" + i, Duration.ofMillis(leaseMillis), delay, maxHold, holders, permanent);
        }
        long leases = focus == Focus.EXPIRY ? random.between(40, 100) : random.between(15, 45);
        this.horizon = Math.max(leases * lease, 10_000_000_000L);
        boolean calm = focus == Focus.CALM;
        this.loss = calm ? 0 : random.oneOf(0.0, 0.2, 1.0, focus == Focus.DELAYS ? 15.0 : 4.0);
        this.slow = calm ? 0 : random.oneOf(0.2, 1.0, focus == Focus.DELAYS ? 10.0 : 3.0);
        this.duplicates = calm ? 0 : random.oneOf(0.0, 1.0, 5.0);
        this.longDelay = (focus == Focus.EXPIRY ? 25 : 3) * lease;
        this.faultEvery = calm ? 0 : (long) (lease * (0.3 + 3 * random.nextDouble()));
        // A set of clusters is new, so it starts by the clock.
        this.wrongWalls =
                scene.isEmpty() && memory != Memory.ALL_LOST && random.percent(focus == Focus.MINORITIES ? 90 : 60);
        this.slewedClocks = focus == Focus.CLOCKS || random.percent(20);
        this.suspends = focus == Focus.CLOCKS && random.percent(50);
        this.nodeClockJumps = focus == Focus.CLOCKS || random.percent(30);
        this.durableNodes = memory == Memory.KEPT ? 100.0 : random.oneOf(0.0, 33.0, 66.0);
        this.keepMillis = leaseMillis * (admitsEarly ? 120L : 20L);
        this.baseDelay = lease / random.oneOf(2000, 500, 100);
        this.operationTimeout = timing.operationTimeout() * random.oneOf(1, 1, 1, 3);
        this.stepFaults = calm ? 0 : focus == Focus.PAUSES ? 0.5 : random.oneOf(0.0, 0.02);
        this.impatient = random.percent(30);
        this.longestPromise = Duration.ofNanos(random.oneOf(lease, lease, lease / 4));
        // A process does not resume the leases of another list of nodes.
        this.resumes =
                seed / 16 % 3 != 2 && scene.filter(ClusterScene::isMistake).isEmpty();
        this.standings = seed / 16 % 5 == 3;
        this.stalls = seed % 4 == 1 && mistake.isEmpty();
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
        return (memory == Memory.KEPT || admitsEarly) && lockNames[0].permanent();
    }

    Duration lockDelay() {
        return lockNames[0].lockDelay();
    }

    static Settings of(long seed) {
        return new Settings(seed, Optional.empty(), Optional.empty());
    }

    /** A schedule whose applications use elections. */
    static Settings leaders(long seed) {
        return leaders(seed, ElectionFault.NONE);
    }

    static Settings leaders(long seed, ElectionFault fault) {
        return new Settings(seed, Optional.empty(), Optional.empty(), Optional.of(fault), false);
    }

    /** A schedule with a {@link SimOperator}. Each fifth one has elections. */
    static Settings early(long seed) {
        var election = seed % 5 == 0 ? Optional.of(ElectionFault.NONE) : Optional.<ElectionFault>empty();
        return new Settings(seed, Optional.empty(), Optional.empty(), election, true);
    }

    /** How far wall clocks that agree may differ, which is the shortest quarantine. */
    long wallsWithin() {
        return admitsEarly ? lease : longest.toNanos();
    }

    /** A schedule on external nodes. */
    static Settings of(long seed, Mistake mistake) {
        return new Settings(seed, Optional.of(mistake), Optional.empty());
    }

    /** A schedule on external nodes, with each mistake in turn. */
    static Settings external(long seed) {
        List<Mistake> all = List.of(Mistake.values());
        return of(seed, all.get((int) (seed % all.size())));
    }

    /** A schedule of two clusters, with each scene in turn. */
    static Settings across(long seed) {
        List<ClusterScene> all = List.of(ClusterScene.values());
        return new Settings(seed, Optional.of(Mistake.NONE), Optional.of(all.get((int) (seed % all.size()))));
    }

    boolean plays(ClusterScene which) {
        return scene.equals(Optional.of(which));
    }

    boolean isMistaken() {
        return mistake.orElse(Mistake.NONE) != Mistake.NONE
                || scene.filter(ClusterScene::isMistake).isPresent();
    }

    private static Memory memory(int nodes, SimRandom random) {
        if (nodes == 1) {
            return random.oneOf(Memory.KEPT, Memory.ALL_LOST);
        }
        return random.oneOf(Memory.SOME_LOST, Memory.SOME_LOST, Memory.SOME_LOST, Memory.ALL_LOST, Memory.KEPT);
    }

    @Override
    public String toString() {
        return "seed " + seed + ": " + nodes
                + mistake.map(it -> " external nodes, mistake " + it + ", ").orElse(" nodes, ")
                + scene.map(it -> "two clusters, " + it + ", ").orElse("") + clients + " clients, "
                + locks + " locks, " + holders
                + " holders, lease "
                + lease / 1_000_000 + " ms, longest " + longest.toMillis() + " ms, drift " + drift + ", focus " + focus
                + ", memory " + memory + ", loss " + loss + " %, slow " + slow + " %, "
                + (lockNames[0].permanent() ? "permanent" : "forgotten") + ", lockDelay "
                + lockNames[0].lockDelay().toMillis() + " ms"
                + lockNames[0]
                        .maxHold()
                        .map(bound -> ", maxHold " + bound.toMillis() + " ms")
                        .orElse("")
                + (resumes ? ", resumes" : "") + (standings ? ", standings" : "") + (stalls ? ", stalls" : "")
                + (admitsEarly ? ", early admissions" : "")
                + (mixedLeases ? ", mixed leases" : "")
                + (wrongWalls ? ", wrong wall clocks" : "")
                + (slewedClocks ? ", slewed clocks" : "") + (suspends ? ", suspends" : "")
                + (nodeClockJumps ? ", node clocks jump" : "");
    }
}
