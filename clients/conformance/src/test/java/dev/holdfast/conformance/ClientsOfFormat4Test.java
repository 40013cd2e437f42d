package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** Both pods run the clients of eaf571bc, with the current sidecar. */
@Tag("slice-format-4")
class ClientsOfFormat4Test extends ClientContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers("eaf571bc", scratch);
    }

    @Override
    public boolean hasWorkers() {
        return true;
    }
}
