package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.protocol.SafetyRules;

/**
 * The correct (not mutated) client safety rules. If wall clocks are arbitrary, no Redis node is admitted by the wall
 * clock, because the protocol then does not guarantee the order of fencing tokens. The exception is a set of external
 * nodes that must bootstrap again.
 */
class SimRules extends SafetyRules {

    private boolean admitsByClock;

    SimRules(Settings settings) {
        this.admitsByClock = !settings.wrongWallClocks;
    }

    /** Call this when a fault leaves too few votes for any other way to admit a node. */
    void allowAdmissionByClock() {
        admitsByClock = true;
    }

    @Override
    public boolean mayRestartTokensFromWallClock() {
        return admitsByClock;
    }
}
