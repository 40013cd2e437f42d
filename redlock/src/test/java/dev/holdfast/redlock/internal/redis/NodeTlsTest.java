package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.redlock.redis.NodeSet;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Test;

/** What the TLS client offers, and which CA files it refuses. {@link SecureNodesTest} uses it with real servers. */
class NodeTlsTest {

    @Test
    void everyCurveIsOfferedAndP256IsTheLast() throws Exception {
        SSLContext context = SSLContext.getDefault();
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                Socket socket = new Socket(server.getInetAddress(), server.getLocalPort())) {
            SSLSocket secured = (SSLSocket)
                    new NodeTls(context).wrap(socket, new NodeSet.Endpoint("localhost", server.getLocalPort()));
            assertThat(secured.getSSLParameters().getNamedGroups())
                    .containsExactlyInAnyOrder(context.getDefaultSSLParameters().getNamedGroups())
                    .startsWith("x25519", "secp384r1")
                    .endsWith("secp256r1");
        }
    }

    @Test
    void fileWithoutCertificatesIsRefused() {
        assertThatThrownBy(() -> NodeTls.trusting(new byte[0]))
                .hasMessageStartingWith("ca.crt contains no certificate");
        assertThatThrownBy(() -> NodeTls.trusting("text".getBytes(US_ASCII)))
                .hasMessageStartingWith("ca.crt is not PEM");
    }
}
