package dev.holdfast.e2e;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Paths in the source tree, and the version. The build passes both as system properties. */
final class Project {

    static final Path ROOT =
            Path.of(System.getProperty("holdfast.root", "..")).toAbsolutePath().normalize();
    static final Path CHART = ROOT.resolve("helm/holdfast");
    static final Path CRDS = ROOT.resolve("crds");
    static final Path RESOURCES = ROOT.resolve("e2e/src/test/resources/dev/holdfast/e2e");
    static final Path COMPATIBILITY = ROOT.resolve("compatibility");
    static final String VERSION = System.getProperty("holdfast.version", "");

    private Project() {}

    /** The local repository of the Maven that runs the tests. Surefire sets the property. */
    static Path mavenRepository() {
        return Path.of(System.getProperty("localRepository"));
    }

    static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the files below a folder whose names match a regular expression, in order. */
    static List<Path> files(Path folder, String name) {
        try (Stream<Path> all = Files.walk(folder)) {
            return all.filter(file -> Files.isRegularFile(file)
                            && file.getFileName().toString().matches(name))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the Java files of these modules in one of their source folders, such as {@code main}. */
    static List<Path> sources(List<String> modules, String folder) {
        return modules.stream()
                .map(module -> ROOT.resolve(module).resolve("src").resolve(folder))
                .filter(Files::isDirectory)
                .flatMap(sources -> files(sources, "[A-Z].*\\.java").stream())
                .toList();
    }

    /** Returns the commit of the last release. */
    static String lastRelease() {
        return read(COMPATIBILITY.resolve("latest")).strip();
    }

    /** Returns the image that the build created for a module. */
    static Path imageTar(String module) {
        Path tar = ROOT.resolve(module).resolve("target/jib-image.tar");
        if (!Files.exists(tar)) {
            throw new IllegalStateException(tar + " is missing; build the images with: mvn -Pimages verify");
        }
        return tar;
    }
}
