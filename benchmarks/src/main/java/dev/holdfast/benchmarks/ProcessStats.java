package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The memory and the CPU time of a process, as Linux reports them. */
record ProcessStats(long pid) {
    /**
     * The memory of the process, in KiB.
     *
     * @param dirty the pages that the process has written, which it shares with no other process
     */
    record Memory(long resident, long dirty) {}

    Memory memory() throws IOException {
        long resident = 0;
        long dirty = 0;
        for (var line : Files.readAllLines(Path.of("/proc/" + pid + "/smaps_rollup"))) {
            var words = line.split("\\s+");
            switch (words[0]) {
                case "Rss:" -> resident = Long.parseLong(words[1]);
                case "Anonymous:" -> dirty = Long.parseLong(words[1]);
                default -> {}
            }
        }
        return new Memory(resident, dirty);
    }

    long sockets() throws IOException {
        try (var descriptors = Files.list(Path.of("/proc/" + pid + "/fd"))) {
            return descriptors.filter(ProcessStats::isSocket).count();
        }
    }

    private static boolean isSocket(Path descriptor) {
        try {
            return Files.readSymbolicLink(descriptor).toString().startsWith("socket:");
        } catch (IOException _) {
            return false; // It has just been closed.
        }
    }

    /** The CPU time of the process so far. Linux counts it in steps of 10 ms. */
    long cpuNanos() {
        return ProcessHandle.of(pid)
                .orElseThrow()
                .info()
                .totalCpuDuration()
                .orElseThrow()
                .toNanos();
    }
}
