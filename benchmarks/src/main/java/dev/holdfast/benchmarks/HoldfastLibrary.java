package dev.holdfast.benchmarks;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.time.Duration;

/**
 * The contestant that calls Holdfast's engine in process, as the sidecar does: with fencing tokens, validity checks and
 * automatic renewals.
 */
final class HoldfastLibrary implements Contestant {
    private static final Duration MAX_LEASE_DURATION = Duration.ofSeconds(60);
    private static final Duration FOREVER = Duration.ofHours(1);

    @Override
    public String name() {
        return "Holdfast";
    }

    static NodeSet nodeSet(Testbed testbed) {
        var nodes = testbed.redisPorts().stream()
                .map(port -> new Endpoint("127.0.0.1", port))
                .toList();
        return NodeSet.managed("benchmarks", testbed.setUid(), nodes, MAX_LEASE_DURATION, false, Security.none());
    }

    @Override
    public LockClient client(Testbed testbed, Duration lease) {
        var holder = "pod-" + ProcessHandle.current().pid();
        var client = new Client(nodeSet(testbed).open(holder), lease);
        client.awaitNodes(testbed.redisPorts().size());
        return client;
    }

    private record Client(Redlock redlock, Duration lease) implements LockClient {
        /** Waits until all nodes vote, because connections are made in the background. */
        void awaitNodes(int nodes) {
            for (var votes = 0; votes < nodes; ) {
                try (var probe = acquire(Lock.key("probe", lease), FOREVER)) {
                    votes = probe.acknowledgedBy();
                }
            }
        }

        /** Acquires the lock like a key of a Mutex lock. */
        @Override
        public HeldLock acquireFreeLock(String key) {
            return acquire(Lock.key(key, lease), Duration.ZERO)::close;
        }

        /** Acquires the lock like a Leader lock. */
        @Override
        public HeldLock acquireBlocking(String key) {
            return acquire(Lock.named(key, lease), FOREVER)::close;
        }

        private Lease acquire(Lock lock, Duration wait) {
            try {
                return switch (redlock.acquire(lock, wait)) {
                    case Acquired(var lease) -> lease;
                    case Acquisition refused -> throw new IllegalStateException("not acquired: " + refused);
                };
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }

        @Override
        public void close() {
            redlock.close();
        }
    }
}
