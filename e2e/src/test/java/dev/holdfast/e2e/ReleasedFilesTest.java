package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The files in {@code compatibility/} prove something only as long as nobody edits them. */
class ReleasedFilesTest {

    @Test
    void filesOfReleasedVersionsAreUnchanged() throws Exception {
        List<String> sums = new ArrayList<>();
        for (Path file : Project.files(Project.COMPATIBILITY, ".*")) {
            Path name = Project.COMPATIBILITY.relativize(file);
            if (name.getNameCount() > 1) {
                sums.add(HexFormat.of()
                                .formatHex(MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(file))) + "  "
                        + name);
            }
        }

        assertThat(sums)
                .containsExactlyInAnyOrderElementsOf(Project.read(Project.COMPATIBILITY.resolve("SHA256SUMS"))
                        .lines()
                        .toList());
    }
}
