package dev.holdfast.conformance;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Pod a runs the sidecar from the image of fe749976. CI starts this test by its name, when it has built that image. */
@Tag("alone")
class ReleasedSidecarTest extends ClientContract {
    @Override
    List<String> sidecarOptions(Path scratch) throws Exception {
        return Released.sidecar("fe749976", scratch);
    }

    @Test
    void clientWarnsOnceThatTheSidecarIgnoresIds() {
        bed.run(each -> {
            Driver process = each.startInA();
            for (int call = 0; call < 2; call++) {
                Holder holder = holder(each, process, "leader", "hold");
                Thread.sleep(LEASE.dividedBy(4));
                holder.call().cancel().result();
            }
            assertThat(process.errors())
                    .filteredOn(line -> line.contains("too old to tell processes apart"))
                    .hasSize(1);
        });
    }
}
