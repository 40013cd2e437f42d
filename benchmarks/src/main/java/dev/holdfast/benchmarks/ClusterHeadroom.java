package dev.holdfast.benchmarks;

import dev.holdfast.kit.Kubectl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The resources that are left for more pods on the two worker nodes of the test cluster.
 *
 * @param millicoresPerNode the allocatable CPU that no pod has requested, on the node that has the least
 * @param podsPerNode how many more pods the kubelet accepts, on the node that accepts the fewest
 * @param hostMebibytes the available memory of the host, which all nodes share
 */
record ClusterHeadroom(long millicoresPerNode, long podsPerNode, long hostMebibytes) {
    private static final int WORKER_NODES = 2;
    private static final long RESERVED_MEBIBYTES = 2048;

    static ClusterHeadroom read(Kubectl kubectl) throws IOException {
        return parse(
                kubectl.output("describe", "nodes", "--selector=!node-role.kubernetes.io/control-plane"),
                Files.readString(Path.of("/proc/meminfo")));
    }

    /** Parses the output of {@code kubectl describe nodes} and the content of {@code /proc/meminfo}. */
    static ClusterHeadroom parse(String nodes, String meminfo) {
        var millicores = Long.MAX_VALUE;
        var pods = Long.MAX_VALUE;
        for (var node : nodes.substring(nodes.indexOf("Allocatable:") + 1).split("Allocatable:", -1)) {
            millicores = Math.min(
                    millicores, millicores(find(node, " cpu: +(\\S+)")) - millicores(find(node, " cpu +(\\S+) +\\(")));
            pods = Math.min(
                    pods,
                    Long.parseLong(find(node, " pods: +(\\d+)")) - Long.parseLong(find(node, "\\((\\d+) in total")));
        }
        return new ClusterHeadroom(millicores, pods, Long.parseLong(find(meminfo, "MemAvailable: +(\\d+)")) / 1024);
    }

    /** Describes the limit that this many pods on each worker node would exceed, or returns empty if they fit. */
    Optional<String> exceededLimit(int pods, long podMillicores, long podMebibytes) {
        if (pods > podsPerNode) {
            return describe("it needs %,d pods per node, and the test cluster has room for %,d", pods, podsPerNode);
        }
        if (pods * podMillicores > millicoresPerNode) {
            return describe(
                    "its pods request %,dm of CPU per node, and the test cluster has %,dm of allocatable CPU left",
                    pods * podMillicores, millicoresPerNode);
        }
        var mebibytes = podMebibytes * pods * WORKER_NODES + RESERVED_MEBIBYTES;
        return mebibytes > hostMebibytes
                ? describe(
                        "it may need %,d MiB of memory including a reserve, and %,d MiB are available",
                        mebibytes, hostMebibytes)
                : Optional.empty();
    }

    private static Optional<String> describe(String format, long needed, long available) {
        return Optional.of(String.format(Locale.ROOT, format, needed, available));
    }

    private static long millicores(String quantity) {
        return quantity.endsWith("m") ? Long.parseLong(quantity.replace("m", "")) : 1000 * Long.parseLong(quantity);
    }

    private static String find(String text, String regex) {
        var matcher = Pattern.compile(regex).matcher(text);
        if (!matcher.find()) {
            throw new IllegalStateException("found no \"" + regex + "\" in: " + text);
        }
        return matcher.group(1);
    }
}
