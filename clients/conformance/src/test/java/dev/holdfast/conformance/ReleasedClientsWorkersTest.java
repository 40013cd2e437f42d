package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** The workers of both pods are clients of the last release, with the current sidecar. */
@Tag("slice-last-release")
class ReleasedClientsWorkersTest extends WorkersContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers(scratch);
    }

    @Override
    void disturb() {}
}
