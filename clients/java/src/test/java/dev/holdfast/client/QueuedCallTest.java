package dev.holdfast.client;

import static dev.holdfast.client.QueueScenario.expandRanges;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.holdfast.client.Sidecar.WaitOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Runs the queue cases that all clients share. clients/conformance/README.md describes their syntax. */
class QueuedCallTest {

    private static final Pattern STEP = Pattern.compile("(?:\\[(.*)])? *([a-z].*?) *(?:-> (.*))?");

    @TestFactory
    Stream<DynamicTest> followsTheSharedCases() throws IOException {
        String table = Files.readString(Path.of("../conformance/queue-cases.txt"));
        return Stream.of(table.split("\n== "))
                .skip(1)
                .map(text -> text.lines().toList())
                .map(lines ->
                        dynamicTest(lines.getFirst(), () -> run(lines.getFirst(), lines.subList(1, lines.size()))));
    }

    private static void run(String title, List<String> steps) {
        QueueScenario scenario = new QueueScenario();
        try {
            for (String line : steps) {
                Matcher step = STEP.matcher(line);
                if (step.matches() && Objects.toString(step.group(1), "java").contains("java")) {
                    List<String> words = List.of(step.group(2).split(" +"));
                    for (String target : expandRanges(words.get(1))) {
                        scenario.perform(words.getFirst(), target, words.subList(2, words.size()));
                    }
                    assertThat(scenario.takeEvents())
                            .as("%s: %s", title, line)
                            .containsExactlyInAnyOrderElementsOf(events(Objects.toString(step.group(3), "")));
                }
            }
        } finally {
            scenario.end();
        }
    }

    private static List<String> events(String expected) {
        return Stream.of(expected.split("; "))
                .filter(event -> !event.isEmpty())
                .map(event -> event.split(" ", 2))
                .flatMap(event -> expandRanges(event[0]).stream().map(call -> call + " " + event[1]))
                .toList();
    }

    /** The fake sidecar of the shared cases replaces the class that sets the headers. */
    @Test
    void requestsNameTheirProcessAndTheirCancellation() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            HttpSidecar sidecar = new HttpSidecar(URI.create("http://127.0.0.1:" + server.getLocalPort()));
            WaitOptions waitOptions = WaitOptions.waitingUntilHolderRenews();
            String pid = "Holdfast-Pid: " + ProcessHandle.current().pid();

            sidecar.acquire("lock", "key", waitOptions);
            assertThat(nextHeaders(server))
                    .contains(pid)
                    .doesNotContain("Holdfast-Cancel: true")
                    .noneMatch(header -> header.startsWith("Holdfast-Waited-Ms"));

            sidecar.acquire("lock", "key", waitOptions.afterWaiting(Duration.ofMinutes(5)));
            assertThat(nextHeaders(server)).contains("Holdfast-Waited-Ms: 300000");

            sidecar.acquire("lock", "key", waitOptions.asCancellation());
            assertThat(nextHeaders(server)).contains("Holdfast-Cancel: true");
        }
    }

    private static List<String> nextHeaders(ServerSocket server) throws IOException {
        try (Socket socket = server.accept()) {
            return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8))
                    .lines()
                    .takeWhile(line -> !line.isEmpty())
                    .toList();
        }
    }
}
