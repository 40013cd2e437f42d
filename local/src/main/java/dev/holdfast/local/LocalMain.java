package dev.holdfast.local;

import dev.holdfast.local.LauncherException.UsageException;
import dev.holdfast.local.Options.Command;
import java.net.ProxySelector;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Runs the commands of the launcher script {@code ./holdfast}. */
public final class LocalMain {
    private static final int EXIT_FAILURE = 1;
    private static final int EXIT_USAGE_ERROR = 2;

    private final ConsoleOutput consoleOutput = ConsoleOutput.forStandardOutput();

    private LocalMain() {}

    public static void main(String[] arguments) {
        ProxySelector.setDefault(ProxySelector.of(null)); // Use no proxy, because every connection is to this machine.
        System.exit(new LocalMain().run(List.of(arguments)));
    }

    private int run(List<String> arguments) {
        try {
            run(Options.parse(arguments, System.getenv("HOLDFAST_REDIS_SERVER")));
            return 0;
        } catch (LauncherException e) {
            System.err.println("holdfast: " + e.getMessage());
            return e instanceof UsageException ? EXIT_USAGE_ERROR : EXIT_FAILURE;
        }
    }

    private void run(Options options) throws LauncherException {
        var example = Path.of(System.getProperty("holdfast.home", "."), "examples", "leader-election", "lock.yaml");
        var declared = DeclaredResources.read(options.files().isEmpty() ? List.of(example) : options.files());
        var resources = options.command() == Command.DEMO ? declared.withShortQuarantine() : declared;
        if (options.command() == Command.LOCAL) {
            LocalCommand.requireFreePorts(options);
        }
        try (var processSupervisor = new ProcessSupervisor()) {
            var redis = RedisServer.RedisBinary.find(options.redisServerPath(), processSupervisor.directory());
            var cluster = new LocalCluster(processSupervisor, redis, resources, options);
            Runtime.getRuntime().addShutdownHook(new Thread(() -> closeOnShutdown(cluster), "shutdown"));
            try {
                startCluster(cluster, redis.version());
                switch (options.command()) {
                    case DEMO -> new Demo(consoleOutput, cluster).run();
                    case LOCAL -> new LocalCommand(consoleOutput, cluster).run(options.webUiPort());
                }
            } catch (LauncherException e) {
                // Once a signal has closed the cluster, every step fails. Those failures are not worth reporting.
                if (!cluster.isClosed()) {
                    consoleOutput.printFailure(String.valueOf(e.getMessage()));
                    processSupervisor.preserveLogsAfterExit();
                    throw new LauncherException(e.getMessage() + " (logs: " + processSupervisor.directory() + ")");
                }
            } finally {
                cluster.close();
            }
        }
    }

    private void startCluster(LocalCluster cluster, String redisVersion) throws LauncherException {
        var startedAtNanos = System.nanoTime();
        consoleOutput.printStep("start Redis nodes");
        cluster.startRedisNodes();
        consoleOutput.printSuccess(cluster.redisNodes().size() + " of version " + redisVersion + ", after "
                + formatElapsed(startedAtNanos));
        consoleOutput.printStep("start sidecars");
        cluster.startPods();
        consoleOutput.printSuccess(
                cluster.pods().size() + ", one for each pod, after " + formatElapsed(startedAtNanos));
    }

    private static String formatElapsed(long startedAtNanos) {
        return ConsoleOutput.formatSeconds(Duration.ofNanos(System.nanoTime() - startedAtNanos));
    }

    /**
     * The shutdown hook, which closes the cluster after a signal. A command that exits normally has already closed it.
     */
    private void closeOnShutdown(LocalCluster cluster) {
        if (!cluster.isClosed()) {
            consoleOutput.printLine("");
            cluster.close();
            consoleOutput.printLine("  everything is stopped");
        }
    }
}
