package dev.holdfast.benchmarks;

import java.time.Duration;

/** The contestant that calls a sidecar over HTTP on localhost, as applications do. */
record SidecarHttpContestant(String name, boolean usesTls) implements Contestant {
    private static final Duration LEASE = Duration.ofSeconds(30);

    @Override
    public PairLoop openPairLoop(Testbed testbed) throws Exception {
        return new HttpPairLoop(
                usesTls
                        ? MeasuredSidecar.startWithTls(testbed, "pod", LEASE)
                        : MeasuredSidecar.start(testbed, "pod", LEASE));
    }
}
