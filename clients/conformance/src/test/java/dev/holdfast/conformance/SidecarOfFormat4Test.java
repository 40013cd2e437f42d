package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** Pod a runs the sidecar from the image of eaf571bc. One slice of CI starts this test by its name. */
@Tag("alone")
class SidecarOfFormat4Test extends RollbackContract {
    @Override
    List<String> sidecarOptions(Path scratch) throws Exception {
        return Released.sidecar("eaf571bc", scratch);
    }

    @Override
    public boolean hasWorkers() {
        return true;
    }
}
