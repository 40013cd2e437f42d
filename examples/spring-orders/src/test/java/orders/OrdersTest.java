package orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.jdbc.PostgresServer;
import dev.holdfast.spring.LeaderStatus;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.test.context.DynamicPropertyRegistrar;
import org.springframework.test.util.TestSocketUtils;
import org.springframework.transaction.support.TransactionTemplate;

/** Runs the application without a sidecar. Its locks are in memory. */
@PostgresServer.Required
@SpringBootTest(webEnvironment = WebEnvironment.RANDOM_PORT, properties = "orders.cron=-")
class OrdersTest {

    @TestConfiguration
    static class Environment {

        @Bean
        InMemoryLocks locks() {
            return new InMemoryLocks();
        }

        @Bean
        PostgresServer postgres() throws Exception {
            return PostgresServer.start(TestSocketUtils.findAvailableTcpPort());
        }

        @Bean
        DynamicPropertyRegistrar address(PostgresServer postgres) {
            return properties -> properties.add("spring.datasource.url", postgres::jdbcUrl);
        }
    }

    @LocalServerPort
    private int port;

    @Autowired
    private JdbcClient sql;

    @Test
    void parallelPaymentsForOneOrderAllCount() {
        assertThat(payAtOnce(LongStream.generate(() -> 1).limit(20))).containsOnly(200);

        assertThat(numbers("SELECT paid FROM purchase_order WHERE id = 1")).containsExactly(20L);
    }

    /** There are more requests than the pool has connections, so none may hold one while it waits for another. */
    @Test
    void parallelPaymentsForDifferentOrdersAreFenced() {
        assertThat(payAtOnce(LongStream.rangeClosed(51, 100))).containsOnly(200);

        assertThat(numbers("SELECT paid FROM purchase_order WHERE id > 50"))
                .hasSize(50)
                .containsOnly(1L);
        assertThat(numbers("SELECT token FROM fence WHERE lock LIKE 'orders%'")).hasSizeGreaterThanOrEqualTo(50);
    }

    /** The constraint fails only when JPA flushes the order, at the commit. */
    @Test
    void paymentThatFailsLeavesNothingAndFreesItsOrder() {
        sql.sql("ALTER TABLE purchase_order ADD CONSTRAINT broken CHECK (id <> 2 OR paid = 0)")
                .update();
        assertThat(payAtOnce(LongStream.of(2, 2))).containsOnly(500);
        sql.sql("ALTER TABLE purchase_order DROP CONSTRAINT broken").update();

        assertThat(payAtOnce(LongStream.of(2))).containsOnly(200);

        assertThat(numbers("SELECT paid FROM purchase_order WHERE id = 2")).containsExactly(1L);
        assertThat(numbers("SELECT amount FROM payment WHERE order_id = 2")).containsExactly(1L);
    }

    @Test
    void paymentBehindASlowOneIsRefused(@Autowired TransactionTemplate transactions) {
        CompletableFuture<List<Integer>> slow = transactions.execute(_ -> {
            sql.sql("LOCK TABLE payment").update();
            var stalled = CompletableFuture.supplyAsync(() -> payAtOnce(LongStream.of(3)));
            await().until(() ->
                    !numbers("SELECT pid FROM pg_locks WHERE NOT granted").isEmpty());
            assertThat(payAtOnce(LongStream.of(3))).containsOnly(409);
            return stalled;
        });

        assertThat(slow.join()).containsOnly(200);
        assertThat(numbers("SELECT paid FROM purchase_order WHERE id = 3")).containsExactly(1L);
    }

    @Test
    void leaderWritesTheReport(@Autowired LeaderStatus status, @Autowired Reports reports) {
        await().until(status::isLeader);

        reports.report();

        assertThat(numbers("SELECT total FROM report")).isEqualTo(numbers("SELECT count(*) FROM payment"));
        assertThat(numbers("SELECT token FROM fence WHERE lock = 'reports'")).hasSize(1);
    }

    /** Pays 1 for each of these orders, and returns the status codes. */
    private List<Integer> payAtOnce(LongStream orders) {
        try (HttpClient http = HttpClient.newHttpClient()) {
            List<CompletableFuture<HttpResponse<Void>>> responses = orders.mapToObj(
                            id -> URI.create("http://localhost:" + port + "/orders/" + id + "/payments?amount=1"))
                    .map(uri -> HttpRequest.newBuilder(uri).POST(HttpRequest.BodyPublishers.noBody()))
                    .map(request -> http.sendAsync(request.build(), HttpResponse.BodyHandlers.discarding()))
                    .toList();
            return responses.stream().map(each -> each.join().statusCode()).toList();
        }
    }

    private List<Long> numbers(String query) {
        return sql.sql(query).query(Long.class).list();
    }
}
