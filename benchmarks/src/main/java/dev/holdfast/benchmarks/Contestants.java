package dev.holdfast.benchmarks;

import java.nio.file.Path;
import java.util.List;

/** Registry of all lock implementations under comparison, and of all benchmarks. */
final class Contestants {
    final Contestant rawDelete = new RawSockets(RawSockets.ReleaseCommand.DEL);
    final Contestant rawCompare = new RawSockets(RawSockets.ReleaseCommand.COMPARE_AND_DELETE);
    final Contestant sequentialJedis = new SequentialJedis();
    final Contestant redissonLock = new Redisson(Redisson.Kind.RLOCK_ON_ONE_NODE);
    final Contestant redissonRedLock = new Redisson(Redisson.Kind.RED_LOCK);
    final Contestant redissonMultiLock = new Redisson(Redisson.Kind.FOUR_KEYS_ON_ONE_NODE);
    final Contestant redissonLastSlot = new RedissonSemaphore(MeasuredSidecar.HOLDERS - 1);
    final Contestant redissonRefusal = new RedissonSemaphore(MeasuredSidecar.HOLDERS);
    final Contestant etcd = new Etcd();
    final Contestant holdfast = new HoldfastLibrary();
    final Contestant overHttp = new SidecarHttpContestant("Holdfast's sidecar by HTTP", false);
    final Contestant overHttpWithTls = new SidecarHttpContestant("Holdfast's sidecar by HTTP, TLS to Redis", true);
    final SidecarImage image;
    final BenchmarkCluster cluster;
    final Contestant redsync;
    final Contestant nodeRedlock;
    final Contestant nodeRedlockPipelining;

    private final Path home;

    Contestants(Path home) {
        this.home = home;
        cluster = new BenchmarkCluster(home);
        redsync = new Redsync(home);
        image = SidecarImage.builtBeside(home);
        var sources = home.resolve("node-redlock");
        var installation = home.resolve("target/node-redlock");
        nodeRedlock = new NodeRedlock(sources, installation, NodeRedlock.WriteMode.EACH);
        nodeRedlockPipelining = new NodeRedlock(sources, installation, NodeRedlock.WriteMode.AUTO_PIPELINED);
    }

    /** The rows on a cluster come last. */
    List<Row> rows() {
        return List.of(
                new OperatorScaleBenchmark(this, home),
                new LatencyBenchmark(this),
                new ThroughputBenchmark(this),
                HttpApiBenchmark.withPeers(this),
                HttpApiBenchmark.withLastRelease(this, home),
                new ClientOverheadBenchmark(this, home),
                new CpuContentionBenchmark(this),
                new HandoverLatencyBenchmark(this),
                new WaiterScalingBenchmark(this),
                new RenewalCostBenchmark(this),
                new FailoverBenchmark(this),
                new ApplicationCrashBenchmark(this),
                new SidecarFootprintBenchmark(this, image),
                new JvmTuningBenchmark(this, image),
                new CpuLimitBenchmark(this, home),
                new OverloadBenchmark(this, home),
                new PodOverheadBenchmark(this),
                // This row must be the last, because it stops the test bed's servers.
                new ElectionScaleBenchmark(cluster));
    }

    /** The contestant with this name, for {@link HolderMain}. */
    Contestant holderContestant(String name) {
        return List.of(redissonLock, redissonRedLock, etcd, holdfast).stream()
                .filter(contestant -> contestant.name().equals(name))
                .findFirst()
                .orElseThrow();
    }
}
