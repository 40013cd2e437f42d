package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The commands and manifests that one version's README shows.
 *
 * @param version a commit, or {@code today}
 */
record Readme(String version, String text) {

    static Readme ofWorkingTree() {
        return new Readme("today", Project.read(Project.ROOT.resolve("README.md")));
    }

    static Readme ofRelease(String commit) {
        return new Readme(
                commit,
                CommandLine.of("git", "-C", Project.ROOT.toString(), "show", commit + ":README.md")
                        .output());
    }

    /** Returns the commands in their order, without comments. They are in fenced or indented blocks. */
    List<String> commands() {
        Stream<String> indented = Pattern.compile("(?m)^ {4}(?:\\$ |(?=\\./|mvn ))(.+)$")
                .matcher(text)
                .results()
                .map(found -> found.group(1));
        return Stream.concat(blocks("sh").flatMap(String::lines), indented)
                .map(line -> line.replaceFirst(" +# .*", ""))
                .toList();
    }

    List<String> commands(String program) {
        return commands().stream()
                .filter(line -> line.startsWith(program + " "))
                .toList();
    }

    /** Returns the manifests that are complete. */
    List<String> manifests() {
        return blocks("yaml").filter(block -> block.startsWith("apiVersion:")).toList();
    }

    /** Returns the lines to add to a workload, from {@code template:} on. */
    String podTemplate() {
        return blocks("yaml")
                .filter(block -> block.startsWith("  template:"))
                .findFirst()
                .orElseThrow();
    }

    private Stream<String> blocks(String language) {
        return new ManualSection(text).blocks(language).stream();
    }

    @Override
    public String toString() {
        return "the README of " + version;
    }
}
