package dev.holdfast.e2e;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Simulates a user of the Java libraries: a folder whose local Maven repository contains no Holdfast artifacts, and
 * links to everything else that the build has downloaded.
 */
final class LibraryUser {

    private static final List<String> LIBRARIES =
            List.of("client", "jdbc", "redlock", "shedlock", "spring-boot-starter");

    private final Path folder;

    LibraryUser(Path folder) throws IOException {
        this.folder = folder;
        Path own = Files.createDirectory(folder.resolve("repository"));
        try (Stream<Path> groups = Files.list(Project.mavenRepository())) {
            for (Path group : groups.filter(it -> !it.endsWith("dev")).toList()) {
                Files.createSymbolicLink(own.resolve(group.getFileName()), group);
            }
        }
    }

    /** Runs commands in the folder, and throws if one fails. */
    void run(String commands) {
        String prelude = "cd \"$0\"; export MAVEN_OPTS=\"-XX:TieredStopAtLevel=1 -Dmaven.repo.local=$0/repository\"; ";
        CommandLine.of("sh", "-ec", prelude + commands, folder.toString()).output();
    }

    /** Checks that a project gets each library with all that it depends on. The repositories are XML for its pom. */
    void assertResolves(String version, String repositories) throws IOException {
        String dependencies = LIBRARIES.stream()
                .map(name ->
                        "<dependency><groupId>dev.holdfast</groupId><artifactId>holdfast-%s</artifactId><version>%s</version></dependency>"
                                .formatted(name, version))
                .collect(joining());
        Files.writeString(folder.resolve("pom.xml"), """
                <project>
                  <modelVersion>4.0.0</modelVersion>
                  <groupId>example</groupId><artifactId>shop</artifactId><version>1</version>
                  <repositories>%s</repositories>
                  <dependencies>%s</dependencies>
                </project>
                """.formatted(repositories, dependencies));

        run("mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath -Dmdep.outputFile=jars");

        assertThat(folder.resolve("jars"))
                .content()
                .contains(LIBRARIES.stream()
                        .map(name -> "holdfast-" + name + "-" + version + ".jar")
                        .toList())
                .contains("/jedis-");
    }
}
