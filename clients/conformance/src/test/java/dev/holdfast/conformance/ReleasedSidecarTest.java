package dev.holdfast.conformance;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** Pod a runs the sidecar from the image of the last release. One slice of CI starts this test by its name. */
@Tag("alone")
class ReleasedSidecarTest extends RollbackContract {
    @Override
    List<String> sidecarOptions(Path scratch) throws Exception {
        return Released.sidecar(scratch);
    }
}
