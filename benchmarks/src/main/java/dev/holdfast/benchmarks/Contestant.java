package dev.holdfast.benchmarks;

import java.time.Duration;
import java.util.Optional;

/** A lock implementation that takes part in the comparison. */
interface Contestant {
    String name();

    /** Why it cannot run on this machine; empty when it can. */
    default Optional<String> unavailableReason() {
        return Optional.empty();
    }

    /** Called once, before the first client is opened. */
    default void prepare(Testbed testbed) throws Exception {}

    /** A client with its own connections. If the client dies, its locks expire after {@code lease}. */
    default LockClient client(Testbed testbed, Duration lease) throws Exception {
        throw new UnsupportedOperationException(name() + " does not run in this process");
    }

    /** A loop of acquire and release. A contestant that is not a Java library runs this loop in its own process. */
    default PairLoop openPairLoop(Testbed testbed) throws Exception {
        return new InProcessPairLoop(client(testbed, Duration.ofSeconds(30)), name().replace(' ', '-'));
    }
}
