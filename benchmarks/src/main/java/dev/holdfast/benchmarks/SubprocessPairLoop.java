package dev.holdfast.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.kit.CommandLine;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.time.Duration;
import java.util.Arrays;

/**
 * The loop of a contestant in another language, which measures the times itself. Its process reads one request per line,
 * and responds with a list of JSON. {@code latency KEY MS} returns the nanoseconds of each pair, and
 * {@code throughput KEY CALLERS MS} the number of pairs and the elapsed nanoseconds.
 */
record SubprocessPairLoop(Process process, Writer requests, BufferedReader responses) implements PairLoop {

    /** Appends the ports of the Redis nodes to the command. */
    static PairLoop start(Testbed testbed, CommandLine command) throws IOException {
        testbed.redisPorts().forEach(port -> command.with(port.toString()));
        var process = command.redirectErrors(ProcessBuilder.Redirect.INHERIT).start();
        testbed.killAtEnd(process);
        return new SubprocessPairLoop(process, process.outputWriter(UTF_8), process.inputReader(UTF_8));
    }

    @Override
    public long[] latencies(Duration time) throws IOException {
        return sendRequest("latency node " + time.toMillis());
    }

    @Override
    public double throughput(int callers, Duration time) throws IOException {
        var answer = sendRequest("throughput node " + callers + " " + time.toMillis());
        return answer[0] * 1e9 / answer[1];
    }

    private long[] sendRequest(String request) throws IOException {
        requests.write(request + "\n");
        requests.flush();
        var answer = responses.readLine();
        if (answer == null) {
            throw new IOException("a contestant's process ended");
        }
        return Arrays.stream(answer.substring(1, answer.length() - 1).split(", ?"))
                .mapToLong(Long::parseLong)
                .toArray();
    }

    @Override
    public void close() throws IOException {
        requests.close(); // The process ends when its input ends.
    }
}
