package dev.holdfast.conformance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.faults.SidecarProcess;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pod a runs the sidecar of fe749976, which ignores workers. One slice of CI starts this test by its name. */
@Tag("alone")
class SidecarOfFormat3Test extends RollbackContract {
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

    /** It would ignore the limit, on which a short quarantine relies. */
    @Test
    void sidecarRefusesALockThatRequiresItsMaxLeaseDuration(@TempDir Path folder) throws Exception {
        NodeSet set = bed.nodes.set();
        String plain = SidecarProcess.config("orders", "Mutex", LEASE, set, set.nodes())
                .encode();
        LockFile file = LockFile.ofJson(new JsonObject(plain).getMap())
                .withLeaseLimit(Optional.of(new LockFile.LeaseLimit(LEASE, true)));
        Files.writeString(
                Files.createDirectories(folder.resolve("locks")).resolve("orders.json"),
                new JsonObject(file.toJson()).encode());

        try (var sidecar = new SidecarProcess(
                "c", "orders", LEASE, set, set.nodes(), Map.of("HOLDFAST_CONFIG", folder.toString()), options)) {
            assertThat(sidecar.awaitExit(Duration.ofMinutes(1))).isEqualTo(PodContract.EXIT_BAD_CONFIGURATION);
            assertThat(sidecar.log()).contains("needs a newer sidecar");
        }
    }
}
