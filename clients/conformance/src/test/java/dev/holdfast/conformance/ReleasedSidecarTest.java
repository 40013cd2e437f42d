package dev.holdfast.conformance;

import static dev.holdfast.conformance.Testbed.LONG;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Pod a runs the sidecar from the image of 538a5c76. CI starts this test by its name, when it has built that image. */
@Tag("alone")
class ReleasedSidecarTest extends ClientContract {
    @Override
    List<String> sidecarOptions(Path scratch) throws Exception {
        String folder = Shell.run(Shell.CLIENTS, "../e2e/released 538a5c76");
        Shell.run(
                scratch,
                "tar -xf '" + folder
                        + "/sidecar.tar'; for layer in *.tar.gz; do tar -xf $layer app/sidecar.jar 2>/dev/null || true; done; test -f app/sidecar.jar");
        return List.of("-cp", scratch.resolve("app/sidecar.jar").toString());
    }

    @Override
    List<String> keyKinds() {
        return List.of("key");
    }

    @Test
    void severalKeysAreRefusedThereButExcludeItsKeys() {
        bed.run(each -> {
            assertThat(each.inA("keys", "return", ZERO, "x", "y").result()).isEqualTo("refused");
            Call old = each.inA("key", "hold", LONG, "y");
            old.await("start", 1);
            assertThat(each.inB("keys", "return", ZERO, "x", "y").result()).isEqualTo("held");
            old.cancel();
            each.inB("keys", "hold", LONG, "x", "y").await("start", 2);
            assertThat(each.inA("key", "return", ZERO, "y").result()).isEqualTo("held");
        });
    }
}
