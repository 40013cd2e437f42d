package dev.holdfast.shedlock;

import dev.holdfast.kit.ReleasedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/** Runs the contract against the last released sidecar. */
@Tag("alone")
class OlderSidecarReacquisitionTest extends ReacquisitionContract {

    private static final Path ROOT = Path.of("../..");

    @TempDir
    static Path folder;

    @Override
    List<String> sidecarOptions() throws IOException {
        ReleasedImage.unpackSidecar(
                ROOT, Files.readString(ROOT.resolve("compatibility/latest")).strip(), folder);
        return List.of("-cp", folder.resolve(ReleasedImage.JAR).toString());
    }
}
