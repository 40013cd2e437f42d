package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import io.vertx.core.json.JsonObject;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Compares the served description with the routes and with real answers. */
@Timeout(90)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class OpenApiTest {

    private static final String LOCK = "/v1/locks/{lock}";
    private static final String KEY = LOCK + "/keys/{key}";
    private static final String LEASE = "/v1/leases/{leaseId}";
    private static final String PROCESS = "/v1/processes/{process}";
    private static final String DAPR = "/v1.0-alpha1/";
    private static final String NO_LEASE = "AAAAAAAAAAAAAAAAAAAAAA";

    private ApiFixture pods;
    private OpenApi api;
    private int portWithoutLocks;
    private final Set<String> answered = new TreeSet<>();

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture();
        api = new OpenApi(pods.get(pods.portOfA, "/openapi.yaml").body());
        portWithoutLocks = FreePorts.pair();
        new ApiServer(
                        pods.vertx,
                        "pod-c",
                        List.of(),
                        List.of(),
                        List.of(),
                        pods.keyLeaseRegistry,
                        WorkerSettings.DEFAULT)
                .listen(portWithoutLocks)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS);
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }

    @Test
    void documentedCallsMatchTheRoutes() {
        Set<String> routes = pods.api.routeSignatures().stream()
                .map(call -> call.replaceAll(":([A-Za-z]+)", "{$1}"))
                .collect(Collectors.toCollection(TreeSet::new));
        assertThat(routes).isNotEmpty().isEqualTo(api.calls());
        assertThat(api.version()).startsWith("3.1");
    }

    /** Without a format, generated clients use 32 bits, which fencing tokens exceed. */
    @Test
    void everyIntegerHas64Bits() {
        assertThat(api.integerFormats())
                .containsKeys(
                        "/components/schemas/AcquiredKey/properties/fencingToken",
                        "/components/schemas/AcquiredKeys/properties/fencingTokens/additionalProperties",
                        "/components/schemas/LockState/properties/fencingToken")
                .allSatisfy((where, format) -> assertThat(format).as(where).isEqualTo("int64"));
    }

    @Test
    void realAnswersMatchTheDescription() throws Exception {
        pods.makePodALeader();
        get(200, "/v1/locks", "/v1/locks", pods.portOfA);
        get(200, LOCK, "/v1/locks/payments", pods.portOfA);
        get(200, LOCK, "/v1/locks/payments", pods.portOfB);
        get(200, LOCK, "/v1/locks/payments?until=held&timeout=1ms", pods.portOfB);
        get(200, LOCK, "/v1/locks/teams?until=held", pods.portOfA);
        get(200, LOCK + "/status", "/v1/locks/payments/status", pods.portOfA);
        get(200, LOCK + "/standby", "/v1/locks/payments/standby", pods.portOfA);
        get(200, LOCK + "/held", "/v1/locks/payments/held", pods.portOfA);
        get(423, LOCK + "/held", "/v1/locks/payments/held", pods.portOfB);
        get(200, LOCK + "/here", "/v1/locks/payments/here", pods.portOfA);
        get(200, LOCK + "/here", "/v1/locks/payments/here", pods.portOfB);
        get(200, "/", "/", pods.portOfB);
        get(200, "/openapi.yaml", "/openapi.yaml", pods.portOfA);
        for (String path : List.of(
                "/v1/locks",
                LOCK,
                LOCK + "/status",
                LOCK + "/standby",
                LOCK + "/held",
                LOCK + "/here",
                LOCK + "/events",
                "/",
                "/sse")) {
            get(400, path, path.replace("{lock}", "payments") + "?x=1", pods.portOfA);
        }
        for (String path : List.of(
                LOCK,
                LOCK + "/status",
                LOCK + "/standby",
                LOCK + "/held",
                LOCK + "/here",
                LOCK + "/events",
                "/",
                "/sse")) {
            get(404, path, path.replace("{lock}", "payments"), portWithoutLocks);
        }
        resign(400, pods.portOfA, "payments", "{\"x\":1}");
        resign(404, pods.portOfA, "unknown", "");
        resign(409, pods.portOfB, "payments", "");
        resign(413, pods.portOfA, "payments", "x".repeat(5000));
        keys();
        severalKeys();
        revocations();
        leases();
        releaseByPost();
        dapr();
        sendForms();
        askAsAForeignHost();
        workers();
        processes();
        stream();
        resign(202, pods.portOfA, "payments", "{\"standDown\":\"20s\"}");
        long token = new JsonObject(pods.get(pods.portOfA, "/v1/locks/payments").body()).getLong("fencingToken");
        resign(200, pods.portOfA, "payments", "{\"fencingToken\":" + token + ",\"standDown\":\"1h\"}");
        askWhereNoPodHolds();
        loseTheQuorum();
        stopGivingKeys();
        assertThat(answered).isEqualTo(api.documentedResponses());
    }

    private void get(int status, String documented, String path, int port) throws Exception {
        check("GET " + documented, status, pods.get(port, path));
    }

    private void post(int status, String documented, String path, String body) throws Exception {
        check("POST " + documented, status, pods.post(pods.portOfA, path, body));
    }

    private void delete(int status, String leaseId) throws Exception {
        check("DELETE " + LEASE, status, pods.delete(pods.portOfA, "/v1/leases/" + leaseId));
    }

    private void acquire(int status, String body) throws Exception {
        post(status, KEY + "/acquire", "/v1/locks/orders/keys/a%2Fb/acquire", body);
    }

    private void hold(int status, String query) throws Exception {
        get(status, KEY + "/hold", "/v1/locks/orders/keys/a%2Fb/hold" + query, pods.portOfA);
    }

    private void keys() throws Exception {
        get(200, KEY, "/v1/locks/orders/keys/x", pods.portOfA);
        get(400, KEY, "/v1/locks/orders/keys/x?x=1", pods.portOfA);
        get(404, KEY, "/v1/locks/payments/keys/x", pods.portOfA);
        get(200, LOCK, "/v1/locks/orders", pods.portOfA);
        severalHoldAKey();
        holdAKeyWithMaxHold();
        acquire(400, "{\"wait\":\"6m\"}");
        hold(400, "?wait=soon");
        acquire(413, "x".repeat(5000));
        post(404, KEY + "/acquire", "/v1/locks/payments/keys/x/acquire", "");
        get(404, KEY + "/hold", "/v1/locks/unknown/keys/x/hold", pods.portOfA);
        acquire(201, "{\"requestId\":\"a\"}");
        acquire(200, "{\"requestId\":\"a\"}");
        get(200, "/v1/leases", "/v1/leases", pods.portOfA);
        get(400, "/v1/leases", "/v1/leases?x=1", pods.portOfA);
        acquire(409, "{\"requestId\":\"a\",\"leaseDuration\":\"1s\"}");
        acquire(409, "{\"wait\":\"10ms\"}");
        hold(409, "");
        pods.delete(pods.portOfA, "/v1/leases/" + pods.held().orElseThrow().id());
        try (EventReader holding = pods.events(pods.portOfA, "/v1/locks/orders/keys/x/hold")) {
            check(
                    "GET " + KEY + "/hold",
                    holding.response().statusCode(),
                    holding.response().headers().firstValue("content-type").orElseThrow(),
                    "");
            // An event has the same data as the answer to GET /v1/leases/….
            api.check(
                    "GET " + LEASE,
                    200,
                    "application/json",
                    holding.next().data().encode());
        }
        await().until(() -> pods.held().isEmpty());
        for (int i = 0; i < ApiFixture.MAX_KEYS; i++) {
            pods.acquireKey(pods.portOfA, "full-" + i, "{\"autoRenew\":true}");
        }
        acquire(429, "");
        post(429, DAPR + "lock/{lock}", DAPR + "lock/orders", daprBody("x", "me"));
        while (pods.held().isPresent()) {
            pods.delete(pods.portOfA, "/v1/leases/" + pods.held().orElseThrow().id());
        }
    }

    private void severalHoldAKey() throws Exception {
        String shared = "/v1/locks/shared/keys/x";
        post(201, KEY + "/acquire", shared + "/acquire", "");
        get(200, KEY, shared, pods.portOfA);
        post(201, KEY + "/acquire", shared + "/acquire", "");
        post(409, KEY + "/acquire", shared + "/acquire", "");
        String lease = "/v1/leases/" + pods.held().orElseThrow().id();
        get(200, LEASE, lease, pods.portOfA);
        post(200, LEASE + "/renew", lease + "/renew", "");
        while (pods.held().isPresent()) {
            pods.delete(pods.portOfA, "/v1/leases/" + pods.held().orElseThrow().id());
        }
    }

    private void holdAKeyWithMaxHold() throws Exception {
        post(201, KEY + "/acquire", "/v1/locks/bounded/keys/x/acquire", "");
        String id = pods.held().orElseThrow().id();
        post(200, LEASE + "/renew", "/v1/leases/" + id + "/renew", "");
        delete(204, id);
    }

    private void acquireAll(int status, String body) throws Exception {
        post(status, LOCK + "/acquire", "/v1/locks/orders/acquire", body);
    }

    private void severalKeys() throws Exception {
        acquireAll(400, "{}");
        acquireAll(413, "x".repeat(33_000));
        post(404, LOCK + "/acquire", "/v1/locks/payments/acquire", "");
        acquireAll(429, "{\"keys\":[\"a\",\"b\",\"c\",\"d\"]}");
        acquireAll(201, "{\"keys\":[\"a\",\"b\"],\"requestId\":\"a\"}");
        acquireAll(200, "{\"keys\":[\"b\",\"a\"],\"requestId\":\"a\"}");
        acquireAll(409, "{\"keys\":[\"b\"]}");
        String id = pods.keyLeaseRegistry.grants().getFirst().id();
        get(200, LEASE, "/v1/leases/" + id, pods.portOfA);
        post(200, LEASE + "/renew", "/v1/leases/" + id + "/renew", "");
        delete(204, id);
    }

    private void revocations() throws Exception {
        long token = pods.acquireKey(pods.portOfA, "x", "{}").getLong("fencingToken");
        String path = "/v1/locks/orders/revoke";
        post(400, LOCK + "/revoke", path, "{\"key\":\"x\"}");
        post(404, LOCK + "/revoke", path, "{\"key\":\"x\",\"fencingToken\":1}");
        post(413, LOCK + "/revoke", path, "x".repeat(33_000));
        post(200, LOCK + "/revoke", path, "{\"key\":\"x\",\"fencingToken\":" + token + "}");
        await().until(() -> pods.held().isEmpty());
        JsonObject pinned = pods.acquireKey(pods.portOfA, "x", "{\"pinFor\":\"1h\"}");
        get(200, KEY, "/v1/locks/orders/keys/x", pods.portOfA);
        post(409, LOCK + "/revoke", path, "{\"key\":\"x\",\"fencingToken\":" + pinned.getLong("fencingToken") + "}");
        delete(204, pinned.getString("leaseId"));
    }

    private void leases() throws Exception {
        String id = pods.acquireKey(pods.portOfA, "x", "{}").getString("leaseId");
        get(200, LEASE, "/v1/leases/" + id, pods.portOfA);
        post(200, LEASE + "/renew", "/v1/leases/" + id + "/renew", "");
        get(400, LEASE, "/v1/leases/" + id + "?x=1", pods.portOfA);
        check("DELETE " + LEASE, 400, pods.delete(pods.portOfA, "/v1/leases/" + id + "?x=1"));
        post(400, LEASE + "/renew", "/v1/leases/" + id + "/renew", "{\"x\":1}");
        post(413, LEASE + "/renew", "/v1/leases/" + id + "/renew", "x".repeat(5000));
        delete(204, id);
        delete(410, id);
        get(410, LEASE, "/v1/leases/" + NO_LEASE, pods.portOfA);
        post(410, LEASE + "/renew", "/v1/leases/" + id + "/renew", "");
        delete(404, "none");
        get(404, LEASE, "/v1/leases/none", pods.portOfA);
        post(404, LEASE + "/renew", "/v1/leases/none/renew", "");
    }

    private void release(int status, String leaseId, String body) throws Exception {
        post(status, LEASE + "/release", "/v1/leases/" + leaseId + "/release", body);
    }

    private void releaseByPost() throws Exception {
        String id = pods.acquireKey(pods.portOfA, "x", "{}").getString("leaseId");
        release(400, id, "{\"x\":1}");
        release(413, id, "x".repeat(5000));
        release(204, id, "");
        release(410, id, "");
        release(404, "none", "");
    }

    private void dapr() throws Exception {
        get(200, "/v1.0/metadata", "/v1.0/metadata", pods.portOfA);
        get(204, "/v1.0/healthz/outbound", "/v1.0/healthz/outbound", pods.portOfA);
        for (String verb : List.of("lock", "unlock")) {
            String documented = DAPR + verb + "/{lock}";
            post(200, documented, DAPR + verb + "/orders", daprBody("x", "me"));
            post(400, documented, DAPR + verb + "/payments", daprBody("x", "me"));
            post(413, documented, DAPR + verb + "/orders", "x".repeat(5000));
        }
    }

    private void sendForms() throws Exception {
        String id = pods.acquireKey(pods.portOfA, "formed", "{}").getString("leaseId");
        for (String path : List.of(
                LOCK + "/resign",
                LOCK + "/acquire",
                LOCK + "/revoke",
                KEY + "/acquire",
                LEASE + "/renew",
                LEASE + "/release",
                DAPR + "lock/{lock}",
                DAPR + "unlock/{lock}")) {
            String lock = path.endsWith("resign") ? "payments" : "orders";
            String url = path.replace("{lock}", lock).replace("{key}", "x").replace("{leaseId}", id);
            check("POST " + path, 415, pods.post(pods.portOfA, url, "multipart/form-data; boundary=x", "--x--"));
        }
        delete(204, id);
    }

    private static String daprBody(String resource, String owner) {
        return new JsonObject()
                .put("resourceId", resource)
                .put("lockOwner", owner)
                .put("expiryInSeconds", 2)
                .encode();
    }

    private void resign(int status, int port, String lock, String body) throws Exception {
        check("POST " + LOCK + "/resign", status, pods.post(port, "/v1/locks/" + lock + "/resign", body));
    }

    private void check(String call, int status, HttpResponse<String> response) {
        assertThat(response.statusCode()).as(call).isEqualTo(status);
        check(call, status, response.headers().firstValue("content-type").orElse(""), response.body());
    }

    private void check(String call, int status, String contentType, String body) {
        api.check(call, status, contentType, body);
        answered.add(call + " " + status);
    }

    private void processes() throws Exception {
        String polls = "/v1/processes/p/polls";
        post(200, PROCESS + "/polls", polls, """
                {"polls":[{"lock":"teams","worker":"a"},{"lock":"teams","worker":"b"},{"lock":"unknown","worker":"a"}]}""");
        post(400, PROCESS + "/polls", polls, "{}");
        post(413, PROCESS + "/polls", polls, "x".repeat(33_000));
        check("POST " + PROCESS + "/polls", 415, pods.post(pods.portOfA, polls, "text/plain", "x"));
        get(400, PROCESS + "/events", "/v1/processes/a.b/events", pods.portOfA);
        try (EventReader reader = pods.events(portWithoutLocks, "/v1/processes/p/events")) {
            check(
                    "GET " + PROCESS + "/events",
                    reader.response().statusCode(),
                    reader.response().headers().firstValue("content-type").orElseThrow(),
                    "");
        }
    }

    /** Opens the maximum number of streams, and one more. */
    private void stream() throws Exception {
        List<EventReader> readers = new ArrayList<>();
        for (int i = 0; i < ApiFixture.MAX_WAITING_CALLS; i++) {
            boolean dropIn = i % 2 == 0;
            EventReader reader = pods.events(pods.portOfA, dropIn ? "/sse" : "/v1/locks/payments/events");
            readers.add(reader);
            check(
                    dropIn ? "GET /sse" : "GET " + LOCK + "/events",
                    reader.response().statusCode(),
                    reader.response().headers().firstValue("content-type").orElseThrow(),
                    "");
            // An event has the same data as the answer to the plain call.
            String data = reader.next().data().encode();
            api.check(dropIn ? "GET /" : "GET " + LOCK, 200, "application/json", data);
        }
        get(429, LOCK, "/v1/locks/payments?until=held", pods.portOfA);
        get(429, LOCK + "/events", "/v1/locks/payments/events", pods.portOfA);
        get(429, "/sse", "/sse", pods.portOfA);
        get(429, PROCESS + "/events", "/v1/processes/p/events", pods.portOfA);
        // A holder does not wait for the nodes.
        get(200, LOCK + "/here", "/v1/locks/payments/here", pods.portOfA);
        hold(429, "");
        for (EventReader reader : readers) {
            reader.close();
        }
    }

    /** Connects the maximum number of workers to a server that admits so many streams, and polls as one more. */
    private void workers() throws Exception {
        int port = FreePorts.pair();
        InternalElection unstarted =
                new InternalElection(pods.cluster.client("pod-c"), Lock.named("payments", ApiFixture.LEASE));
        new ApiServer(
                        pods.vertx,
                        "pod-c",
                        List.of(unstarted),
                        List.of(),
                        List.of(),
                        pods.keyLeaseRegistry,
                        WorkerSettings.DEFAULT)
                .listen(port)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS);
        String path = "/v1/locks/payments";
        List<DedicatedConnection> connections = new ArrayList<>();
        for (int i = 0; i < WorkerCoordinator.MAX_WORKERS; i++) {
            connections.add(new DedicatedConnection(ApiFixture.uri(port, path + "/events"), "w" + i));
        }
        for (DedicatedConnection connection : connections) {
            while (!connection.hasEvent()) {
                Thread.sleep(10);
            }
        }
        check("GET " + LOCK, 200, new HttpWorker(pods, port, path, "w0").get(""));
        HttpWorker another = new HttpWorker(pods, port, path, "another");
        check("GET " + LOCK + "/held", 429, another.get("/held"));
        check("POST " + LOCK + "/resign", 429, another.resign(""));
        for (DedicatedConnection connection : connections) {
            connection.close();
        }
    }

    /** Uses a socket, because Java's HTTP client cannot send another Host header. */
    private void askAsAForeignHost() throws Exception {
        for (String call : api.calls()) {
            String line = call.replace("{lock}", "payments")
                    .replace("{process}", "p")
                    .replace("{key}", "x")
                    .replace("{leaseId}", NO_LEASE);
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), pods.portOfA)) {
                socket.getOutputStream()
                        .write((line + " HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n")
                                .getBytes(StandardCharsets.US_ASCII));
                String answer = new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
                assertThat(answer).startsWith("HTTP/1.1 403").contains("application/problem+json");
                JsonObject problem = new JsonObject(answer.substring(answer.indexOf("\r\n\r\n")));
                check(call, 403, "application/problem+json", problem.encode());
            }
        }
        assertThat(pods.get(pods.portOfA, "/v1/locks/payments/held").statusCode())
                .as("requests of a foreign page changed nothing")
                .isEqualTo(200);
    }

    private void askWhereNoPodHolds() throws Exception {
        String here = "/v1/locks/payments/here";
        pods.awaitHeld(pods.portOfB);
        long token = new JsonObject(pods.get(pods.portOfB, "/v1/locks/payments").body()).getLong("fencingToken");
        resign(200, pods.portOfB, "payments", "{\"fencingToken\":" + token + ",\"standDown\":\"1h\"}");
        get(423, LOCK + "/here", here, pods.portOfB);
        List<EventReader> readers = new ArrayList<>();
        for (int i = 0; i < ApiFixture.MAX_WAITING_CALLS; i++) {
            readers.add(pods.events(pods.portOfB, "/sse"));
        }
        get(429, LOCK + "/here", here, pods.portOfB);
        for (EventReader reader : readers) {
            reader.close();
        }
    }

    private void loseTheQuorum() throws Exception {
        String id =
                pods.acquireKey(pods.portOfA, "x", "{\"leaseDuration\":\"2s\"}").getString("leaseId");
        String other =
                pods.acquireKey(pods.portOfA, "y", "{\"leaseDuration\":\"2s\"}").getString("leaseId");
        String pin = "{\"pinFor\":\"1h\"}";
        String pinned = pods.acquireKey(pods.portOfA, "z", pin).getString("leaseId");
        pods.cluster.server(0).kill();
        pods.cluster.server(1).kill();
        post(503, LEASE + "/renew", "/v1/leases/" + pinned + "/renew", pin);
        delete(204, pinned);
        HttpResponse<String> renewal = pods.post(pods.portOfA, "/v1/leases/" + id + "/renew", "");
        check("POST " + LEASE + "/renew", 200, renewal);
        assertThat(new JsonObject(renewal.body()).getBoolean("renewed")).isFalse();
        check("DELETE " + LEASE, 503, pods.delete(pods.portOfA, "/v1/leases/" + id + "?keepFor=1s"));
        release(503, other, "{\"keepFor\":\"1s\"}");
        while (pods.get(pods.portOfA, "/v1/locks/payments/held").statusCode() != 503) {
            Thread.sleep(10);
        }
        get(503, LOCK + "/held", "/v1/locks/payments/held", pods.portOfA);
        get(503, LOCK + "/here", "/v1/locks/payments/here", pods.portOfA);
        get(200, LOCK, "/v1/locks/orders", pods.portOfA);
        acquire(503, "");
        hold(503, "?wait=0s");
        get(503, KEY, "/v1/locks/orders/keys/x", pods.portOfA);
        post(500, DAPR + "lock/{lock}", DAPR + "lock/orders", daprBody("free", "me"));
    }

    private void stopGivingKeys() throws Exception {
        pods.keyLeaseRegistry.close();
        acquireAll(503, "{\"keys\":[\"a\"]}");
        acquire(503, "");
        post(503, DAPR + "lock/{lock}", DAPR + "lock/orders", daprBody("free", "me"));
    }
}
