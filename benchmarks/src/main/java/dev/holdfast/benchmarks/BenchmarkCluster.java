package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;

/**
 * The three-node Kubernetes cluster of {@code e2e/cluster}, with Holdfast installed. It starts on first use, because it
 * would slow down the benchmarks that do not need it.
 */
final class BenchmarkCluster implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    final Path home;
    private String kubeconfig = System.getenv().getOrDefault("HOLDFAST_E2E_KUBECONFIG", "");
    private boolean ownsCluster;

    BenchmarkCluster(Path home) {
        this.home = home.toAbsolutePath().normalize();
    }

    Kubectl kubectl(String namespace) {
        if (kubeconfig.isEmpty()) {
            kubeconfig = CommandLine.bash(home, "./cluster").output().strip();
            ownsCluster = true;
        }
        // The commands that wait have their own timeouts, of which one command may need several.
        return new Kubectl(Path.of("kubectl"), Path.of(kubeconfig), namespace, CommandLine.NO_TIMEOUT);
    }

    /** The processes of all machines and their pods. */
    List<ProcessHandle> processes() {
        return ProcessHandle.allProcesses()
                .filter(process -> commandLine(process).matches("\\S*unshare .*/e2e/cluster/init [123]"))
                .flatMap(ProcessHandle::descendants)
                .toList();
    }

    /** Waits until the namespaces of earlier rows have gone. */
    void awaitNoPods() throws Exception {
        var kubectl = kubectl("default");
        await("the end of earlier pods", () -> {
            var namespaces = kubectl.run("get", "namespaces");
            return namespaces.succeeded() && !namespaces.output().contains("Terminating");
        });
    }

    static String commandLine(ProcessHandle process) {
        return process.info().commandLine().orElse("");
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        var begin = System.nanoTime();
        while (!condition.call()) {
            if (System.nanoTime() - begin > TIMEOUT.toNanos()) {
                throw new IOException("waited " + TIMEOUT.toMinutes() + " minutes for " + what);
            }
            Thread.sleep(500);
        }
    }

    @Override
    public void close() throws IOException {
        if (ownsCluster) {
            new ProcessBuilder(home.resolve("../e2e/cluster/stop").toString())
                    .inheritIO()
                    .start()
                    .onExit()
                    .join();
        }
    }
}
