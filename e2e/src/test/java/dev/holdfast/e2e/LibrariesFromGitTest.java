package dev.holdfast.e2e;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slice-java-libraries")
class LibrariesFromGitTest {

    /** The version is spelled out, because released pages tell users to write it. */
    @Test
    void commandsOfTheClientsPageInstallTheLastCommit(@TempDir Path folder) throws IOException {
        LibraryUser user = new LibraryUser(folder);

        user.run(Project.read(Project.ROOT.resolve("clients/java/README.md"))
                .lines()
                .filter(line -> line.matches(" {4}(git clone|mvn -f ../holdfast) .*"))
                .map(line ->
                        line.replaceFirst("https://\\S+", Project.ROOT.toUri().toString()))
                .sorted() // The page begins with the second command, for those who have a clone.
                .collect(joining("\n", "mkdir application; cd application\n", "")));

        user.assertResolves("0.1.0-SNAPSHOT", "");
    }
}
