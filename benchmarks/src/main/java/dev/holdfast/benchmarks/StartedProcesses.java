package dev.holdfast.benchmarks;

import java.util.concurrent.ConcurrentLinkedDeque;

/** Child processes, which are killed at the end of the run, even if it fails or is interrupted. */
final class StartedProcesses implements AutoCloseable {
    private final ConcurrentLinkedDeque<Process> running = new ConcurrentLinkedDeque<>();
    private final Thread shutdownHook = new Thread(this::kill);

    StartedProcesses() {
        Runtime.getRuntime().addShutdownHook(shutdownHook);
    }

    void add(Process process) {
        running.addFirst(process);
    }

    private void kill() {
        running.forEach(Process::destroyForcibly);
    }

    @Override
    public void close() {
        kill();
        for (var process : running) {
            process.onExit().join();
        }
    }
}
