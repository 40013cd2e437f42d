package dev.holdfast.benchmarks;

import java.time.Duration;

/** The contestant that calls a sidecar over HTTP on localhost, as applications do. */
final class SidecarHttpContestant implements Contestant {
    private static final Duration LEASE = Duration.ofSeconds(30);

    @Override
    public String name() {
        return "Holdfast's sidecar by HTTP";
    }

    @Override
    public PairLoop openPairLoop(Testbed testbed) throws Exception {
        return new HttpPairLoop(MeasuredSidecar.start(testbed, "pod", LEASE));
    }
}
