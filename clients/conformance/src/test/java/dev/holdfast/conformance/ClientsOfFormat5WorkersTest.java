package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** The workers of both pods are clients of bfff8980, with the current sidecar. */
@Tag("slice-format-5-workers")
class ClientsOfFormat5WorkersTest extends WorkersContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers("bfff8980", scratch);
    }

    @Override
    public boolean hasClientsSinceFormat5() {
        return true;
    }

    @Override
    void disturb() {}
}
