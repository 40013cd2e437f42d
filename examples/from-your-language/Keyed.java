import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/** Works on one order, as the only process in all pods. Usage: java Keyed.java ORDER [STEPS] */
public class Keyed {
    private static final String HOLDFAST = env("HOLDFAST_URL", "http://127.0.0.1:4040");
    private static final String LOCK = env("LOCK", "orders");
    private static final String RESOURCE = env("RESOURCE_URL", "http://127.0.0.1:8080/order");
    private static final String ME = env("HOSTNAME", "worker");

    private final HttpClient client = HttpClient.newHttpClient();

    public static void main(String[] args) throws InterruptedException {
        try {
            new Keyed().work(args[0], args.length > 1 ? Integer.parseInt(args[1]) : 3);
        } catch (IOException e) {
            System.out.println("stopped: " + e.getMessage());
            System.exit(1);
        }
    }

    private void work(String order, int steps) throws IOException, InterruptedException {
        // URLEncoder writes a space as "+", but a path needs "%20".
        var key = URLEncoder.encode(order, StandardCharsets.UTF_8).replace("+", "%20");
        var hold = HttpRequest.newBuilder(
                URI.create(HOLDFAST + "/v1/locks/" + LOCK + "/keys/" + key + "/hold?wait=60s"));
        // The sidecar holds the key while this stream is open, and releases it as soon as this process ends or crashes.
        var answer = client.send(hold.build(), BodyHandlers.ofInputStream());
        try (var stream = new BufferedReader(new InputStreamReader(answer.body(), StandardCharsets.UTF_8))) {
            var lease = acquired(stream);
            for (int step = 1; step <= steps; step++) {
                var held = ask(lease);
                write(held, ME + " " + step);
                System.out.println("step " + step + " of " + order + " with token " + held.token());
                Thread.sleep(1000);
            }
        }
    }

    /** Reads the id of the lease from the first event. */
    private static String acquired(BufferedReader stream) throws IOException {
        var said = new StringBuilder();
        for (var line = stream.readLine(); line != null; line = stream.readLine()) {
            said.append(line);
            if (line.startsWith("data: ")) {
                return field(line, "leaseId");
            }
        }
        throw new IOException("the key was not acquired: " + said);
    }

    /** The fencing token, and the deadline as a reading of System.nanoTime(). */
    private record Held(long token, long until) {}

    private Held ask(String lease) throws IOException, InterruptedException {
        long asked = System.nanoTime(); // read before the request, so that a slow answer cannot extend the deadline
        var request = HttpRequest.newBuilder(URI.create(HOLDFAST + "/v1/leases/" + lease))
                .timeout(Duration.ofSeconds(5));
        var answer = client.send(request.build(), BodyHandlers.ofString());
        if (answer.statusCode() != 200) {
            throw new IOException(answer.body());
        }
        long validForMs = Long.parseLong(field(answer.body(), "validForMs"));
        return new Held(Long.parseLong(field(answer.body(), "fencingToken")), asked + validForMs * 1_000_000);
    }

    /** Replace this with your work. It must end by the deadline, and send the fencing token to the resource. */
    private void write(Held held, String text) throws IOException, InterruptedException {
        var left = Duration.ofNanos(held.until() - System.nanoTime());
        if (!left.isPositive()) {
            throw new IOException("the answer came too late");
        }
        var request = HttpRequest.newBuilder(URI.create(RESOURCE))
                .timeout(left)
                .header("Fencing-Token", Long.toString(held.token()))
                .PUT(BodyPublishers.ofString(text));
        // The timeout of a request ends when the headers arrive. This one also covers the body of the answer.
        var answer = client.sendAsync(request.build(), BodyHandlers.discarding());
        try {
            int status = answer.get(left.toNanos(), TimeUnit.NANOSECONDS).statusCode();
            if (status >= 300) {
                throw new IOException("the resource returned " + status);
            }
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("the write did not complete: " + e, e);
        } finally {
            answer.cancel(true);
        }
    }

    /** Reads a number or a string. The JDK has no JSON parser, so use your own library instead. */
    private static String field(String json, String name) {
        var match = Pattern.compile("\"" + name + "\":\"?([^\",}]+)").matcher(json);
        if (!match.find()) {
            throw new IllegalStateException("no " + name + " in " + json);
        }
        return match.group(1);
    }

    private static String env(String name, String otherwise) {
        return System.getenv().getOrDefault(name, otherwise);
    }
}
