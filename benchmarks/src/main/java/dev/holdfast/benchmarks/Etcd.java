package dev.holdfast.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.kit.Executables;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.support.CloseableClient;
import io.etcd.jetcd.support.Observers;
import java.time.Duration;
import java.util.Optional;

/** etcd's lock service on one member. Each client keeps one lease alive, as in etcd's own concurrency package. */
final class Etcd implements Contestant {
    @Override
    public String name() {
        return "etcd, 1 member";
    }

    @Override
    public Optional<String> unavailableReason() {
        return Executables.missing("etcd");
    }

    @Override
    public LockClient client(Testbed testbed, Duration lease) throws Exception {
        var client = Client.builder()
                .endpoints("http://127.0.0.1:" + testbed.etcdPort())
                .build();
        var leaseId = client.getLeaseClient().grant(lease.toSeconds()).get().getID();
        var keepAlive = client.getLeaseClient()
                .keepAlive(leaseId, Observers.<LeaseKeepAliveResponse>builder().build());
        return new Connected(client, leaseId, keepAlive);
    }

    private record Connected(Client client, long leaseId, CloseableClient keepAlive) implements LockClient {
        @Override
        public HeldLock acquireFreeLock(String key) throws Exception {
            return acquireBlocking(key);
        }

        @Override
        public HeldLock acquireBlocking(String key) throws Exception {
            var locks = client.getLockClient();
            var owned = locks.lock(ByteSequence.from(key, UTF_8), leaseId).get().getKey();
            return () -> locks.unlock(owned).get();
        }

        @Override
        public void close() {
            keepAlive.close();
            client.getLeaseClient().revoke(leaseId).join();
            client.close();
        }
    }
}
