package dev.holdfast.redlock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.io.BufferedReader;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs the programs of the README, as they stand and with slow, failing and frozen work. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("thorough")
class ReadmeTest {

    private static final String PROGRAMS = "(?s)```java\n(.*?)```";
    private static final Duration LEASE = Duration.ofSeconds(3);

    private final List<Process> started = new ArrayList<>();

    @TempDir
    Path folder;

    @Test
    void programsOfTheReadmeRunWithoutWarnings() throws Exception {
        List<String> programs = inReadme(PROGRAMS);
        assertThat(programs).hasSize(2);
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1))) {
            List<String> addresses = cluster.set().nodes().stream()
                    .map(NodeSet.Endpoint::toString)
                    .toList();
            NodeSetAdmin.create(NodeSet.of("invoices", addresses.toArray(String[]::new)));

            assertThat(run(programs.getFirst(), addresses)).matches("books with token [1-9]\\d*");
            assertThat(run(programs.getLast(), addresses)).matches("leads with token [1-9]\\d*\nhas stopped");
        }
    }

    /** The work is replaced by a step that lasts until the test sends a line, and that fails for the line "fail". */
    @Test
    void paymentSucceedsOnlyIfItsWorkHasEndedUnderTheLock() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1))) {
            compile(
                    cluster,
                    "Book",
                    inReadme(PROGRAMS)
                            .getFirst()
                            .replace("// your work", "if (IO.readln().equals(\"fail\")) throw new Exception();")
                            .replace("Duration.ofMinutes(3)", "Duration.parse(arguments[0])"));

            Process slow = start("Book", "PT1M");
            long first = token(slow);
            Process impatient = start("Book", "PT" + LEASE.plusSeconds(1).toSeconds() + "S");
            assertThat(finish(impatient, "")).as("a caller that waits in vain").isOne();
            assertThat(impatient.inputReader(UTF_8).readLine()).contains("not booked");
            Process frozen = start("Book", "PT1M");
            assertThat(finish(slow, "fail")).as("work that fails").isOne();
            long second = token(frozen);
            Process successor = start("Book", "PT1M");
            Signals.send("STOP", frozen);
            long third = token(successor);
            Signals.send("CONT", frozen);

            assertThat(finish(frozen, "done"))
                    .as("work that has lost its lease")
                    .isOne();
            assertThat(finish(successor, "done")).isZero();
            assertThat(List.of(first, second, third)).isSorted().doesNotHaveDuplicates();
        }
    }

    /** The leader's work needs a second line to stop. */
    @Test
    void nextLeaderBeginsAfterASlowStopAndAfterACrash() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1))) {
            compile(
                    cluster,
                    "Lead",
                    inReadme(PROGRAMS)
                            .getLast()
                            .replace(
                                    "System.out.println(\"has stopped\");",
                                    "IO.println(new java.util.Scanner(System.in).next());"));

            Process stopping = start("Lead");
            long first = token(stopping);
            Process crashing = start("Lead");
            send(stopping, "");
            Thread.sleep(LEASE.plusSeconds(1));
            assertThat(crashing.getInputStream().available())
                    .as("output of the standby")
                    .isZero();
            assertThat(finish(stopping, "stopped")).isZero();
            long second = token(crashing);
            Process last = start("Lead");
            crashing.destroyForcibly();

            assertThat(List.of(first, second, token(last))).isSorted().doesNotHaveDuplicates();
        }
    }

    @AfterEach
    void stopPrograms() {
        started.forEach(Process::destroyForcibly);
    }

    /** Compiles a program for these servers, with a short lease. */
    private void compile(RedisCluster cluster, String name, String program) throws Exception {
        String[] addresses =
                cluster.set().nodes().stream().map(NodeSet.Endpoint::toString).toArray(String[]::new);
        NodeSetAdmin.create(NodeSet.of("invoices", addresses));
        String source = program.replace("ofSeconds(10)", "ofSeconds(" + LEASE.toSeconds() + ")");
        for (int node = 0; node < addresses.length; node++) {
            source = source.replace("redis-" + node + ":6379", addresses[node]);
        }
        Path file = Files.writeString(folder.resolve(name + ".java"), source);
        assertThat(ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, "-proc:none", "-cp", Jdk.classPath(), file.toString()))
                .isZero();
    }

    private Process start(String... arguments) throws Exception {
        started.add(
                CommandLine.java("--enable-native-access=ALL-UNNAMED", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData")
                        .with("-cp", folder + File.pathSeparator + Jdk.classPath())
                        .with(arguments)
                        .start());
        return started.getLast();
    }

    /** Waits until the program's work begins. */
    private static long token(Process program) throws Exception {
        String line = program.inputReader(UTF_8).readLine();
        assertThat(line).matches("\\w+ with token \\d+");
        return Long.parseLong(line.replaceAll("\\D", ""));
    }

    private static void send(Process program, String line) throws Exception {
        program.getOutputStream().write((line + "\n").getBytes(UTF_8));
        program.getOutputStream().flush();
    }

    /** Sends a last line, and returns the exit status. */
    private static int finish(Process program, String line) throws Exception {
        send(program, line);
        return program.waitFor();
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
