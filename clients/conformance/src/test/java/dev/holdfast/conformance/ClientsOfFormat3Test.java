package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** Both pods run the clients of fe749976, which send no id, with the current sidecar. */
@Tag("slice-format-3")
class ClientsOfFormat3Test extends ClientContract {
    @Override
    Map<String, List<String>> drivers(Path scratch) throws Exception {
        return Released.drivers("fe749976", scratch);
    }
}
