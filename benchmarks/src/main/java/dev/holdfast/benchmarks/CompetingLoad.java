package dev.holdfast.benchmarks;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Busy-loop processes that compete for CPU at the same scheduling priority as the contestants. Each exits when its
 * standard input closes, so none outlives this process, even after {@code kill -9}.
 */
record CompetingLoad(List<Process> processes) implements AutoCloseable {

    /** Returns when all of them run. */
    static CompetingLoad start(int count) throws IOException {
        var load = new CompetingLoad(new ArrayList<>());
        try {
            for (var i = 0; i < count; i++) {
                var process = new ProcessBuilder("bash", "-c", "echo; until read -t 0; do :; done").start();
                load.processes.add(process);
                if (process.getInputStream().read() < 0) {
                    throw new IOException("a process of the load has ended at once");
                }
            }
            return load;
        } catch (IOException e) {
            load.close();
            throw e;
        }
    }

    @Override
    public void close() throws IOException {
        for (var process : processes) {
            process.getOutputStream().close();
        }
        processes.forEach(process -> process.onExit().join());
    }
}
