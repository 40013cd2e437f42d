package dev.holdfast.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.spring.LeaderOnlyTest.Reports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** The sidecar is a stub, because a real one has these states only for a moment, and allows no such short timeout. */
@Timeout(90)
@SuppressWarnings("NullAway.Init") // Each test begins with start.
class ReportedSettingsTest {

    private static final String LEADING = """
            "state": "Leading", "held": true, "fencingToken": 7, "validForMs": 9000, "handOverTimeoutMs": 1000""";

    private HttpServer sidecar;
    private volatile String state;

    @BeforeEach
    void start() throws IOException {
        sidecar = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        sidecar.createContext("/", exchange -> {
            String lock = "{\"lock\": \"reports\", \"mode\": \"Leader\", \"pollAfterMs\": 500, " + state + "}";
            boolean isList = exchange.getRequestURI().getPath().equals("/v1/locks");
            byte[] body = (isList ? "[" + lock + "]" : lock).getBytes(UTF_8);
            try (exchange) {
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            }
        });
        sidecar.start();
    }

    @AfterEach
    void stop() {
        sidecar.stop(0);
    }

    private ApplicationContextRunner application(String reported) {
        state = reported;
        return Applications.withoutLocks()
                .withPropertyValues(
                        "holdfast.url=http://127.0.0.1:" + sidecar.getAddress().getPort());
    }

    @ParameterizedTest
    @CsvSource({"Starting, UP", "Stopping, UP", "Following, UP", "NoQuorum, DOWN"})
    void healthIsUpWhileALockStartsOrStops(String name, String health) {
        application("\"held\": false, \"state\": \"" + name + '"')
                .withPropertyValues("holdfast.leader=reports")
                .run(context -> assertThat(
                                context.getBean(HealthIndicator.class).health().getStatus())
                        .hasToString(health));
    }

    @Test
    void lockOfTheWrongModeStopsTheStart() {
        application("\"held\": false, \"state\": \"Serving\"")
                .withBean(Reports.class)
                .run(context -> assertThat(context).getFailure().hasMessageContaining("name a lock of mode Leader"));
    }

    @Test
    void sidecarThatDoesNotRespondYetDoesNotStopTheStart() {
        ApplicationContextRunner application = application(LEADING).withPropertyValues("holdfast.lock=reports");
        application.run(context -> assertThat(context).getFailure().hasMessageContaining("name a lock of mode Mutex"));

        sidecar.removeContext("/");

        application.run(context -> assertThat(context).hasNotFailed());
    }

    @Test
    void runIsInterruptedAfterTheHandOverTimeout() {
        application(LEADING).withBean(Reports.class).run(context -> {
            await().until(context.getBean(LeaderStatus.class)::isLeader);

            assertThatThrownBy(() -> context.getBean(Reports.class).write(() -> {
                        state = LEADING + ", \"handingOver\": true";
                        Thread.sleep(Duration.ofSeconds(20));
                    }))
                    .isInstanceOf(InterruptedException.class);
        });
    }

    @EnableScheduling
    static class Tasks {
        private final CountDownLatch others;

        Tasks(CountDownLatch others) {
            this.others = others;
        }

        @Scheduled(fixedRateString = "PT10M")
        @LeaderOnly("reports")
        void report() {}

        @Scheduled(initialDelay = 100)
        void other() {
            others.countDown();
        }
    }

    @Test
    void standbyKeepsTheSchedulerForOneLeaseAtMost() {
        CountDownLatch others = new CountDownLatch(1);

        application("\"held\": false, \"state\": \"Following\", \"leaseDurationMs\": 1000")
                .withBean(Tasks.class, () -> new Tasks(others))
                .run(_ -> await().atMost(Duration.ofSeconds(8)).until(() -> others.getCount() == 0));
    }
}
