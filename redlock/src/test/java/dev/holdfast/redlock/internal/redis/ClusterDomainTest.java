package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.Jdk;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterDomainTest {

    @Test
    void findsAnyDomainInTheSearchListOfAnyNamespace() {
        Random random = new Random(1);
        for (int i = 0; i < 1000; i++) {
            String domain = name(random, 1 + random.nextInt(3));
            String file = "search old\nnameserver 10.96.0.10\nsearch %1$s.svc.%2$s svc.%2$s %2$s %3$s\noptions ndots:5"
                    .formatted(
                            name(random, 1),
                            domain + (random.nextBoolean() ? "." : ""),
                            name(random, random.nextInt(4)));

            assertThat(ClusterDomain.parse(file).qualify("redis.shop.svc"))
                    .as(file)
                    .isEqualTo("redis.shop.svc." + domain + '.');
            assertThat(ClusterDomain.parse(file).qualify("redis.example.com")).isEqualTo("redis.example.com");
        }
    }

    private static String name(Random random, int labels) {
        return random.ints(labels, 0, 4)
                .mapToObj(List.of("svc", "cluster", "local", "eu-1")::get)
                .collect(Collectors.joining("."));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "search cluster.local",
                "search svc.corp corp",
                "# search a.svc.b svc.b b",
                "search a.svc.b svc.b bc"
            })
    void otherSearchListsLeaveTheNameRelative(String file) {
        assertThat(ClusterDomain.parse(file).qualify("redis.shop.svc")).isEqualTo("redis.shop.svc");
    }

    /** With the system's real resolver, in a network of its own. NodeLocal DNSCache sends other zones past the cluster's DNS. */
    @Tag("thorough")
    @ParameterizedTest
    @CsvSource({
        "SILENT,   NXDOMAIN, 5, true,  127.0.0.2",
        "SERVFAIL, NXDOMAIN, 2, true,  127.0.0.2",
        "NXDOMAIN, SERVFAIL, 5, true,  UnknownHostException",
        "NXDOMAIN, SERVFAIL, 5, false, UnknownHostException"
    })
    void onlyTheZoneOfTheClusterDecides(
            String cluster, String others, int ndots, String knowsAddress, String result, @TempDir Path folder)
            throws IOException {
        CommandLine sandbox =
                CommandLine.of("bwrap --dev-bind / / --unshare-net --cap-add CAP_NET_BIND_SERVICE".split(" "));
        assumeTrue(Executables.has("bwrap"), "install bubblewrap to run this test");
        Path file = Files.writeString(folder.resolve("resolv.conf"), """
                nameserver 127.0.0.1
                search shop.svc.kube.test svc.kube.test kube.test corp.test
                options timeout:1 attempts:1 ndots:%d
                """.formatted(ndots));

        String output = sandbox.with(
                        "--ro-bind",
                        file.toString(),
                        Path.of("/etc/resolv.conf").toRealPath().toString())
                .with(Jdk.program("java"), "-cp", Jdk.classPath(), Pod.class.getName(), cluster, others, knowsAddress)
                .output();

        assertThat(output.lines()).containsExactly(result, result);
    }

    /** Serves DNS, and looks up a node twice, the second time in Java's cache. */
    static final class Pod {

        private Pod() {}

        public static void main(String[] responses) throws IOException {
            DatagramSocket dns = new DatagramSocket(53, InetAddress.ofLiteral("127.0.0.1"));
            Thread.ofPlatform().daemon().start(() -> serve(dns, responses[0], responses[1]));
            boolean isAddressKnown = Boolean.parseBoolean(responses[2]);
            var node = new Endpoint(
                    "redis.shop.svc", 6379, isAddressKnown ? Optional.empty() : Optional.of("redis-ip.shop.svc"));
            var resolver = isAddressKnown
                    ? new NodeResolver(
                            _ -> Optional.of(InetAddress.ofLiteral("127.0.0.2")),
                            InetAddress::getAllByName,
                            Duration.ofMinutes(1))
                    : new NodeResolver(_ -> Optional.empty());
            for (int i = 0; i < 2; i++) {
                try {
                    IO.println(resolver.resolve(node, node.host()).getFirst().getHostAddress());
                } catch (UnknownHostException e) {
                    IO.println(e.getClass().getSimpleName());
                }
            }
        }

        private static void serve(DatagramSocket dns, String cluster, String others) {
            try {
                while (true) {
                    byte[] message = new byte[512];
                    DatagramPacket packet = new DatagramPacket(message, message.length);
                    dns.receive(packet);
                    String response = new String(message, ISO_8859_1).contains("kube") ? cluster : others;
                    // The flags of a recursive response, and its code.
                    message[2] = (byte) 0x81;
                    message[3] = (byte) (response.equals("SERVFAIL") ? 0x82 : 0x83);
                    if (!response.equals("SILENT")) {
                        dns.send(packet);
                    }
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
