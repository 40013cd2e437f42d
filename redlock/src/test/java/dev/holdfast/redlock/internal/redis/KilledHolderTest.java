package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.store.SavedLeases;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.BufferedReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A real process that holds a lock on real nodes gets SIGKILL, and this process resumes its lease. */
@EnabledOnOs(OS.LINUX)
@Timeout(90)
class KilledHolderTest {

    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private static InternalRedlock open(String uid, List<Endpoint> nodes, SavedLeases saved) {
        NodeSet set = NodeSet.managed("test", uid, nodes, LEASE, false, Security.none());
        return RedisEngines.open(set, Optional.empty(), "a", new SystemEnvironment(), RedlockObserver.NONE)
                .keepIn(saved, uid);
    }

    /** Holds the lock, and prints its token. The arguments are the directory, the set's uid and its nodes. */
    static final class Holder {
        private Holder() {}

        public static void main(String[] args) throws Exception {
            List<Endpoint> nodes = Stream.of(args).skip(2).map(Endpoint::parse).toList();
            InternalRedlock redlock = open(
                            args[1], nodes, SavedLeases.open(Path.of(args[0])).orElseThrow())
                    .start();
            InternalLease lease = (InternalLease) acquired(acquireAsync(redlock, LOCK, Contender.FOREVER));
            lease.save("note");
            System.out.println(lease.fencingToken());
            System.exit(System.in.read()); // It ends with the test's process.
        }
    }

    private static Process holder(Path directory, NodeSet set) throws Exception {
        CommandLine command = CommandLine.java(
                "-XX:-UsePerfData",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                Holder.class.getName(),
                directory.toString(),
                set.uid());
        set.nodes().forEach(node -> command.with(node.toString()));
        return command.redirectErrors(ProcessBuilder.Redirect.INHERIT).start();
    }

    @Test
    void nextProcessResumesTheLeaseOnTheSameNodesOnly(@TempDir Path directory) throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            NodeSet set = cluster.set();
            Process holder = holder(directory, set);
            long token;
            try (BufferedReader printed = holder.inputReader()) {
                token = Long.parseLong(printed.readLine());
                List<String> problems = new ArrayList<>();
                assertThat(SavedLeases.open(directory, problems::add)).isEmpty();
                assertThat(problems).singleElement().asString().contains("another process uses it");
            } finally {
                holder.destroyForcibly().waitFor();
            }
            CompletableFuture<Acquisition> other = acquireAsync(cluster.client("b"), LOCK, Contender.FOREVER);

            try (SavedLeases saved = SavedLeases.open(directory).orElseThrow();
                    InternalRedlock reordered = open(set.uid(), set.nodes().reversed(), saved);
                    InternalRedlock fewer = open(set.uid(), set.nodes().subList(0, 1), saved);
                    InternalRedlock renamed = open("another", set.nodes(), saved);
                    InternalRedlock same = open(set.uid(), set.nodes(), saved).start()) {
                assertThat(List.of(reordered, fewer, renamed))
                        .allMatch(engine -> engine.saved().isEmpty());
                assertThat(same.saved()).containsExactly(new SavedLeases.Entry("payments", 0, LEASE, "note"));
                CompletableFuture<Acquisition> result = new CompletableFuture<>();
                same.resume(LOCK, 0, result::complete).start();
                InternalLease lease = (InternalLease) acquired(result);

                assertThat(lease.fencingToken()).isEqualTo(token);
                await().until(() -> lease.renew(LEASE).get() instanceof Lease.Renewal.Renewed);
                assertThat(other).isNotDone();
                lease.release();
                assertThat(acquired(other).fencingToken()).isGreaterThan(token);
            }
        }
    }
}
