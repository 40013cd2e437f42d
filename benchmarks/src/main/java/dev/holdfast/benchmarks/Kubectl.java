package dev.holdfast.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Runs kubectl in one namespace of one cluster. */
record Kubectl(String kubeconfig, String namespace) {

    /** Returns what it printed, or throws an {@link IOException} with that text if it fails. */
    String run(String... arguments) throws IOException, InterruptedException {
        return send("", arguments);
    }

    void create(String manifest) throws IOException, InterruptedException {
        send(manifest, "create", "--validate=false", "-f", "-");
    }

    private String send(String input, String... arguments) throws IOException, InterruptedException {
        var command = new ArrayList<>(List.of("kubectl", "--kubeconfig=" + kubeconfig, "--namespace=" + namespace));
        command.addAll(List.of(arguments));
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try (var in = process.getOutputStream()) {
            in.write(input.getBytes(UTF_8));
        }
        var output = new String(process.getInputStream().readAllBytes(), UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", command) + ": " + output);
        }
        return output;
    }
}
