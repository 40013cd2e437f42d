package dev.holdfast.local;

import dev.holdfast.local.LocalFailure.Usage;
import dev.holdfast.local.Options.Command;
import java.net.ProxySelector;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Runs the commands of the launcher script {@code ./holdfast}. */
public final class LocalMain {
    private static final int FAILED = 1;
    private static final int WRONG_USE = 2;

    private final Screen screen = Screen.ofProcess();

    private LocalMain() {}

    public static void main(String[] arguments) {
        ProxySelector.setDefault(ProxySelector.of(null)); // Use no proxy, because every connection is to this machine.
        System.exit(new LocalMain().run(List.of(arguments)));
    }

    private int run(List<String> arguments) {
        try {
            run(Options.parse(arguments, System.getenv("HOLDFAST_REDIS_SERVER")));
            return 0;
        } catch (LocalFailure e) {
            System.err.println("holdfast: " + e.getMessage());
            return e instanceof Usage ? WRONG_USE : FAILED;
        }
    }

    private void run(Options options) throws LocalFailure {
        var example = Path.of(System.getProperty("holdfast.home", "."), "examples", "leader-election", "lock.yaml");
        var declared = DeclaredResources.read(options.files().isEmpty() ? List.of(example) : options.files());
        var resources = options.command() == Command.DEMO ? declared.withShortQuarantine() : declared;
        if (options.command() == Command.LOCAL) {
            Local.requireFreePorts(options);
        }
        try (var processes = new Processes()) {
            var redis = RedisServer.Binary.find(options.redisServer(), processes.directory());
            var cluster = new LocalCluster(processes, redis, resources, options);
            Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(cluster), "shutdown"));
            try {
                start(cluster, redis.version());
                switch (options.command()) {
                    case DEMO -> new Demo(screen, cluster).run();
                    case LOCAL -> new Local(screen, cluster).run(options.portOfPage());
                }
            } catch (LocalFailure e) {
                // Once a signal has closed the cluster, every step fails. Those failures are not worth reporting.
                if (!cluster.isClosed()) {
                    screen.failed(String.valueOf(e.getMessage()));
                    processes.keepLogs();
                    throw new LocalFailure(e.getMessage() + " (logs: " + processes.directory() + ")");
                }
            } finally {
                cluster.close();
            }
        }
    }

    private void start(LocalCluster cluster, String redisVersion) throws LocalFailure {
        var startedAt = System.nanoTime();
        screen.step("start Redis nodes");
        cluster.startNodes();
        screen.done(cluster.nodes().size() + " of version " + redisVersion + ", after " + since(startedAt));
        screen.step("start sidecars");
        cluster.startPods();
        screen.done(cluster.pods().size() + ", one for each pod, after " + since(startedAt));
    }

    private static String since(long startedAt) {
        return Screen.seconds(Duration.ofNanos(System.nanoTime() - startedAt));
    }

    /**
     * The shutdown hook, which closes the cluster after a signal. A command that exits normally has already closed it.
     */
    private void stop(LocalCluster cluster) {
        if (!cluster.isClosed()) {
            screen.line("");
            cluster.close();
            screen.line("  everything is stopped");
        }
    }
}
