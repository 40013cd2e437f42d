package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Limits the CPU of a process as the kubelet limits that of a container. It needs root. Close it after the process has ended. */
record CpuQuota(Path cgroup) implements AutoCloseable {
    private static final Path CGROUP_ROOT = Path.of("/sys/fs/cgroup");
    private static final Path CGROUP_V1_CPU_ROOT = CGROUP_ROOT.resolve("cpu");
    private static final int PERIOD_MICROS = 100_000;

    /** @param millicores at least 10, because the kernel accepts no quota below a millisecond */
    static CpuQuota of(long pid, int millicores) throws IOException {
        var isVersion1 = Files.isDirectory(CGROUP_V1_CPU_ROOT);
        var group = Files.createDirectory(
                (isVersion1 ? CGROUP_V1_CPU_ROOT : CGROUP_ROOT).resolve("holdfast-benchmark-" + pid));
        var quota = Integer.toString(millicores * PERIOD_MICROS / 1000);
        Files.writeString(group.resolve(isVersion1 ? "cpu.cfs_quota_us" : "cpu.max"), quota);
        Files.writeString(group.resolve("cgroup.procs"), Long.toString(pid));
        return new CpuQuota(group);
    }

    @Override
    public void close() throws IOException {
        Files.delete(cgroup);
    }
}
