package dev.holdfast.redlock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs the programs of the README, with its options. Only the addresses differ. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("thorough")
class ReadmeTest {

    @TempDir
    Path folder;

    @Test
    void programsOfTheReadmeRunWithoutWarnings() throws Exception {
        List<String> programs = inReadme("(?s)```java\n(.*?)```");
        assertThat(programs).hasSize(2);
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1))) {
            List<String> addresses = cluster.set().nodes().stream()
                    .map(NodeSet.Endpoint::toString)
                    .toList();
            NodeSetAdmin.create(NodeSet.of("invoices", addresses.toArray(String[]::new)));

            assertThat(run(programs.getFirst(), addresses)).matches("pays with token [1-9]\\d*");
            assertThat(run(programs.getLast(), addresses)).matches("leads with token [1-9]\\d*\nhas stopped");
        }
    }

    /** Ends the input after the first line, and returns all output. */
    private String run(String program, List<String> addresses) throws Exception {
        String source = program;
        for (int node = 0; node < addresses.size(); node++) {
            source = source.replace("redis-" + node + ":6379", addresses.get(node));
        }
        Process process = CommandLine.java(
                        inReadme("(?m)^    java (.+) -cp ").getFirst().split(" "))
                .with("-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", System.getProperty("java.class.path"))
                .with(Files.writeString(folder.resolve("Program.java"), source).toString())
                .start();
        try (BufferedReader output = process.inputReader(UTF_8)) {
            List<String> lines = new ArrayList<>();
            lines.add(String.valueOf(output.readLine()));
            process.getOutputStream().close();
            output.lines().forEach(lines::add);
            assertThat(process.waitFor()).as(lines.toString()).isZero();
            return String.join("\n", lines);
        } finally {
            process.destroyForcibly();
        }
    }

    private static List<String> inReadme(String pattern) throws Exception {
        return Pattern.compile(pattern)
                .matcher(Files.readString(Path.of("README.md")))
                .results()
                .map(found -> found.group(1))
                .toList();
    }
}
