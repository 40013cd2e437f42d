package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A fixture for HTTP API tests: two pods with Leader and Mutex locks on real Redis nodes. Initially pod-a is the
 * leader, and pod-b is the standby.
 */
public final class ApiFixture {

    public static final Duration LEASE = Duration.ofSeconds(2);

    /** A lease that outlasts every test, so that no result can be due to its expiry. */
    private static final Duration LONG_LEASE = Duration.ofMinutes(5);

    /** The maxHold of the lock {@code bounded}. */
    static final Duration MAX_HOLD = Duration.ofSeconds(3);

    /** How many calls may wait or stream in a pod. So few that tests can reach the limit. */
    public static final int MAX_WAITING_CALLS = 4;

    /** How many keys a pod may hold. Fewer than {@link #MAX_WAITING_CALLS}, so that tests can reach this limit as well. */
    public static final int MAX_KEYS = 3;

    final HttpClient client = HttpClient.newHttpClient();
    public final Vertx vertx = Vertx.vertx();
    public final RedisCluster cluster;
    public final int portOfA = FreePorts.pair();
    public final int portOfB = FreePorts.pair();
    public final InternalElection a;
    public final InternalElection b;
    final ApiServer api;
    final KeyLeaseRegistry keyLeaseRegistry;

    private final SystemEnvironment system = new SystemEnvironment();
    /** The elections for the lock {@code teams}, which both pods may hold. */
    public final List<InternalElection> teams = new ArrayList<>();

    private final ApiServer apiOfB;
    private final KeyLeaseRegistry leasesOfB;

    public ApiFixture() throws Exception {
        this(MAX_WAITING_CALLS, MAX_KEYS, LEASE);
    }

    /** Starts both pods with {@link #LONG_LEASE} for the lock {@code orders}. */
    static ApiFixture withLongLease() throws Exception {
        return new ApiFixture(MAX_WAITING_CALLS, MAX_KEYS, LONG_LEASE);
    }

    /**
     * Starts both pods with other limits.
     *
     * @param waiting how many calls may wait in a pod
     * @param keys how many keys a pod may hold
     * @param leaseOfKeys the lease duration of the lock {@code orders}
     */
    public ApiFixture(int waiting, int keys, Duration leaseOfKeys) throws Exception {
        cluster = new RedisCluster(3, leaseOfKeys);
        keyLeaseRegistry = new KeyLeaseRegistry(system, Clock.systemUTC(), (_, _) -> {}, keys);
        leasesOfB = new KeyLeaseRegistry(system, Clock.systemUTC(), (_, _) -> {}, keys);
        InternalRedlock ofA = cluster.client("pod-a");
        InternalRedlock ofB = cluster.client("pod-b");
        a = new InternalElection(ofA, Lock.named("payments", LEASE));
        api = serve(a, ofA, keyLeaseRegistry, waiting, portOfA);
        a.start();
        awaitHeld(portOfA);
        b = new InternalElection(ofB, Lock.named("payments", LEASE));
        apiOfB = serve(b, ofB, leasesOfB, waiting, portOfB);
        b.start();
    }

    private ApiServer serve(
            InternalElection election, InternalRedlock redlock, KeyLeaseRegistry held, int waiting, int port)
            throws Exception {
        Duration longest = cluster.set().maxLease();
        Lock orders = Lock.named("orders", longest);
        Lock bounded = new Lock("bounded", LEASE, Duration.ZERO, Optional.of(MAX_HOLD), true);
        Lock shared = Lock.named("shared", LEASE).withHolders(2);
        InternalElection team =
                new InternalElection(redlock, Lock.named("teams", LEASE).withHolders(2));
        teams.add(team);
        ApiServer server = new ApiServer(
                vertx,
                redlock.holder(),
                List.of(election, team),
                List.of(
                        new Mutex(redlock, orders, held, longest),
                        new Mutex(redlock, bounded, held, longest),
                        new Mutex(redlock, shared, held, longest)),
                List.of(),
                held,
                waiting);
        server.listen(port).toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
        team.start();
        return server;
    }

    public void awaitHeld(int port) throws Exception {
        while (get(port, "/v1/locks/payments/held").statusCode() != 200) {
            Thread.sleep(10);
        }
    }

    /** Makes pod-a the holder, and pod-b a follower that knows it. */
    public void makePodALeader() throws Exception {
        if (!held(portOfA)) {
            resign(portOfB, "20s");
            awaitHeld(portOfA);
        }
        JsonObject holder = null;
        while (holder == null || !"pod-a".equals(holder.getString("pod"))) {
            holder = new JsonObject(get(portOfB, "/v1/locks/payments").body()).getJsonObject("holder");
        }
    }

    private boolean held(int port) throws Exception {
        return get(port, "/v1/locks/payments/held").statusCode() == 200;
    }

    public HttpResponse<String> resign(int port, String standDown) throws Exception {
        return post(
                port,
                "/v1/locks/payments/resign",
                new JsonObject().put("standDown", standDown).encode());
    }

    static URI uri(int port, String path) {
        return URI.create("http://127.0.0.1:" + port + path);
    }

    public HttpResponse<String> get(int port, String path) throws Exception {
        return client.send(HttpRequest.newBuilder(uri(port, path)).build(), BodyHandlers.ofString());
    }

    public CompletableFuture<HttpResponse<String>> getAsync(int port, String path) {
        return client.sendAsync(HttpRequest.newBuilder(uri(port, path)).build(), BodyHandlers.ofString());
    }

    public HttpResponse<String> post(int port, String path, String body) throws Exception {
        return client.send(postRequest(port, path, body), BodyHandlers.ofString());
    }

    /** Sends a body with this content type. */
    HttpResponse<String> post(int port, String path, String type, String body) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(uri(port, path))
                .header("Content-Type", type)
                .POST(BodyPublishers.ofString(body))
                .build();
        return client.send(request, BodyHandlers.ofString());
    }

    CompletableFuture<HttpResponse<String>> postAsync(int port, String path, String body) {
        return client.sendAsync(postRequest(port, path, body), BodyHandlers.ofString());
    }

    private static HttpRequest postRequest(int port, String path, String body) {
        return HttpRequest.newBuilder(uri(port, path))
                .POST(BodyPublishers.ofString(body))
                .build();
    }

    HttpResponse<String> delete(int port, String path) throws Exception {
        return client.send(HttpRequest.newBuilder(uri(port, path)).DELETE().build(), BodyHandlers.ofString());
    }

    /** Acquires a key, which must be free. */
    JsonObject acquireKey(int port, String key, String body) throws Exception {
        return acquireKey(port, "orders", key, body);
    }

    JsonObject acquireKey(int port, String lock, String key, String body) throws Exception {
        HttpResponse<String> taken = post(port, "/v1/locks/" + lock + "/keys/" + key + "/acquire", body);
        assertThat(taken.statusCode()).as(taken.body()).isEqualTo(201);
        return new JsonObject(taken.body());
    }

    /** Pins a key of the lock {@code orders} in a process that then dies. */
    void leavePinBehind(String key) throws Exception {
        try (InternalRedlock dying = cluster.client("pod-d")) {
            var acquired = (Acquisition.Acquired) dying.acquire(Lock.key("orders/" + key, LEASE), LEASE);
            assertThat(((InternalLease) acquired.lease())
                            .pin(Duration.ofHours(1))
                            .get())
                    .isInstanceOf(Lease.Renewal.Renewed.class);
        }
    }

    int waitersInB() {
        return apiOfB.waitingCallCount();
    }

    /** One of the keys that pod-a holds. */
    Optional<KeyLease> held() {
        return keyLeaseRegistry.heldLeases().stream().findAny();
    }

    public EventReader events(int port, String path) throws Exception {
        return new EventReader(client, uri(port, path));
    }

    public static void assertProblem(HttpResponse<String> response, int status, String detail) {
        assertThat(response.statusCode()).isEqualTo(status);
        assertThat(response.headers().firstValue("content-type")).hasValue("application/problem+json");
        JsonObject problem = new JsonObject(response.body());
        assertThat(problem.getInteger("status")).isEqualTo(status);
        assertThat(problem.getString("detail")).contains(detail);
    }

    public void close() throws Exception {
        a.close();
        b.close();
        teams.forEach(InternalElection::close);
        keyLeaseRegistry.close();
        leasesOfB.close();
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
        cluster.close();
        client.close();
    }
}
