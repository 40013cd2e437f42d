package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.redlock.internal.redis.TestCertificates;
import dev.holdfast.sidecar.config.SidecarConfig.Cluster;
import dev.holdfast.sidecar.kubernetes.PodStatusClient.PatchResult;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerConfig;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.core.net.PemKeyCertOptions;
import io.vertx.core.net.ServerSSLOptions;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PodStatusClientTest {

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '~',
            value = {
                "200 | {\"kind\":\"Pod\"} | Patched",
                "404 | {\"reason\":\"NotFound\",\"message\":\"pods \\\"a\\\" not found\"} | PodGone",
                "404 | <html>no route</html> | Failed",
                "409 | {\"message\":\"Precondition failed: UID in precondition: a, UID in object meta: b\"} | PodGone",
                "409 | {\"message\":\"the object has been modified\"} | Failed",
                "422 | {\"message\":\"metadata.uid: Invalid value: field is immutable\"} | PodGone",
                "422 | {\"message\":\"status.conditions[0].type: Invalid value\"} | Failed",
                "422 | {\"message\":\"denied request: only conditions of its own uid may change\"} | Failed",
                "401 | {\"message\":\"Unauthorized\"} | Failed",
                "403 | {\"message\":\"forbidden: no uid rule\"} | Failed",
                "429 | ~~ | Failed",
                "503 | [] | Failed",
            })
    void distinguishesADeletedPodFromTemporaryErrors(int status, String body, String expected) {
        PatchResult patchResult = PodStatusClient.parseResponse(status, Optional.empty(), Buffer.buffer(body));
        assertThat(patchResult.getClass().getSimpleName()).isEqualTo(expected);
    }

    /** The first server refuses X25519, as one in FIPS mode does. The second needs the curve of its certificate. */
    @ParameterizedTest
    @CsvSource({"TLSv1.3, secp384r1", "TLSv1.2, secp384r1 secp256r1 x25519", "TLSv1.3, x25519"})
    void firstRequestReachesAnApiServerWithAnyKeyExchange(String protocol, String groups, @TempDir Path folder)
            throws Exception {
        TestCertificates tls = TestCertificates.make();
        ServerSSLOptions ssl = new ServerSSLOptions()
                .setKeyCertOptions(new PemKeyCertOptions()
                        .setCertPath(tls.certificate().toString())
                        .setKeyPath(tls.key().toString()));
        ssl.setEnabledSecureTransportProtocols(Set.of(protocol)).setKeyExchangeGroups(List.of(groups.split(" ", -1)));
        Vertx vertx = Vertx.vertx();
        try {
            int port = vertx.createHttpServer(new HttpServerConfig(), ssl)
                    .requestHandler(request -> request.response().end("{}"))
                    .listen(0, "127.0.0.1")
                    .await()
                    .actualPort();
            Path token = Files.writeString(folder.resolve("token"), "token");
            var status = new PodStatusClient(
                    new Cluster.Pod("shop", "pod", "uid", "127.0.0.1", port, token, tls.certificate()), vertx);

            assertThat(status.patch(new JsonArray(), new JsonObject()).get()).isInstanceOf(PatchResult.Patched.class);
        } finally {
            vertx.close().await();
        }
    }

    /** A second handshake would offer all groups, and their keys block a starved event loop for seconds. */
    @Test
    void handshakeThatTimesOutIsNotRepeated(@TempDir Path folder) throws Exception {
        Vertx vertx = Vertx.vertx();
        try (ServerSocket silent = new ServerSocket(0, 5, InetAddress.ofLiteral("127.0.0.1"))) {
            Path token = Files.writeString(folder.resolve("token"), "token");
            Path authority = TestCertificates.make().certificate();
            var status = new PodStatusClient(
                    new Cluster.Pod("shop", "pod", "uid", "127.0.0.1", silent.getLocalPort(), token, authority), vertx);

            var answer = status.patch(new JsonArray(), new JsonObject());
            try (Socket first = silent.accept()) {
                first.getInputStream().readAllBytes();
            }

            assertThat(answer.get()).isInstanceOf(PatchResult.Failed.class);
            silent.setSoTimeout(1000);
            assertThatThrownBy(silent::accept).isInstanceOf(SocketTimeoutException.class);
        } finally {
            vertx.close().await();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"::1", "[::1]"})
    void reachesAnApiServerOverIpv6(String host, @TempDir Path folder) throws Exception {
        assumeTrue(
                NetworkInterface.getByInetAddress(InetAddress.ofLiteral("::1")) != null,
                "needs IPv6 on the loopback interface");
        TestCertificates tls = TestCertificates.make();
        var keys = new PemKeyCertOptions()
                .setCertPath(tls.certificate().toString())
                .setKeyPath(tls.key().toString());
        Vertx vertx = Vertx.vertx();
        try {
            int port = vertx.createHttpServer(
                            new HttpServerOptions().setSsl(true).setKeyCertOptions(keys))
                    .requestHandler(request -> request.response().end("{}"))
                    .listen(0, "::1")
                    .await()
                    .actualPort();
            Path token = Files.writeString(folder.resolve("token"), "token");
            var status = new PodStatusClient(
                    new Cluster.Pod("shop", "pod", "uid", host, port, token, tls.certificate()), vertx);

            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(status.patch(new JsonArray(), new JsonObject())
                                    .get())
                            .isInstanceOf(PatchResult.Patched.class));
        } finally {
            vertx.close().await();
        }
    }
}
