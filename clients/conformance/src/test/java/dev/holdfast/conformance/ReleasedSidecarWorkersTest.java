package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** Today's workers use the sidecar of the last release in pod a. One slice of CI starts this test by its name. */
@Tag("alone")
class ReleasedSidecarWorkersTest extends WorkersContract {
    @Override
    List<String> sidecarOptions(Path scratch) throws Exception {
        return Released.sidecar(scratch);
    }

    @Override
    void disturb() {}

    /** That sidecar lets the replacement continue the term. */
    @Override
    boolean isTokenOfReplacement(long token, List<Long> crashed) {
        return crashed.contains(token);
    }
}
