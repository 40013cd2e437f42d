package dev.holdfast.benchmarks;

import java.util.Arrays;
import java.util.List;

/**
 * The servers of a run, which are Redis nodes and an etcd member on loopback ports.
 *
 * @param spareRedisPorts additional nodes, for rows with a larger node set; empty in another process
 * @param setUid the uid of Holdfast's node set on the Redis nodes; new for each run
 */
record Testbed(
        List<Integer> redisPorts,
        List<Integer> spareRedisPorts,
        int etcdPort,
        String setUid,
        StartedProcesses processes) {
    /** Kills the process at the end of the run, even if the run fails. */
    void killAtEnd(Process process) {
        processes.add(process);
    }

    /** This test bed as text, for {@link HolderMain} in another process. */
    String serialize() {
        return String.join(
                ",",
                setUid,
                Integer.toString(etcdPort),
                String.join(",", redisPorts.stream().map(String::valueOf).toList()));
    }

    static Testbed parse(String text) {
        var words = Arrays.asList(text.split(","));
        var ports =
                words.subList(2, words.size()).stream().map(Integer::valueOf).toList();
        return new Testbed(ports, List.of(), Integer.parseInt(words.get(1)), words.getFirst(), new StartedProcesses());
    }
}
