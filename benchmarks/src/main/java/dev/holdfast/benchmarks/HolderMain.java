package dev.holdfast.benchmarks;

import java.nio.file.Path;
import java.time.Duration;

/** Acquires a lock, reports that, and holds the lock until it is killed. Started by {@link FailoverBenchmark}. */
final class HolderMain {
    static final String HELD = "HELD";

    private HolderMain() {}

    /** Arguments: the contestant's name, the test bed, the lease in milliseconds, the key. */
    public static void main(String[] arguments) throws Exception {
        var contestant = new Contestants(Path.of(".")).holderContestant(arguments[0]);
        var testbed = Testbed.parse(arguments[1]);
        var lease = Duration.ofMillis(Long.parseLong(arguments[2]));
        try (var client = contestant.client(testbed, lease)) {
            var heldLock = client.acquireBlocking(arguments[3]);
            System.out.println(HELD);
            Thread.sleep(Duration.ofHours(1));
            heldLock.release();
        }
    }
}
