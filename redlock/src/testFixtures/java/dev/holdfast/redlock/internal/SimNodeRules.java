package dev.holdfast.redlock.internal;

import java.time.Duration;

/** The correct (not mutated) node rules, with shorter retention times, because an hour is too long to simulate. */
class SimNodeRules extends NodeRules {

    private final long keepMillis;
    private final boolean protectsMembers;

    SimNodeRules(Settings settings) {
        this.keepMillis = settings.keepMillis;
        this.protectsMembers = !settings.isMisconfigured() || settings.seed % 3 == 0;
    }

    @Override
    long inUseMillis(long asked) {
        return protectsMembers ? asked : 0;
    }

    @Override
    long keepMillis(long asked) {
        boolean isReleased = asked < Duration.ofHours(1).toMillis();
        return isReleased ? keepMillis / 10 : keepMillis;
    }
}
