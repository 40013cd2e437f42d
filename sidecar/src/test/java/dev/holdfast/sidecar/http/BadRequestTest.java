package dev.holdfast.sidecar.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.http.server.Connections;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServer;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Clock;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A mistake in a request gets status 400 and an explanation. A bug of the sidecar gets status 500 and is logged. */
@Timeout(60)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BadRequestTest {

    private static final String ABOVE_NODE_SET = " is above the node set's maxLeaseDuration PT2S;"
            + " shorten leaseDuration, and renew the lease for as long as you need the lock";

    private final Vertx vertx = Vertx.vertx();
    private final SystemEnvironment system = new SystemEnvironment();
    private final KeyLeaseRegistry keyLeaseRegistry = new KeyLeaseRegistry(system, Clock.systemUTC(), (_, _) -> {});
    private RedisCluster cluster;
    private int port;

    @BeforeAll
    void start() throws Exception {
        cluster = new RedisCluster(1, ofSeconds(2));
        InternalRedlock redlock = cluster.client("pod-a");
        // These locks allow longer leases than their node set does, so that the engine has a reason to refuse.
        List<Mutex> mutexes = List.of(
                        Lock.named("orders", ofSeconds(2)),
                        Lock.named("shared", ofSeconds(2)).withHolders(2),
                        new Lock("bounded", ofSeconds(2), ofSeconds(0), Optional.of(ofSeconds(3)), true))
                .stream()
                .map(lock -> new Mutex(redlock, lock, keyLeaseRegistry, ofSeconds(10)))
                .toList();
        port = portOf(new ApiServer(
                        vertx,
                        "pod-a",
                        List.of(new InternalElection(redlock, Lock.named("payments", ofSeconds(2)))),
                        mutexes,
                        List.of(new Shards(redlock, Lock.named("jobs", ofSeconds(2)), 4, "", system)),
                        keyLeaseRegistry,
                        WorkerSettings.DEFAULT)
                .listen(0));
    }

    @AfterAll
    void stop() throws Exception {
        keyLeaseRegistry.close();
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
        cluster.close();
    }

    /** One row for each place that refuses a request. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            GET /v1/locks?x=1                        |                       | unknown query parameter "x"; known: none
            GET /v1/leases?lock=a&lock=b             |                       | query parameter lock is given twice; give it once
            GET /v1/locks?x=%zz                      |                       | invalid hex byte 'zz' at index 13 of '/v1/locks?x=%zz'
            GET /v1/locks/jobs?x=%                   |                       | unterminated escape sequence at index 17 of: /v1/locks/jobs?x=%
            GET /v1/locks/a%                         |                       | the lock has a percent sign without two hexadecimal digits after it; write a percent sign as %25
            GET /v1/locks/orders/keys/%E4            |                       | the key is not UTF-8; percent-encode its UTF-8 bytes, for example ä as %C3%A4 and not as %E4
            GET /v1/locks/payments?timeout=1s        |                       | timeout is for ?until=held only
            GET /v1/locks/payments?until=lost        |                       | until is "lost"; allowed: held
            GET /v1/locks/jobs?more=2                |                       | more is "2"; allowed: true, false
            POST /v1/locks/payments/resign           | ä                     | the body is not UTF-8; encode the JSON as UTF-8
            POST /v1/locks/payments/resign           | {"fencingToken":0.5}  | fencingToken is 0.5; give a whole number
            POST /v1/locks/payments/resign           | {"standDown":"25h"}   | standDown is 25h; allowed: 1ms to 86400s
            POST /v1/locks/jobs/resign               | {"shard":1}           | fencingToken is missing; send {"shard":7,"fencingToken":1795464394776221} to release one shard, or {} to hand over all
            POST /v1/locks/jobs/resign               | {"shard":4,"fencingToken":1} | shard is 4; allowed: 0 to 3
            POST /v1/locks/orders/keys/a/acquire     | []                    | the body is not a JSON object, but []; send for example {"leaseDuration":"30s","wait":"5s"}
            POST /v1/locks/orders/keys/a/acquire     | {"requestId":7}       | requestId is 7; give a text in quotes
            POST /v1/locks/orders/keys/a/acquire     | {"requestId":"a b"}   | requestId is "a b"; use 1 to 64 letters, digits, '-' and '_'
            POST /v1/locks/orders/keys/a/acquire     | {"waitFor":"a\\nb"}    | waitFor is "a\\nb"; allowed: vanished, overdue
            POST /v1/locks/orders/keys/a/acquire     | {"waitFor":"me"}      | waitFor is "me"; allowed: vanished, overdue
            POST /v1/locks/orders/keys/a/acquire     | {"waitFor":"overdue","wait":"1s"} | use either wait or waitFor, not both
            POST /v1/locks/orders/acquire            | {"keys":"a"}          | keys must be a list of texts, such as ["a","b"]
            POST /v1/locks/orders/acquire            | {"keys":[]}           | the request names 0 keys; allowed: 1 to 16
            POST /v1/locks/orders/acquire            | {"keys":[""]}         | the key is empty; name what you lock, such as the id of an order
            POST /v1/locks/orders/acquire            | {"keys":["\\ud800"]}  | the key is not UTF-8, because it contains half of a surrogate pair; send whole characters, or encode binary data as hexadecimal digits
            POST /v1/locks/shared/acquire            | {"keys":["a","b"]}    | lock "shared" has 2 holders for each key; several keys at once need a lock with holders: 1
            POST /v1/processes/a.b/polls             |                       | the id of the process is invalid; send a random id of 1 to 64 letters, digits, hyphens and underscores
            POST /v1/processes/a/polls               | {}                    | polls must be a list of objects with the fields lock, worker, fencingToken, ended
            POST /v1/processes/a/polls               | {"polls":[{}]}        | a poll has no lock; send for example {"polls":[{"lock":"payments","worker":"a1"}]}
            POST /v1.0-alpha1/lock/orders            | {}                    | resourceId is missing from the fields []; send for example {"resourceId":"order-7","lockOwner":"me","expiryInSeconds":60}
            POST /v1.0-alpha1/lock/orders            | {"resourceId":7}      | resourceId is 7; give a text in quotes
            POST /v1.0-alpha1/lock/orders            | {"resourceId":""}     | resourceId is empty; give a text
            POST /v1.0-alpha1/lock/orders            | {"resourceId":"a","lockOwner":"b","expiryInSeconds":0} | expiryInSeconds is 0; give a whole number from 1 to 2147483647
            POST /v1.0-alpha1/lock/bounded           | {"resourceId":"a","lockOwner":"b","expiryInSeconds":4} | expiryInSeconds is 4, above the lock's maxHold; give at most 3, or raise maxHold
            """)
    void mistakeIsExplained(String request, @Nullable String body, String detail) throws IOException {
        assertRefused(request, Objects.requireNonNullElse(body, ""), detail);
    }

    @Test
    void mistakeInAHeaderOrADurationIsExplained() throws IOException {
        Response tokens = send(port, "GET /v1/locks/payments", "Holdfast-Worker: a\r\nHoldfast-Tokens: x\r\n", "");
        Response duration = send(port, "GET /v1/locks/orders/keys/a/hold?wait=soon", "", "");

        assertThat(List.of(tokens, duration)).extracting(Response::status).containsOnly(400);
        assertThat(tokens.detail())
                .isEqualTo("Holdfast-Tokens is invalid; send up to 128 fencing tokens, separated by commas");
        assertThat(duration.detail()).startsWith("wait: \"soon\" is not a duration, because ");
    }

    @Test
    void acquisitionThatTheEngineRefusesIsTheCallersMistake() throws IOException {
        String detail = "leaseDuration PT5S of lock orders/a" + ABOVE_NODE_SET;

        assertRefused("POST /v1/locks/orders/keys/a/acquire", "{\"leaseDuration\":\"5s\"}", detail);
        assertRefused("POST /v1/locks/orders/acquire", "{\"keys\":[\"a\"],\"leaseDuration\":\"5s\"}", detail);
    }

    @Test
    void mistakeAboutAHeldLeaseIsExplained() throws IOException {
        String acquire = "{\"keys\":[\"held\",\"other\"],\"autoRenew\":true,\"wait\":\"20s\"}";
        Response acquired = await().atMost(ofSeconds(30))
                .until(() -> send(port, "POST /v1/locks/orders/acquire", "", acquire), it -> it.status() == 201);
        String lease = "/v1/leases/" + acquired.json().getString("leaseId");

        assertRefused(
                "POST " + lease + "/renew",
                "{\"leaseDuration\":\"5s\"}",
                "leaseDuration PT5S of lock orders/held" + ABOVE_NODE_SET);
        assertRefused(
                "POST " + lease + "/renew",
                "{\"leaseDuration\":\"11s\"}",
                "leaseDuration 11s is above the maxLeaseDuration 10s of the lock or its node set;"
                        + " shorten leaseDuration, and renew the lease for as long as you need the key."
                        + " Otherwise raise the lock's spec.maxLeaseDuration, which defaults to its leaseDuration");
        assertRefused(
                "DELETE " + lease + "?keepFor=1m",
                "",
                "keepFor is only for a single key; release this lease without it");
    }

    @Test
    void startupProbeWithAnInvalidQueryIsRefused() throws Exception {
        InternalElection neverHeld = new InternalElection(cluster.client("pod-b"), Lock.named("reports", ofSeconds(2)));
        int healthPort = portOf(new HealthServer(vertx, List.of(neverHeld), () -> "").listen("127.0.0.1", 0));

        Response response = send(healthPort, "GET /startupz?wait=%", "", "");

        assertThat(response.status()).isEqualTo(400);
        assertThat(response.detail()).isEqualTo("unterminated escape sequence at index 15 of: /startupz?wait=%");
    }

    @ParameterizedTest
    @ValueSource(strings = {"GET /now", "POST /after-body", "GET /after-result"})
    void bugIsLoggedAndDoesNotBlameTheCaller(String request) throws Exception {
        Bug bug = new Bug();
        Runnable raise = () -> {
            throw bug;
        };
        Connections connections = new Connections(vertx, new Connections.Limits(10, 10, 1 << 20));
        int buggy = portOf(new Routes(vertx, connections, _ -> Optional.empty())
                .get("/now", _ -> raise.run())
                .post("/after-body", _ -> raise.run())
                .get("/after-result", call -> call.whenReady(CompletableFuture.completedFuture(1), _ -> raise.run()))
                .listen("127.0.0.1", 0));

        Response response = send(buggy, request, "", "");

        assertThat(response.status()).isEqualTo(500);
        assertThat(response.detail()).isEqualTo("see the sidecar's log");
        await().until(() -> bug.isLogged);
    }

    /** The log writes to a file descriptor, which a test cannot read. So the exception notes that the log has printed it. */
    private static final class Bug extends IllegalArgumentException {
        private static final long serialVersionUID = 1;

        volatile boolean isLogged;

        Bug() {
            super("a bug that this test throws on purpose");
        }

        @Override
        public void printStackTrace(PrintWriter log) {
            isLogged = true;
            log.println(getMessage());
        }
    }

    private Response assertRefused(String request, String body, String detail) throws IOException {
        Response response = send(port, request, "", body);
        assertThat(response.detail()).isEqualTo(detail);
        assertThat(response.status()).isEqualTo(400);
        return response;
    }

    private static int portOf(Future<HttpServer> listening) throws Exception {
        return listening
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS)
                .actualPort();
    }

    /** Writes one byte for each character. An HTTP client would refuse to send some of these requests. */
    private static Response send(int port, String request, String headers, String body) throws IOException {
        try (Socket socket = new Socket(InetAddress.ofLiteral("127.0.0.1"), port)) {
            String text = request + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + headers
                    + "Content-Length: " + body.length() + "\r\n\r\n" + body;
            socket.getOutputStream().write(text.getBytes(ISO_8859_1));
            String response = new String(socket.getInputStream().readAllBytes(), UTF_8);
            return new Response(
                    Integer.parseInt(response.split(" ", 3)[1]), new JsonObject(response.split("\r\n\r\n", 2)[1]));
        }
    }

    private record Response(int status, JsonObject json) {
        String detail() {
            return json.getString("detail");
        }
    }
}
