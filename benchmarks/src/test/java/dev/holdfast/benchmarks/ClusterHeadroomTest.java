package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ClusterHeadroomTest {
    private static String node(int pods, String requestedCpu) {
        return """
                Name:               node
                Capacity:
                  cpu:                4
                  pods:               200
                Allocatable:
                  cpu:                2
                  pods:               110
                Non-terminated Pods:          (%s in total)
                Allocated resources:
                  Resource           Requests    Limits
                  cpu                %s (7%%)   0 (0%%)
                """.formatted(pods, requestedCpu);
    }

    @Test
    void fullestNodeDecides() {
        assertThat(ClusterHeadroom.parse(node(3, "0") + node(2, "150m"), "MemAvailable:   2097152 kB\n"))
                .isEqualTo(new ClusterHeadroom(1850, 107, 2048));
    }

    @Test
    void exceededLimitIsNamed() {
        var headroom = new ClusterHeadroom(1800, 107, 12_000);

        assertThat(headroom.exceededLimit(20, 90, 220)).isEmpty();
        assertThat(headroom.exceededLimit(20, 91, 220).orElseThrow()).contains("allocatable CPU");
        assertThat(headroom.exceededLimit(108, 0, 1).orElseThrow()).contains("pods per node");
        assertThat(headroom.exceededLimit(100, 0, 60).orElseThrow()).contains("memory");
    }
}
