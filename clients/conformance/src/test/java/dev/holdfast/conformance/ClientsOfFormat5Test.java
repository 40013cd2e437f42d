package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** Both pods run the clients of bfff8980, with the current sidecar. */
@Tag("slice-format-5")
class ClientsOfFormat5Test extends ClientContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers("bfff8980", scratch);
    }

    @Override
    public boolean hasClientsSinceFormat5() {
        return true;
    }

    @Override
    public boolean hasWorkers() {
        return true;
    }
}
