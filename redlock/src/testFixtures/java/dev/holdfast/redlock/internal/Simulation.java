package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Invariant.I14;

import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A deterministic simulation of one fault schedule. It runs the real engine on simulated Redis nodes, networks and
 * clocks, in one thread. The same seed always gives the same events.
 */
public final class Simulation {

    final Settings settings;
    final SimRandom random;
    final SafetyRules clientRules;
    public final Statistics statistics = new Statistics();
    final Checker checker;
    /** The server in each place. If hosts reach different ones, those of the first host. */
    final SimNode[] nodes;

    final SimAddresses addresses;
    final SimClusters clusters;
    final SimHost[] hosts;
    private final EventQueue events = new EventQueue();
    final FaultInjector faultInjector;
    public final SimOperator operator;
    private final boolean logs = Boolean.getBoolean("simulation.log");
    private long trace = 1;
    private @Nullable Throwable bug;
    /** True time in nanoseconds. */
    long now;
    /** Whether to check only what affects applications, which is two holders, wrong tokens or no holder. */
    boolean checksOnlyOutcomes;
    /** Whether all faults have ended. */
    boolean faultsEnded;
    /** Whether applications have stopped contending. */
    boolean isEnding;

    Simulation(Settings settings, Function<Settings, SafetyRules> clientRules, NodeRules nodeRules) {
        this.settings = settings;
        this.random = settings.random;
        this.clientRules = clientRules.apply(settings);
        this.checker = new Checker(this);
        this.nodes = new SimNode[settings.nodes];
        for (int slot = 0; slot < nodes.length; slot++) {
            nodes[slot] = new SimNode(this, slot, nodeRules);
        }
        this.addresses = new SimAddresses(this, nodeRules);
        this.clusters = new SimClusters(this);
        // The rules of single nodes assume one server in each place.
        this.checksOnlyOutcomes = settings.isMisconfigured();
        this.hosts = new SimHost[settings.clients];
        for (int host = 0; host < hosts.length; host++) {
            hosts[host] = new SimHost(this, host);
        }
        this.faultInjector = new FaultInjector(this);
        this.operator = new SimOperator(this);
    }

    /** A schedule with all rules of the protocol. */
    static Simulation of(long seed) {
        return of(Settings.of(seed));
    }

    public static Simulation of(Settings settings) {
        return new Simulation(settings, SimRules::new, new SimNodeRules(settings));
    }

    void scheduleAt(long time, Runnable event) {
        events.add(Math.max(time, now), event);
    }

    /** Ends the schedule, because an exception in a task or a callback is a bug. */
    void report(Throwable thrown) {
        bug = bug == null ? thrown : bug;
    }

    void trace(long source, long event) {
        trace = (trace ^ now ^ (source << 56) ^ event) * 0x9E3779B97F4A7C15L;
        trace ^= trace >>> 29;
    }

    /** A hash of the events, to compare two runs. */
    long trace() {
        return trace;
    }

    /** Prints an event if {@code simulation.log} is set. */
    void log(String source, int index, Object event, Object result) {
        if (logs) {
            System.out.printf("%12.6f ms  %s%d  %s -> %s%n", now / 1e6, source, index, event, result);
        }
    }

    boolean isLost() {
        return !faultsEnded && random.percent(settings.lossPercent);
    }

    /** The delay of one message. */
    long nextMessageDelay() {
        long base = settings.baseDelay;
        if (!faultsEnded && random.percent(settings.slowPercent)) {
            return random.percent(70) ? random.below(settings.lease / 4) : random.below(5 * settings.lease / 2);
        }
        return base / 2 + random.below(base);
    }

    /** Runs the schedule, and throws a {@link Violation} if an invariant of the protocol is broken. */
    public void run() {
        faultInjector.start();
        operator.start();
        addresses.start();
        clusters.start();
        for (SimHost host : hosts) {
            host.start();
        }
        runUntil(settings.horizon);
        faultsEnded = true;
        long healed = now;
        addresses.fixMistake();
        clusters.fixMisconfiguration();
        faultInjector.heal();
        for (SimHost host : hosts) {
            for (SimApp app : host.apps) {
                app.onFaultsEnded();
            }
        }
        long recovered = healed + timeToRecover();
        if (settings.mistake.isEmpty()) {
            runUntil(recovered);
        }
        // External nodes may take long, but seldom do. What follows a corrected mistake takes two longest leases.
        while (now < recovered && !checker.areAllHeldSince(healed + 2 * settings.maxLeaseDuration.toNanos())) {
            runUntil(Math.min(now + settings.lease, recovered));
        }
        checker.checkHeldSince(healed);
        if (settings.hasStalls) {
            stopDuringStall();
        } else {
            stopApplications();
        }
        runUntil(now + 2 * settings.lease);
        checkNothingLeft(healed);
    }

    private void stopApplications() {
        isEnding = true;
        for (SimHost host : hosts) {
            for (SimApp app : host.apps) {
                app.stop();
            }
        }
    }

    /** No contender comes afterwards, so each process must remove its entries by itself, within a second. */
    private void stopDuringStall() {
        long stalledAt = now;
        long stall = 4 * settings.maxLeaseDuration.toNanos();
        faultInjector.stall(stall);
        runUntil(now + random.below(settings.lease));
        stopApplications();
        runUntil(stalledAt + stall + 1_000_000_000);
        for (SimNode node : nodes) {
            for (int lock = 0; lock < settings.entries(); lock++) {
                String attempt = node.state
                        .entry(settings.entryName(lock), node.clockMillis())
                        .attempt();
                if (checker.wasSentSince(lock, attempt, stalledAt)) {
                    throw new Violation(I14, "a failed attempt stayed on node " + node.slot + " after a stall");
                }
            }
        }
    }

    private void runUntil(long time) {
        while (!events.isEmpty() && events.firstTime() <= time) {
            now = events.firstTime();
            events.remove().run();
            if (bug != null) {
                throw bug instanceof RuntimeException e ? e : new IllegalStateException(bug);
            }
        }
        now = time;
    }

    /** Two leases, {@code lockDelay}, the quarantine if a node has lost its memory, and a margin for slow clocks. */
    private long timeToRecover() {
        long quarantine = 0;
        for (SimNode node : nodes) {
            if (!node.state.isAdmitted()) {
                quarantine = (long) (2.5 * settings.maxLeaseDuration.toNanos()) + 5_000_000_000L;
            }
        }
        if (settings.mistake.isPresent()) {
            // At worst an address counts as one of several, its server is expelled, and the set starts again. A node's
            // clock may have jumped back while a member was in use.
            quarantine = 8 * settings.maxLeaseDuration.toNanos() + (settings.nodeClockJumps ? 30 * settings.lease : 0);
        }
        // A leader may wait for a listener that hangs, and then stand down for a second.
        long delay = settings.lockDelay().toNanos() + (settings.election.isPresent() ? SimLeader.TIMEOUT * 3 / 2 : 0);
        int leases = settings.admitsEarly ? 8 : settings.mixedLeases ? 4 : 2;
        return (long) (1.4 * (leases * settings.lease + delay + quarantine)) + 8 * settings.operationTimeout;
    }

    private void checkNothingLeft(long healed) {
        for (SimHost host : hosts) {
            for (SimApp app : host.apps) {
                if (app.isStuck()) {
                    throw new Violation(I14, "a contender that withdrew received no result");
                }
            }
        }
        for (SimNode node : nodes) {
            if (node.observerCount() > 0) {
                throw new Violation(I14, "a subscription was left behind");
            }
        }
        for (int lock = 0; lock < settings.entries(); lock++) {
            if (checker.isHeldSince(lock, healed)) {
                checkNotTaken(settings.entryName(lock));
            }
        }
    }

    /** A minority of the nodes may still show an old attempt, until a contender needs these nodes. */
    private void checkNotTaken(String lock) {
        Map<String, Integer> shown = new HashMap<>();
        for (SimNode node : nodes) {
            NodeState.Entry entry = node.state.entry(lock, node.clockMillis());
            if (node.state.isAdmitted()
                    && entry.attempt().contains("@")
                    && !entry.attempt().startsWith("~")
                    && mustBeReleased(entry.attempt())) {
                int times = shown.merge(entry.attempt(), 1, Integer::sum);
                if (times > clusters.config(hosts[0]).slots().size() / 2) {
                    throw new Violation(I14, lock + " is still held, although its holder released it");
                }
            }
        }
    }

    /** If the lock has several slots, no contender may have needed the slot of a crashed process. */
    private boolean mustBeReleased(String attempt) {
        return settings.holders == 1 || Arrays.stream(hosts).anyMatch(host -> host.isRunning(attempt));
    }
}
