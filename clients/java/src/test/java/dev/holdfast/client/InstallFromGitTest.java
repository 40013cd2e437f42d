package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the README's commands on a clone of this repository. Maven only validates the modules, because every build
 * compiles them anyway, and a test must not change the local repository.
 */
@Tag("slice-6")
@Timeout(180)
class InstallFromGitTest {

    private static final String PUBLIC_URL = "https://github.com/holdfast-dev/holdfast.git";

    @Test
    void commandsOfTheReadmeSelectEveryLibraryOfItsTable(@TempDir Path directory) throws Exception {
        Path root = Path.of("../..").toRealPath();
        assumeTrue(Files.exists(root.resolve(".git")), "needs a clone of the repository");
        String readme = Files.readString(Path.of("README.md"));
        // The README begins with the command for those who have a clone.
        List<String> commands = found("(?m)^    ((?:git|mvn) .*)$", readme).reversed();
        assertThat(commands).hasSize(2);
        assertThat(commands.getFirst()).contains(PUBLIC_URL);
        assertThat(commands.getLast()).contains(" install ");
        String script = String.join(" && ", commands)
                .replace(PUBLIC_URL, '"' + root.toUri().toString() + '"')
                .replace(" install ", " -B validate ");

        Process process = new ProcessBuilder("bash", "-c", script)
                .directory(
                        Files.createDirectory(directory.resolve("application")).toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor()).as(output).isZero();
        assertThat(found("(?m)^\\| `(holdfast-[a-z-]+)` \\|", readme))
                .hasSize(5)
                .isSubsetOf(found("< dev\\.holdfast:(\\S+) >", output));
        assertThat(found("(?m)Building Holdfast.* (\\d\\S+) +\\[", output))
                .containsOnly(found("<version>(.+)</version>", readme).getFirst());
    }

    private static List<String> found(String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
