package dev.holdfast.benchmarks;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

/**
 * Acquires a key with a stream, reports that, and holds the key until it is killed. Started by {@link ApplicationCrashBenchmark}.
 */
final class StreamHolderMain {
    private StreamHolderMain() {}

    /** Argument: the stream's address. */
    public static void main(String[] arguments) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(arguments[0])).build();
        try (var client = HttpClient.newHttpClient()) {
            client.send(request, HttpResponse.BodyHandlers.ofLines()).body().forEach(line -> {
                if (line.equals("event: acquired")) {
                    System.out.println(HolderMain.HELD);
                }
            });
        }
    }
}
