package dev.holdfast.sidecar.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockMode;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.redlock.internal.store.SavedLeases;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
@Timeout(120)
class SharedMemoryFilesTest {

    private static final Duration LEASE = Duration.ofMinutes(1);
    private static final Lock LOCK = Lock.named("l".repeat(63), LEASE);

    private final SharedMemoryFiles memory;
    private final List<String> problems = new ArrayList<>();

    SharedMemoryFilesTest(@TempDir Path directory) {
        memory = new SharedMemoryFiles(directory, "own");
    }

    private static int sizeFor(LockMode mode, int shards, NodeSet nodes) {
        return SharedMemoryFiles.leaseFileBytesFor(List.of(new LockConfig(
                mode,
                LOCK,
                nodes,
                Optional.empty(),
                false,
                shards,
                List.of(),
                0,
                nodes.maxLease(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty())));
    }

    @Test
    void roomIsSmallButFitsAllKeysWithTheLongestNames() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            int size = sizeFor(LockMode.Mutex, 0, cluster.set());
            assertThat(sizeFor(LockMode.Leader, 0, cluster.set())).isEqualTo(64 << 10);
            assertThat(sizeFor(LockMode.Shards, 64, cluster.set())).isEqualTo(190 << 10);
            assertThat(size).isEqualTo(2064 << 10);
            SystemEnvironment environment = new SystemEnvironment();

            try (InternalRedlock redlock = RedisEngines.open(
                            cluster.set(), Optional.empty(), "p".repeat(253), environment, new RedlockObserver() {});
                    SavedLeases saved = open(size)) {
                redlock.keepIn(saved, "set").start();
                Mutex mutex = new Mutex(
                        redlock,
                        LOCK,
                        new KeyLeaseRegistry(environment, Clock.systemUTC(), (_, _) -> {}),
                        LeaseTiming.MAX_LEASE);
                Mutex.AcquireOptions acquireOptions = new Mutex.AcquireOptions(LEASE, LEASE, false);
                Caller caller = new Caller(Caller.Kind.REQUEST, "0".repeat(32));
                for (int key = 0; key < KeyLeaseRegistry.MAX_KEYS; key++) {
                    mutex.acquire(new Key("%0256d".formatted(key)), acquireOptions, caller)
                            .join();
                }
            }

            try (InternalRedlock next = RedisEngines.open(
                            cluster.set(), Optional.empty(), "p".repeat(253), environment, new RedlockObserver() {});
                    SavedLeases saved = open(size)) {
                assertThat(next.keepIn(saved, "set").saved()).hasSize(KeyLeaseRegistry.MAX_KEYS);
            }
            assertThat(problems).isEmpty();
        }
    }

    private SavedLeases open(int size) {
        return SavedLeases.openShared(memory.leaseFile(), size, problems::add).orElseThrow();
    }

    @Test
    void onlyOldFilesOfOtherSidecarsAreAbandoned() throws IOException {
        Path ofApplication = Files.createFile(memory.directory().resolve("holdfast-data"));
        Path own = Files.createFile(memory.leaseFile());
        Path other = Files.createFile(new SharedMemoryFiles(memory.directory(), "other").leaseFile());

        memory.deleteAbandonedFiles(Instant.now().plus(Duration.ofMinutes(59)));
        assertThat(other).exists();

        memory.deleteAbandonedFiles(Instant.now().plus(Duration.ofMinutes(61)));
        assertThat(other).doesNotExist();
        assertThat(List.of(own, ofApplication)).allMatch(Files::exists);
    }
}
