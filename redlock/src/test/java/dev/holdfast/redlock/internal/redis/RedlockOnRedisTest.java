package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
public class RedlockOnRedisTest {

    private static final Duration LEASE = Duration.ofSeconds(6);

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    /** A client that all nodes have answered. Before that, a call that does not wait would fail. */
    private Redlock connected(String holder) {
        Redlock client = cluster.client(holder);
        await().until(() -> client.nodeStatus().stream().allMatch(node -> node.state() == State.VOTING));
        return client;
    }

    public static Acquisition get(CompletableFuture<Acquisition> acquisition) throws Exception {
        return acquisition.get(20, TimeUnit.SECONDS);
    }

    public static Lease acquired(CompletableFuture<Acquisition> acquisition) throws Exception {
        return switch (get(acquisition)) {
            case Acquisition.Acquired(var lease) -> lease;
            case Acquisition other -> throw new AssertionError("not acquired: " + other);
        };
    }

    @Test
    void eachHolderHasALargerToken() throws Exception {
        Redlock a = connected("a");
        Redlock b = connected("b");
        Lock lock = Lock.named("payments", LEASE);

        Lease first = acquired(acquireAsync(a, lock, Duration.ZERO));
        Acquisition refused = get(acquireAsync(b, lock, Duration.ZERO));
        first.release().get(5, TimeUnit.SECONDS);
        Lease second = acquired(acquireAsync(b, lock, Duration.ofSeconds(5)));

        assertThat(refused)
                .isInstanceOfSatisfying(
                        Acquisition.HeldByAnother.class,
                        held -> assertThat(held.holder().pod()).isEqualTo("a"));
        assertThat(first.isHeld()).isFalse();
        assertThat(second.isHeld()).isTrue();
        assertThat(second.fencingToken()).isGreaterThan(first.fencingToken());
    }

    /** The waiter's polls are switched off, so only the notification of the release can wake it. */
    @Test
    void releaseWakesTheWaiter() throws Exception {
        Lock lock = Lock.named("payments", LEASE);
        Lease lease = acquired(acquireAsync(connected("a"), lock, Duration.ZERO));
        DroppingEnvironment environment = new DroppingEnvironment();
        try (Redlock waiter =
                cluster.set().open("b", environment, RedlockObserver.NONE).start()) {
            CompletableFuture<Acquisition> waiting = acquireAsync(waiter, lock, Duration.ofSeconds(30));
            for (int node = 0; node < 3; node++) {
                RedisProcess server = cluster.server(node);
                await().until(() -> server.command("PUBSUB CHANNELS *payments*"), count -> !count.equals("*0"));
            }
            environment.dropTimersFrom(Duration.ofMillis(100));

            lease.release();

            assertThat(acquired(waiting).fencingToken()).isGreaterThan(lease.fencingToken());
        }
    }

    @Test
    void leaseIsRenewedUntilItIsReleased() throws Exception {
        Lease lease = acquired(acquireAsync(connected("a"), Lock.named("payments", LEASE), Duration.ZERO));
        for (int renewals = 0; renewals < 2; ) {
            Duration before = lease.validFor();
            Thread.sleep(100);
            assertThat(lease.isHeld()).isTrue();
            renewals += lease.validFor().compareTo(before) > 0 ? 1 : 0;
        }
    }

    @Test
    void renewalCanExtendTheLeaseDurationButNeverShortenIt() throws Exception {
        Duration shorter = LEASE.dividedBy(3);
        Lease lease = acquired(acquireAsync(connected("a"), Lock.key("report", shorter), Duration.ZERO));
        assertThat(lease.validFor()).isLessThan(shorter);

        assertThat(lease.renew(LEASE).get(5, TimeUnit.SECONDS)).isInstanceOf(Renewal.Renewed.class);
        assertThat(lease.validFor()).isBetween(shorter, LEASE);
        lease.renew(shorter).get(5, TimeUnit.SECONDS);
        assertThat(lease.validFor()).isBetween(shorter, LEASE);
        assertThatThrownBy(() -> lease.renew(Duration.ofMinutes(1))).hasMessageContaining("maxLeaseDuration");
    }

    @Test
    void keptLockIsRefusedToAllForAWhile() throws Exception {
        Duration kept = Duration.ofSeconds(3);
        Lock lock = Lock.key("report", LEASE);
        Redlock a = connected("a");
        Redlock b = connected("b");
        Lease lease = acquired(acquireAsync(a, lock, Duration.ZERO));
        long began = System.nanoTime();
        assertThat(lease.releaseAndKeep(kept).get(5, TimeUnit.SECONDS)).isTrue();

        for (Duration wait : List.of(Duration.ZERO, Duration.ofMillis(100), Contender.WHILE_VANISHED)) {
            assertThat(get(acquireAsync(b, lock, wait)))
                    .as("%s", wait)
                    .isInstanceOfSatisfying(
                            Acquisition.Kept.class,
                            refused -> assertThat(refused.left()).isBetween(Duration.ofMillis(1), kept));
        }
        assertThat(b.inspect(lock, 0).get(5, TimeUnit.SECONDS)).isInstanceOf(Redlock.Inspection.Kept.class);
        // The last holder has to wait as well.
        Lease next = acquired(acquireAsync(a, lock, Duration.ofSeconds(10)));
        assertThat(System.nanoTime() - began).isGreaterThan(kept.toNanos() - 1_000_000);
        assertThat(next.fencingToken()).isGreaterThan(lease.fencingToken());
    }

    @Test
    void cancelledAcquisitionLeavesNoLease() throws Exception {
        Redlock a = cluster.client("a");
        for (int i = 0; i < 300; i++) {
            Lock lock = Lock.named("cancelled-" + i, LEASE);
            CompletableFuture<Acquisition> acquisition = acquireAsync(a, lock, Duration.ofSeconds(5));
            // An acquisition takes some hundred microseconds, so these pauses hit every moment of it.
            LockSupport.parkNanos(i * 3_000L);
            if (!acquisition.cancel(false)) {
                acquired(acquisition).release();
            }
        }
        Redlock b = cluster.client("b");
        for (int i = 0; i < 300; i++) {
            // The wait is shorter than the lease, so no lease had to expire.
            Lease lease = acquired(acquireAsync(b, Lock.named("cancelled-" + i, LEASE), LEASE.dividedBy(2)));
            lease.release();
        }
    }
}
