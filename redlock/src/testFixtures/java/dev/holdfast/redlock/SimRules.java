package dev.holdfast.redlock;

/**
 * The unbroken rules of clients. If wall clocks are arbitrary, no node is admitted by the clock, because the protocol
 * then does not guarantee the order of tokens. The exception is a set of external nodes that must start again.
 */
class SimRules extends SafetyRules {

    private boolean admitsByClock;

    SimRules(Settings settings) {
        this.admitsByClock = !settings.wrongWalls;
    }

    /** Call this when a fault leaves too few votes for any other way to admit a node. */
    void allowAdmissionByClock() {
        admitsByClock = true;
    }

    @Override
    boolean mayAdmitByClock() {
        return admitsByClock;
    }
}
