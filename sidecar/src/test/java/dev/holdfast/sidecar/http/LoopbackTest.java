package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** The API has no login, so other pods must not reach it. */
@Timeout(60)
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs the address 127.0.0.2")
class LoopbackTest extends TwoPods {

    /** A server that listens on all addresses has its port on each of them. */
    @Test
    void apiListensOnNoOtherAddress() {
        assertThatThrownBy(() -> listenOn("127.0.0.1")).isInstanceOf(BindException.class);
        assertThatCode(() -> listenOn("127.0.0.2")).doesNotThrowAnyException();
    }

    private void listenOn(String address) throws IOException {
        new ServerSocket(pods.portOfA, 1, InetAddress.ofLiteral(address)).close();
    }
}
