package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class WaitForLocksCommandTest {

    private static final int NO_RESPONSE = 0;

    @Test
    @Timeout(30)
    void itOutlastsRefusalsAndARestartOfTheSidecar() throws Exception {
        Queue<Integer> statuses = new ConcurrentLinkedQueue<>(List.of(503, NO_RESPONSE, NO_RESPONSE, 503, 200));
        HttpServer sidecar = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        sidecar.createContext("/startupz", request -> {
            int status = statuses.remove();
            if (status != NO_RESPONSE) {
                request.sendResponseHeaders(status, -1);
            }
            request.close();
        });
        sidecar.start();
        try {
            WaitForLocksCommand.await(sidecar.getAddress().getPort());
        } finally {
            sidecar.stop(0);
        }

        assertThat(statuses).isEmpty();
    }
}
