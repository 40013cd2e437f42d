package dev.holdfast.benchmarks;

import java.time.Duration;

/** The contestant that calls a sidecar over HTTP on localhost, as applications do. */
final class OverHttp implements Contestant {
    private static final Duration LEASE = Duration.ofSeconds(30);

    @Override
    public String name() {
        return "Holdfast's sidecar by HTTP";
    }

    @Override
    public PairLoop pairs(Testbed testbed) throws Exception {
        return new HttpPairs(MeasuredSidecar.start(testbed, "pod", LEASE));
    }
}
