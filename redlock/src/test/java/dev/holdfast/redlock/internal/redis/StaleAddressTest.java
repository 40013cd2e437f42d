package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The proxy of a mesh accepts each connection. Here it passes data on only after the fallback host was looked up. */
@Timeout(30)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StaleAddressTest {

    private final TestCertificates tls = TestCertificates.make();
    private final Endpoint secure = new Endpoint("127.0.0.1", FreePorts.pair());
    private final RedisProcess server = RedisProcess.startAny(
            "--tls-port", Integer.toString(secure.port()),
            "--tls-cert-file", tls.certificate().toString(),
            "--tls-key-file", tls.key().toString(),
            "--tls-ca-cert-file", tls.certificate().toString(),
            "--tls-auth-clients", "no");
    private final List<String> lookups = new CopyOnWriteArrayList<>();

    StaleAddressTest() throws Exception {}

    @AfterAll
    void stop() {
        server.close();
    }

    @ParameterizedTest
    @CsvSource({"closes, false", "closes, true", "hangs, false", "hangs, true", "speaks HTTP, false"})
    void aBrokenLoginLeadsToTheFallback(String fault, boolean usesTls) throws Exception {
        try (FaultProxy mesh = new FaultProxy(usesTls ? secure : server.endpoint())) {
            switch (fault) {
                case "closes" -> mesh.rewriteResponses(_ -> new byte[0]);
                case "hangs" -> mesh.dropAllData();
                default ->
                    mesh.rewriteResponses(_ -> "HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            }

            assertThat(info(mesh, usesTls ? trusting(tls) : Security.none())).contains("redis_version");
            assertThat(lookups).containsExactly("127.0.0.1", "fallback");
        }
    }

    @Test
    void aRefusedPasswordOrCertificateDoesNot() throws Exception {
        try (FaultProxy mesh = new FaultProxy(server.endpoint())) {
            Security wrong = new Security(() -> Optional.of(new Credentials("nobody", "wrong")), Optional.empty());
            assertThatThrownBy(() -> info(mesh, wrong)).hasMessageContaining("WRONGPASS");
            assertThat(lookups).containsExactly("127.0.0.1");

            mesh.routeTo(secure);
            assertThatThrownBy(() -> info(mesh, trusting(TestCertificates.make())))
                    .hasStackTraceContaining("PKIX");
            assertThat(lookups).containsExactly("127.0.0.1");
        }
    }

    private static Security trusting(TestCertificates authority) throws Exception {
        byte[] pem = Files.readAllBytes(authority.certificate());
        return new Security(Optional::empty, Optional.<Supplier<byte[]>>of(() -> pem));
    }

    private String info(FaultProxy mesh, Security security) {
        lookups.clear();
        NodeResolver.Dns dns = name -> {
            lookups.add(name);
            if (name.equals("fallback")) {
                mesh.rewriteResponses(UnaryOperator.identity());
                mesh.heal();
            }
            return new InetAddress[] {InetAddress.getLoopbackAddress()};
        };
        Endpoint node = mesh.endpoint().withFallback(_ -> Optional.of("fallback"));
        NodeResolver resolver = new NodeResolver(_ -> Optional.empty(), dns, Duration.ofMinutes(1));
        try (NodeConnection connection = NodeConnection.open(node, security, Optional.of(resolver))) {
            return connection.info();
        }
    }
}
