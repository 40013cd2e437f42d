package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Each name that the manual of the last release shows still exists, or is retired with an upgrade step. */
class DocumentedNamesTest {

    private static final Path RECORDED =
            Project.COMPATIBILITY.resolve(Project.lastRelease()).resolve("names.txt");

    /** The section ends at the next heading that is not one of its own subheadings. */
    private static final Pattern UPGRADE_STEPS = Pattern.compile("(?ms)^(#+) Upgrade steps$(.*?)(?=^(?!\\1#)#+ |\\z)");

    private final List<String> retired = Project.read(Project.COMPATIBILITY.resolve("retired-names.txt"))
            .lines()
            .filter(line -> !line.isBlank() && !line.startsWith("#"))
            .toList();

    /** {@code -Drelease.tree=FOLDER} first records the names of the last release, from a checkout of it. */
    @BeforeAll
    static void recordIfRequested() throws IOException {
        String tree = System.getProperty("release.tree");
        if (tree != null) {
            Files.write(RECORDED, new DocumentedNames(Path.of(tree)).inManual(), StandardOpenOption.CREATE_NEW);
        }
    }

    @Test
    void everyNameThatIsGoneIsRetired() {
        Set<String> today = new DocumentedNames(Project.ROOT).inSource();

        assertThat(Project.read(RECORDED).lines())
                .isNotEmpty()
                .filteredOn(name -> !today.contains(name) && !retired.contains(name))
                .as("names that are gone; restore them, or add them to compatibility/retired-names.txt")
                .isEmpty();
    }

    @Test
    void everyRetiredNameHasAnUpgradeStep() {
        String steps = UPGRADE_STEPS
                .matcher(Project.read(Project.ROOT.resolve("CHANGELOG.md")))
                .results()
                .findFirst()
                .map(section -> section.group(2))
                .orElse("");
        List<String> mentioned = DocumentedNames.wordsInCode(steps).toList();

        assertThat(retired)
                .filteredOn(name -> !mentioned.contains(name.substring(name.indexOf(' ') + 1)))
                .as("retired names that the changelog's section \"Upgrade steps\" does not show as code")
                .isEmpty();
    }
}
