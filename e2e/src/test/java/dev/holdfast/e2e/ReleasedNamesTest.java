package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** No name of a released version goes missing, the engine promises no new one, and nobody edits the files that say so. */
class ReleasedNamesTest {

    private final Set<String> today = new PublicNames(Project.ROOT).all();

    /** {@code -Drelease.tree=FOLDER} first records the new names of the last release, from a built checkout of it. */
    @Test
    void everyNameIsStillThere() throws IOException {
        Path last = Project.COMPATIBILITY.resolve(Project.lastRelease()).resolve("names.txt");
        String tree = System.getProperty("release.tree");
        if (tree != null) {
            List<String> added = new ArrayList<>(new PublicNames(Path.of(tree)).guaranteedNames());
            added.removeAll(lines("names.txt").collect(Collectors.toSet()));
            Files.write(last, added, StandardOpenOption.CREATE_NEW);
        }

        assertThat(last).isNotEmptyFile();
        assertThat(lines("names.txt").filter(name -> !today.contains(name)))
                .as("missing names; to rename, add the new name and keep the old one")
                .isEmpty();
    }

    @Test
    void everyPublicNameOfTheEngineIsReleasedOrInternal() {
        Set<String> released = lines("names.txt").collect(Collectors.toSet());

        assertThat(new PublicNames(Project.ROOT).guaranteedNames())
                .filteredOn(name -> name.startsWith("java dev.holdfast.redlock."))
                .isNotEmpty()
                .filteredOn(name -> !released.contains(name))
                .as("new public names of the engine; make them package-private, or add @hidden to their Javadoc")
                .isEmpty();
    }

    @Test
    void everyMetricAndOptionThatWasSeenIsStillThere() {
        assertThat(lines("metrics.txt"))
                .isNotEmpty()
                .allMatch(metric -> today.stream().anyMatch(name -> name.startsWith("metric " + metric + " ")));
        assertThat(CommandLine.of(Project.ROOT + "/holdfast", "--help").output())
                .contains(lines("help.txt")
                        .flatMap(line -> Pattern.compile("(?<=\\[)--?[a-z-]+|holdfast [a-z]+")
                                .matcher(line)
                                .results())
                        .map(option -> option.group())
                        .toList());
    }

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

        assertThat(sums).containsExactlyInAnyOrderElementsOf(lines("SHA256SUMS").toList());
    }

    private static Stream<String> lines(String name) {
        return Project.files(Project.COMPATIBILITY, Pattern.quote(name)).stream()
                .flatMap(file -> Project.read(file).lines());
    }
}
