import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.channels.SocketChannel;
import java.time.Duration;

/** Stands for the user's work in Java. */
final class Work {
    private Work() {}

    /** Does one step, and throws if it fails. An interrupt closes the channel, which ends the step at once. */
    static void step(String name, long token) {
        step(name, token, Duration.ZERO);
    }

    /** Also throws if the step outlasts the timeout, unless that is zero. */
    static void step(String name, long token, Duration timeout) {
        URI url = URI.create(System.getenv("WORK_URL"));
        String path = url.getPath() + "/" + URLEncoder.encode(name, UTF_8).replace("+", "%20");
        try (var channel = SocketChannel.open(new InetSocketAddress(url.getHost(), url.getPort()))) {
            channel.write(UTF_8.encode("GET " + path + "?token=" + token + " HTTP/1.0\r\n\r\n"));
            channel.socket().setSoTimeout((int) timeout.toMillis());
            String status = new BufferedReader(new InputStreamReader(channel.socket().getInputStream(), UTF_8)).readLine();
            if (status == null || !status.contains(" 200 ")) {
                throw new IllegalStateException(status);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
