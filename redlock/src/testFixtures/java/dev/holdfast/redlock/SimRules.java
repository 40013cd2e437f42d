package dev.holdfast.redlock;

/**
 * The unbroken rules of clients. If wall clocks are arbitrary, no node is admitted by the clock, because the protocol
 * then does not guarantee the order of tokens.
 */
class SimRules extends SafetyRules {

    private final boolean clocksAgree;

    SimRules(Settings settings) {
        this.clocksAgree = !settings.wrongWalls;
    }

    @Override
    boolean mayAdmitByClock() {
        return clocksAgree;
    }
}
