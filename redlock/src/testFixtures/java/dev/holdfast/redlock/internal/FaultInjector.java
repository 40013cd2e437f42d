package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.Settings.DataLoss;
import dev.holdfast.redlock.internal.Settings.FaultFocus;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;

/** Injects random faults into a simulation, one after another, until its fault-free final phase begins. */
final class FaultInjector {

    private final Simulation simulation;
    private final Settings settings;
    private final SimRandom random;
    private final long lease;

    FaultInjector(Simulation simulation) {
        this.simulation = simulation;
        this.settings = simulation.settings;
        this.random = simulation.random;
        this.lease = settings.lease;
    }

    void start() {
        setClocks();
        if (settings.faultInterval > 0) {
            scheduleNextFault();
        }
    }

    private void scheduleNextFault() {
        simulation.scheduleAt(
                simulation.now + (long) (settings.faultInterval * (0.2 + 1.6 * random.nextDouble())), () -> {
                    if (!simulation.faultsEnded) {
                        injectRandomFault();
                        scheduleNextFault();
                    }
                });
    }

    private void injectRandomFault() {
        SimNode node = simulation.nodes[(int) random.below(settings.nodes)];
        SimHost host = simulation.hosts[(int) random.below(settings.clients)];
        int kind = (int) random.below(settings.focus == FaultFocus.EVERYTHING ? 14 : 20);
        if (kind >= 14) {
            kind = switch (settings.focus) {
                case RESTARTS -> (int) random.below(5);
                case PAUSES -> 5;
                case DELAYS -> random.percent(50) ? 7 : 8;
                case CLOCKS -> random.percent(50) ? 10 : 11;
                case EXPIRY -> random.percent(50) ? 7 : 8;
                case MINORITIES -> random.oneOf(0, 2, 2, 2, 7, 9, 9);
                case CALM, EVERYTHING -> 5;
            };
        }
        switch (kind) {
            case 0, 1 -> restart(node);
            case 2 -> wipe(node);
            case 3 -> loseSeveral();
            case 4 -> node.takeSnapshot();
            case 5 -> pause(host);
            case 6 -> pause(node);
            case 7 -> cutHost(host);
            case 8 -> cutNode(node);
            case 9 -> crash(host);
            case 10 -> changeClockRates(host);
            case 11 -> stepWallClock(host);
            case 12 -> jumpNodeClock(node);
            default -> crash(host);
        }
    }

    private long until(Count count, long maxDuration) {
        simulation.statistics.add(count);
        return simulation.now + random.below(maxDuration);
    }

    private void pause(SimNode node) {
        if (settings.hasStalls) {
            stall(random.below(3 * lease));
        } else {
            node.pausedUntil = until(Count.NODE_PAUSES, 2 * lease);
        }
    }

    /** Freezes all nodes for this many nanoseconds. */
    void stall(long nanos) {
        simulation.statistics.add(Count.STALLS);
        for (SimNode node : simulation.nodes) {
            node.pausedUntil = simulation.now + nanos;
            node.keepsRequests = true;
        }
    }

    private void crash(SimHost host) {
        if (host.alive) {
            host.crash();
        }
    }

    private void pause(SimHost host) {
        long time = random.percent(40) ? random.below(lease / 2) : random.below(3 * lease);
        host.pause(time, settings.suspends && random.percent(50));
    }

    private void cutHost(SimHost host) {
        boolean to = random.percent(70);
        boolean from = !to || random.percent(50);
        heal(host);
        int most = settings.focus == FaultFocus.MINORITIES ? settings.nodes / 2 : settings.nodes;
        for (int slot = 0; slot < settings.nodes && most > 0; slot++) {
            int other = (slot + host.index) % settings.nodes;
            if (random.nextBoolean()) {
                host.cutTo[other] = to;
                host.cutFrom[other] = from;
                most--;
            }
        }
        long end = until(Count.CUTS, settings.focus == FaultFocus.MINORITIES ? 20 * lease : settings.longDelay);
        simulation.scheduleAt(end, () -> heal(host));
    }

    private static void heal(SimHost host) {
        Arrays.fill(host.cutTo, false);
        Arrays.fill(host.cutFrom, false);
    }

    /**
     * Sometimes pauses or crashes a process right after it has sent a request, so that faults hit every step of the
     * protocol.
     */
    void onSending(SimHost host) {
        if (!simulation.faultsEnded && random.percent(settings.stepFaultPercent)) {
            boolean dies = random.percent(20);
            simulation.scheduleAt(simulation.now + random.below(3 * settings.baseDelay), () -> {
                if (simulation.faultsEnded || !host.alive) {
                    return;
                }
                if (dies) {
                    host.crash();
                } else {
                    pause(host);
                }
            });
        }
    }

    /** A process that saves its leases often dies while it holds one, or right after it has resumed or released one. */
    void mayCrashWithin(SimHost host, long nanos, double percent) {
        if (settings.resumesLeases && settings.faultInterval > 0 && random.percent(percent)) {
            int boot = host.processNumber;
            simulation.scheduleAt(simulation.now + random.below(nanos + 1), () -> {
                if (!simulation.faultsEnded && host.processNumber == boot) {
                    host.crash();
                }
            });
        }
    }

    private void cutNode(SimNode node) {
        boolean to = random.percent(70);
        boolean from = !to || random.percent(50);
        for (SimHost host : simulation.hosts) {
            if (random.nextBoolean()) {
                host.cutTo[node.slot] |= to;
                host.cutFrom[node.slot] |= from;
            }
        }
        long end = until(Count.CUTS, random.percent(10) ? 14 * lease : settings.longDelay);
        simulation.scheduleAt(end, () -> {
            for (SimHost host : simulation.hosts) {
                host.cutTo[node.slot] = false;
                host.cutFrom[node.slot] = false;
            }
        });
    }

    // ------ memory

    /** Whether this node may lose its memory now. The settings say how many other nodes must still be admitted. */
    private boolean mayLoseData(SimNode node) {
        int others = 0;
        for (SimNode other : simulation.nodes) {
            others += other != node && other.state.isAdmitted() ? 1 : 0;
        }
        return switch (settings.dataLoss) {
            case KEPT -> false;
            case SOME_LOST -> others >= votersNeeded();
            case ALL_LOST -> true;
        };
    }

    /** So many voters have a node in common with every quorum. */
    private int votersNeeded() {
        return settings.nodes - (settings.nodes / 2 + 1) + 1;
    }

    /**
     * The votes of an external server do not count while another voter has missed its admission. So a loss that {@link
     * #mayLoseData} allows can still leave too few votes, and the set must then start again.
     */
    private void beforeLoss(SimNode node) {
        List<Voter> voters = Arrays.stream(simulation.nodes)
                .filter(other -> other != node)
                .flatMap(other -> other.state.external.voter(other.slot, settings.nodes).stream())
                .toList();
        long counted = voters.stream()
                .filter(voter -> voters.stream().noneMatch(other -> hasMissed(other, voter)))
                .count();
        if (counted < votersNeeded() && simulation.clientRules instanceof SimRules rules) {
            rules.allowAdmissionByClock();
        }
    }

    private static boolean hasMissed(Voter voter, Voter admitted) {
        return voter.members().memberAt(admitted.nodeIndex()).epoch()
                < admitted.member().epoch();
    }

    private void restart(SimNode node) {
        restart(node, () -> random.below(random.percent(50) ? lease / 5 : 2 * lease));
    }

    /** @param nanos for how long the node is down */
    void restart(SimNode node, LongSupplier nanos) {
        if (!node.isUp) {
            return;
        }
        if (node.durableStorage && node.state.isDurable()) {
            node.restartWithData();
        } else if (mayLoseData(node)) {
            beforeLoss(node);
            node.restartWithDataLoss();
        } else {
            return;
        }
        node.isUp = false;
        simulation.scheduleAt(simulation.now + nanos.getAsLong(), () -> node.isUp = true);
    }

    private void wipe(SimNode node) {
        if (node.isUp && mayLoseData(node)) {
            beforeLoss(node);
            node.wipe();
            if (random.percent(40)) {
                simulation.scheduleAt(simulation.now + random.below(3 * lease), () -> {
                    if (!simulation.faultsEnded && mayLoseData(node)) {
                        beforeLoss(node);
                        node.wipe();
                    }
                });
            }
        }
    }

    private void loseSeveral() {
        if (settings.dataLoss == DataLoss.ALL_LOST && random.percent(50)) {
            for (SimNode node : simulation.nodes) {
                if (random.percent(75)) {
                    node.restartWithDataLoss();
                }
            }
        }
    }

    // ------ clocks

    private void setClocks() {
        for (SimHost host : simulation.hosts) {
            double rate = randomClockRate();
            for (int clock = 0; clock < 3; clock++) {
                host.clock.setRate(clock, rate, 0);
            }
            if (settings.slewedClocks) {
                changeClockRates(host);
            }
            stepWallClock(host);
        }
    }

    /** A random rate within the allowed drift, often exactly at its limit. */
    private double randomClockRate() {
        return 1 + settings.drift * (random.percent(40) ? random.oneOf(-1.0, 1.0) : 2 * random.nextDouble() - 1);
    }

    /** Changes the rates of a host's clocks. Only the boot-time clock must stay within the allowed drift. */
    private void changeClockRates(SimHost host) {
        if (settings.slewedClocks && !host.isPaused()) {
            simulation.statistics.add(Count.CLOCK_FAULTS);
            host.clock.setRate(SimClock.BOOTTIME, randomClockRate(), simulation.now);
            host.clock.setRate(SimClock.MONOTONIC, 0.85 + 0.3 * random.nextDouble(), simulation.now);
            host.clock.setRate(SimClock.RAW, random.percent(50) ? 1 : 0.9 + 0.2 * random.nextDouble(), simulation.now);
        }
    }

    private void stepWallClock(SimHost host) {
        if (!settings.wrongWallClocks) {
            if (simulation.now == 0) {
                host.clock.setWall(random.below((long) (settings.maxWallClockSkew() * 0.9)) / 1000);
            }
            return;
        }
        host.clock.setWall(
                switch ((int) random.below(12)) {
                    case 0 -> 1L << 53; // After the year 2112.
                    case 1 -> -(1L << 52); // Before 1970.
                    default -> (long) (random.nextGaussian() * 100 * lease / 1000);
                });
    }

    /**
     * Makes a node's wall clock jump. A jump that expires the entry of a live lease would exceed the documented limit
     * of the protocol.
     */
    private void jumpNodeClock(SimNode node) {
        if (settings.nodeClockJumps && simulation.now - node.jumpedAt > 2 * lease) {
            simulation.statistics.add(Count.CLOCK_FAULTS);
            node.jumpClock((random.nextBoolean() ? 1 : -1) * random.below(15 * lease / 1_000_000));
        }
    }

    /** Ends all lasting faults. */
    void heal() {
        for (SimHost host : simulation.hosts) {
            heal(host);
            host.endPause();
        }
        for (SimNode node : simulation.nodes) {
            node.isUp = true;
            node.pausedUntil = simulation.now;
            node.keepsRequests = false;
        }
    }
}
