package dev.holdfast.benchmarks;

import java.nio.file.Path;
import java.util.List;

/** Registry of all lock implementations under comparison, and of all benchmarks. */
final class Contestants {
    final Contestant rawDelete = new RawSockets(RawSockets.ReleaseBy.DEL);
    final Contestant rawCompare = new RawSockets(RawSockets.ReleaseBy.COMPARE_AND_DELETE);
    final Contestant sequentialJedis = new SequentialJedis();
    final Contestant redissonLock = new Redisson(Redisson.Kind.RLOCK_ON_ONE_NODE);
    final Contestant redissonRedLock = new Redisson(Redisson.Kind.RED_LOCK);
    final Contestant etcd = new Etcd();
    final Contestant holdfast = new HoldfastLibrary();
    final Contestant overHttp = new OverHttp();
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
        nodeRedlock = new NodeRedlock(sources, installation, NodeRedlock.Writes.EACH);
        nodeRedlockPipelining = new NodeRedlock(sources, installation, NodeRedlock.Writes.AUTO_PIPELINED);
    }

    /** The rows on a cluster come last. */
    List<Row> rows() {
        return List.of(
                new ManyLocks(this, home),
                new Pair(this),
                new Callers(this),
                Http.withPeers(this),
                Http.withReleases(this, home),
                new ClientPairs(this, home),
                new Busy(this),
                new HandoverTimes(this),
                new Waiters(this),
                new Renewals(this),
                new TakeOver(this),
                new ApplicationDies(this),
                new Footprint(this, image),
                new Tuning(this, image),
                new CpuLimits(this, home),
                new Overload(this, home),
                new PodCost(this),
                new ManyElections(cluster));
    }

    /** The contestant with this name, for {@link HolderMain}. */
    Contestant holder(String name) {
        return List.of(redissonLock, redissonRedLock, etcd, holdfast).stream()
                .filter(contestant -> contestant.name().equals(name))
                .findFirst()
                .orElseThrow();
    }
}
