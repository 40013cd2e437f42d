package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class SharingTest {

    private final Sharing sharing = new Sharing("fra", List.of("dub", "fra"));

    @Test
    void podAndClusterComeBackFromEveryName() {
        Random random = new Random(36);
        List<String> parts = List.of("payments-0", "fra", "dub", "a", "0");
        for (int i = 0; i < 500; i++) {
            String pod = random.ints(random.nextInt(1, 4), 0, parts.size())
                    .mapToObj(parts::get)
                    .collect(Collectors.joining("."));
            String cluster = sharing.clusters().get(random.nextInt(2));
            String holder = Sharing.holder(pod, cluster);

            assertThat(Sharing.podOf(holder)).isEqualTo(pod);
            assertThat(Sharing.clusterOf(holder)).isEqualTo(cluster);
            assertThat(sharing.shortName(holder)).isEqualTo(cluster.equals("fra") ? pod : holder);
        }
    }

    @Test
    void bareSuccessorIsAPodOfThisCluster() {
        assertThat(successor("7 payments-1")).isEqualTo("payments-1.fra");
        assertThat(successor("7 web.v2")).isEqualTo("web.v2.fra");
        assertThat(successor("7 payments-1.dub")).isEqualTo("payments-1.dub");
        assertThat(successor("7 .dub")).isEqualTo(".dub");
        assertThat(successor("7 holdfast-suspend")).isEqualTo(PodContract.SUSPENDING_SUCCESSOR);
    }

    private String successor(String request) {
        return sharing.successor(ResignRequest.parse(request).orElseThrow().successor());
    }

    @Test
    void ownClusterComesFirst() {
        assertThat(sharing.ownFirst()).containsExactly("fra", "dub");
    }
}
