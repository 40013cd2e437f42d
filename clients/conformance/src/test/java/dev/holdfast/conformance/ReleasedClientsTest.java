package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** Both pods run the clients of the last release, with the current sidecar. */
@Tag("slice-last-release")
class ReleasedClientsTest extends ClientContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers(scratch);
    }
}
