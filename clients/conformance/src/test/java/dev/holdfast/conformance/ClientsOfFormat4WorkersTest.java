package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** The workers of both pods are clients of eaf571bc, with the current sidecar. */
@Tag("slice-format-4-workers")
class ClientsOfFormat4WorkersTest extends WorkersContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers("eaf571bc", scratch);
    }

    @Override
    void disturb() {}
}
