package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.ReleasedImage;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the provider beside the sidecar of c9a72772, the last release that has no pinned keys. */
@Tag("slice-last-release")
@Timeout(900)
class LastReleaseTest {

    @Test
    void sidecarThatWasRolledBackRespectsARunningTaskAndRefusesTheProvider(@TempDir Path folder) throws Exception {
        ReleasedImage.unpackSidecar(Path.of("../..").toAbsolutePath(), "c9a72772", folder);
        LockConfiguration task =
                new LockConfiguration(ClockProvider.now(), "nightly", Duration.ofHours(1), Duration.ZERO);
        try (Pods pods = new Pods(1)) {
            assertThat(pods.provider(0).lock(task)).isPresent();

            SidecarProcess old = pods.replaceFirstSidecar(
                    List.of("-cp", folder.resolve(ReleasedImage.JAR).toString()));

            // The released provider sends the first of these requests. The second watches for three leases.
            Thread.sleep(Pods.LEASE.multipliedBy(2));
            for (String body : List.of("{\"waitFor\":\"overdue\"}", "{\"wait\":\"9s\"}")) {
                assertThat(old.send("POST", "/v1/locks/orders/keys/nightly/acquire", body)
                                .get()
                                .statusCode())
                        .isEqualTo(409);
            }
            assertThat(old.apiGet("/v1/leases").body()).doesNotContain("nightly");
            try (Holdfast client = Holdfast.connect(URI.create(old.baseUrl()))) {
                assertThatThrownBy(() -> new HoldfastLockProvider(client, "orders").lock(task))
                        .isInstanceOf(LockException.class)
                        .hasMessageContaining("the sidecar is too old");
            }
        }
    }
}
