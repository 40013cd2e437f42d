package dev.holdfast.client;

import dev.holdfast.client.JsonReader.Value;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpClient.Version;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodySubscribers;
import java.net.http.HttpTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Calls the sidecar's HTTP API. Each {@link Holdfast} client has one root instance. Each worker (one call of
 * {@link Leader#run} or {@link ShardedLock#run}) has a derived instance, which adds the worker's ID and fencing tokens
 * to its requests.
 */
final class HttpSidecar implements Sidecar {

    /** How long a response may take, in addition to the wait that the request specifies. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);

    /** The largest {@code leaseDuration} that a lock can have, which is also the largest {@code lockDelay}. */
    private static final Duration MAX_LEASE_OR_LOCK_DELAY = Duration.ofMinutes(10);

    /**
     * The query of a standby's poll. The sidecar responds to a worker at once, whatever the query. But with
     * {@code until}, a lock of mode Shards rejects the poll, instead of moving shards to a caller that will never work
     * on them. The timeout keeps a sidecar that ignores worker IDs from delaying its response, and so its refusal.
     */
    private static final String CAMPAIGN_QUERY = "?until=held&timeout=1ms";

    private final URI address;

    private final SharedHttpClient client;

    /**
     * The client's original instance, from which {@link #forWorker} derives one for each worker (a call of
     * {@link Leader#run} or {@link ShardedLock#run}). In the original instance, this field refers to itself.
     */
    private final HttpSidecar rootSidecar;

    private final @Nullable WorkerState worker;

    /**
     * Batches the polls of all {@link Leader#run} calls. Set only in {@link #rootSidecar}, and guarded by its monitor.
     */
    private @Nullable PollBatcher pollBatcher;

    private volatile @Nullable Campaign campaign;

    /**
     * The state of one call of {@link Leader#run} (a worker), while it waits for the leadership or holds it.
     *
     * @param workerEventStream the worker's own subscription to the sidecar's events. The sidecar closes it when the
     *     {@link PollBatcher} opens one shared stream for all workers.
     */
    private record Campaign(WorkerState worker, PollBatcher pollBatcher, SidecarEventStream workerEventStream) {}

    HttpSidecar(URI address) {
        String scheme = address.getScheme();
        if (address.getHost() == null || !("http".equalsIgnoreCase(scheme) || "https".equalsIgnoreCase(scheme))) {
            throw new IllegalArgumentException(
                    "the sidecar's address is \"" + address + "\"; write it as http://127.0.0.1:4040");
        }
        this.address = address;
        this.client = new SharedHttpClient();
        this.rootSidecar = this;
        this.worker = null;
    }

    private HttpSidecar(HttpSidecar rootSidecar, WorkerState worker) {
        this.address = rootSidecar.address;
        this.client = rootSidecar.client;
        this.rootSidecar = rootSidecar;
        this.worker = worker;
    }

    @Override
    public Sidecar forWorker(WorkerState caller) {
        return new HttpSidecar(this, caller);
    }

    @Override
    public void close() {
        client.dropStrongReference();
    }

    /**
     * Holds the HTTP client, and lets it be garbage-collected after {@link #dropStrongReference}. Java 17 cannot close
     * an HTTP client, and stops its thread only when the client is unreachable. That thread refers to the application's
     * class loader, which often refers to this object. A strong reference from here would therefore keep the client and
     * its thread alive forever.
     */
    private static final class SharedHttpClient {

        private volatile @Nullable HttpClient strongClientReference = create();
        private WeakReference<@Nullable HttpClient> weakClientReference = new WeakReference<>(strongClientReference);

        private static HttpClient create() {
            return HttpClient.newBuilder()
                    .version(Version.HTTP_1_1)
                    .connectTimeout(REQUEST_TIMEOUT)
                    // Runs callbacks inline. None blocks, and a pool would wake more threads for each request.
                    .executor(Runnable::run)
                    .proxy(HttpClient.Builder.NO_PROXY) // Ignores http.proxyHost, because the sidecar is in this pod.
                    .build();
        }

        HttpClient get() {
            HttpClient client = strongClientReference;
            return client != null ? client : getFromWeakReferenceOrCreate();
        }

        private synchronized HttpClient getFromWeakReferenceOrCreate() {
            HttpClient client = Objects.requireNonNullElseGet(weakClientReference.get(), SharedHttpClient::create);
            weakClientReference = new WeakReference<>(client);
            return client;
        }

        void dropStrongReference() {
            strongClientReference = null;
        }
    }

    @Override
    public CompletableFuture<Response> acquire(String lock, String key, WaitOptions waitOptions) {
        return acquireKey(lock, key, "", waitOptions);
    }

    @Override
    public CompletableFuture<Response> acquirePinned(String lock, String key, WaitOptions waitOptions, PinTimes times) {
        return acquireKey(lock, key, SidecarJson.pinTimesAsJsonFields(times) + ",", waitOptions);
    }

    private CompletableFuture<Response> acquireKey(String lock, String key, String fields, WaitOptions waitOptions) {
        return acquire(
                lock,
                newPostRequest(
                        lockPath(lock) + "/keys/" + urlEncode(key) + "/acquire",
                        "{" + fields + SidecarJson.waitOptionsAsJsonFields(waitOptions) + "}"),
                waitOptions);
    }

    @Override
    public CompletableFuture<Response> acquireAll(String lock, List<String> keys, WaitOptions waitOptions) {
        String list = keys.stream().map(Quoting::quote).collect(Collectors.joining(","));
        return acquire(
                lock,
                newPostRequest(
                        lockPath(lock) + "/acquire",
                        "{\"keys\":[" + list + "]," + SidecarJson.waitOptionsAsJsonFields(waitOptions) + "}"),
                waitOptions);
    }

    private CompletableFuture<Response> acquire(String lock, HttpRequest.Builder request, WaitOptions waitOptions) {
        // The HTTP timeout must allow for a crashed holder: the sidecar then waits for that holder's lease to expire
        // and for lockDelay to pass, even if the caller's wait is shorter.
        Duration waiting = waitOptions.maxWait().plus(MAX_LEASE_OR_LOCK_DELAY.multipliedBy(2));
        ResponseParser<Response> responseParser = (status, body) -> switch (status) {
            case 200, 201 -> SidecarJson.parseHeld(body);
            case 204 -> waitOptions.isCancellation() ? new NotHeld("cancelled", false) : null;
            case 409 -> body.has("holder") ? SidecarJson.parseNotHeld(body) : new Response.DuplicateRequest();
            default -> null;
        };
        // Send the process ID, so that the sidecar can drop this process's waiting requests if the process freezes.
        request.header("Holdfast-Pid", Long.toString(ProcessHandle.current().pid()));
        if (waitOptions.isCancellation()) {
            request.header("Holdfast-Cancel", "true");
        } else if (!waitOptions.waited().isZero()) {
            request.header(
                    "Holdfast-Waited-Ms", Long.toString(waitOptions.waited().toMillis()));
        }
        return sendAsync(request.timeout(waiting.plus(REQUEST_TIMEOUT)), responseParser, late -> {
            if (late instanceof Held held) {
                release(lock, held, Duration.ZERO);
            }
        });
    }

    @Override
    public CompletableFuture<Response> pollLeadership(String lock) {
        return pollLeadership(lock, CAMPAIGN_QUERY);
    }

    private CompletableFuture<Response> pollLeadership(String lock, String query) {
        Campaign own = campaign;
        if (own == null || !own.pollBatcher.isBatching()) {
            return pollLeadershipUnbatched(lock, query);
        }
        // Complete the result manually instead of with thenCompose. A chained future would wrap failures in a
        // CompletionException, and cancelling it would not cancel the poll.
        CompletableFuture<Response> result = new CompletableFuture<>();
        CompletableFuture<Optional<Value>> batched = own.pollBatcher.poll(lock, own.worker);
        result.whenComplete((answer, failure) -> batched.cancel(true));
        batched.whenComplete((body, failure) -> {
            if (failure != null) {
                result.completeExceptionally(failure);
            } else if (body.isPresent()) {
                try {
                    result.complete(parseLeadership(lock, body.get()));
                } catch (HoldfastException refused) {
                    result.completeExceptionally(refused);
                }
            } else {
                forwardCompletion(pollLeadershipUnbatched(lock, query), result);
            }
        });
        return result;
    }

    private static <T> void forwardCompletion(CompletableFuture<T> source, CompletableFuture<T> result) {
        result.whenComplete((answer, failure) -> source.cancel(true));
        source.whenComplete((answer, failure) -> {
            if (failure == null) {
                result.complete(answer);
            } else {
                result.completeExceptionally(failure);
            }
        });
    }

    private CompletableFuture<Response> pollLeadershipUnbatched(String lock, String query) {
        Optional.ofNullable(campaign).ifPresent(own -> own.workerEventStream.start());
        return sendAsync(
                newRequest(lockPath(lock) + query).timeout(REQUEST_TIMEOUT),
                (status, body) -> status == 200 ? parseLeadership(lock, body) : null);
    }

    private Response parseLeadership(String lock, Value body) {
        if (body.text("mode").equals("Shards")) {
            throw new HoldfastException(lock + " has mode Shards and no leader; call shards(\"" + lock + "\")", null);
        }
        updateWorkerTimingsOrRefuseSidecar(lock, body);
        return body.number("fencingToken") > 0
                ? SidecarJson.parseHeld(body)
                : new NotHeld("this pod no longer leads", false);
    }

    @Override
    public CompletableFuture<Response> renew(String lock, Held held) {
        return held.leaseId().isEmpty() ? pollLeadership(lock, "") : renewKey(held, "{}");
    }

    @Override
    public CompletableFuture<Response> extendPin(String lock, Held held, PinTimes times) {
        return renewKey(held, "{" + SidecarJson.pinTimesAsJsonFields(times) + "}");
    }

    private CompletableFuture<Response> renewKey(Held held, String json) {
        return sendAsync(
                newPostRequest("/v1/leases/" + held.leaseId() + "/renew", json).timeout(REQUEST_TIMEOUT),
                (status, body) -> switch (status) {
                    case 200 -> SidecarJson.parseHeld(body);
                    case 404, 410 -> SidecarJson.parseNotHeld(body);
                    default -> null;
                });
    }

    @Override
    public CompletableFuture<Response> inspectKey(String lock, String key) {
        return sendAsync(
                newRequest(lockPath(lock) + "/keys/" + urlEncode(key)).timeout(REQUEST_TIMEOUT),
                (status, body) -> status == 200 ? new Response.KeyState(body.has("slots")) : null);
    }

    @Override
    public CompletableFuture<Response> release(String lock, Held held, Duration keepFor) {
        HttpRequest.Builder request;
        if (held.leaseId().isEmpty()) {
            request = newPostRequest(lockPath(lock) + "/resign", "{\"fencingToken\":" + held.fencingToken() + "}");
        } else {
            String query = keepFor.isZero() ? "" : "?keepFor=" + keepFor.toMillis() + "ms";
            request = newRequest("/v1/leases/" + held.leaseId() + query).DELETE();
        }
        return sendAsync(
                request.timeout(REQUEST_TIMEOUT),
                (status, body) -> status < 300 ? new NotHeld("released", false) : null);
    }

    @Override
    public Runnable subscribeToLock(String lock, Runnable onChange) {
        SidecarEventStream events = newEventStream(lockPath(lock), () -> true, data -> onChange.run());
        events.start();
        return events::close;
    }

    @Override
    public Runnable subscribeAsLeaderCandidate(String lock, Runnable onChange) {
        WorkerState own = Objects.requireNonNull(worker);
        PollBatcher joined = rootSidecar.joinPollBatcher(lock, own);
        SidecarEventStream workerEventStream =
                newEventStream(lockPath(lock), () -> !joined.isBatching(), data -> onChange.run());
        campaign = new Campaign(own, joined, workerEventStream);
        return () -> {
            workerEventStream.close();
            joined.leave(lock, own);
        };
    }

    private synchronized PollBatcher joinPollBatcher(String lock, WorkerState joining) {
        PollBatcher present = pollBatcher;
        while (present == null || !present.join(lock, joining)) {
            present = new PollBatcher(new HttpProcessEndpoints());
        }
        pollBatcher = present;
        return present;
    }

    private final class HttpProcessEndpoints implements PollBatcher.ProcessEndpoints {
        private final String path = "/v1/processes/" + UUID.randomUUID();

        @Override
        public Runnable subscribe(BooleanSupplier isWanted, Consumer<String> onEvent) {
            SidecarEventStream events = newEventStream(path, isWanted, onEvent);
            events.start();
            return events::close;
        }

        @Override
        public CompletableFuture<Value> sendBatch(String json) {
            return sendAsync(
                    newPostRequest(path + "/polls", json).timeout(REQUEST_TIMEOUT),
                    (status, body) -> status == 200 ? body : null);
        }
    }

    private SidecarEventStream newEventStream(String path, BooleanSupplier isWanted, Consumer<String> onEvent) {
        return new SidecarEventStream(client.get(), newRequest(path + "/events").build(), isWanted, onEvent);
    }

    /**
     * Polls which shards this pod owns. The query parameter {@code finished} would let the sidecar immediately release
     * the shards that are moving to another pod. This client never sends it, because the shards' threads keep working
     * during a poll.
     */
    @Override
    public CompletableFuture<Response> pollShards(String lock, boolean wantsMore) {
        return sendAsync(
                newRequest(lockPath(lock) + (wantsMore ? "" : "?more=false")).timeout(REQUEST_TIMEOUT),
                (status, body) -> {
                    String mode = body.text("mode");
                    if (status == 200 && mode.equals("Shards")) {
                        updateWorkerTimingsOrRefuseSidecar(lock, body);
                        return SidecarJson.parseShardAssignment(body);
                    }
                    // Detect a lock that is not of mode Shards. For such a lock, the sidecar responds with 200 and the
                    // other mode's name, or with 400 if the request has the query parameter "more". That parameter is
                    // sent only when wantsMore is false.
                    if ((status == 200 && !mode.isEmpty()) || (status == 400 && !wantsMore)) {
                        throw new HoldfastException(
                                lock
                                        + " has no shards; name a DistributedLock with mode: Shards, or call leader or withKey",
                                null);
                    }
                    return null;
                });
    }

    @Override
    public CompletableFuture<Response> resignShard(String lock, Held shard) {
        String json = "{\"shard\":" + shard.slot() + ",\"fencingToken\":" + shard.fencingToken() + "}";
        return sendAsync(
                newPostRequest(lockPath(lock) + "/resign", json).timeout(REQUEST_TIMEOUT),
                (status, body) -> status < 300 ? new NotHeld("released", false) : null);
    }

    @Override
    public CompletableFuture<Response> leaveShardedLock(String lock) {
        return sendAsync(
                newPostRequest(lockPath(lock) + "/resign", "{}").timeout(REQUEST_TIMEOUT),
                (status, body) -> status < 300 ? SidecarJson.parseShardAssignment(body) : null);
    }

    @Override
    public CompletableFuture<Map<String, String>> lockStates() {
        return sendAsync(newRequest("/v1/locks").timeout(REQUEST_TIMEOUT), (status, body) -> {
            if (status != 200) {
                return null;
            }
            Map<String, String> states = new TreeMap<>();
            body.items().forEach(lock -> states.put(lock.text("lock"), lock.text("state")));
            return states;
        });
    }

    @Override
    public CompletableFuture<Boolean> ping() {
        return sendAsync(newRequest("/v1.0/healthz/outbound").timeout(REQUEST_TIMEOUT), (status, body) -> true);
    }

    private HttpRequest.Builder newRequest(String path) {
        HttpRequest.Builder request = HttpRequest.newBuilder(address.resolve(path));
        if (worker != null) {
            request.header("Holdfast-Worker", worker.id());
            String tokens = worker.fencingTokensOfOpenLeases().stream()
                    .map(String::valueOf)
                    .collect(Collectors.joining(","));
            if (!tokens.isEmpty()) {
                request.header("Holdfast-Tokens", tokens);
            }
        }
        return request;
    }

    /**
     * Stores the timings from the response to a worker's poll, and refuses a sidecar that ignores worker IDs. Only such
     * a sidecar omits {@code pollAfterMs}. It reports its pod's terms to every process, so all of them would work at
     * once.
     */
    private void updateWorkerTimingsOrRefuseSidecar(String lock, Value response) {
        if (worker == null) {
            return;
        }
        if (!response.has("pollAfterMs")) {
            throw new HoldfastException(
                    lock + ": the sidecar is too old to tell processes apart; upgrade Holdfast, and restart the pod",
                    null);
        }
        worker.setPollInterval(Duration.ofMillis(response.number("pollAfterMs")));
        worker.setLeaseDurationAndHandOverTimeout(
                Duration.ofMillis(response.number("leaseDurationMs")),
                Duration.ofMillis(response.number("handOverTimeoutMs")));
    }

    private HttpRequest.Builder newPostRequest(String path, String json) {
        return newRequest(path).header("Content-Type", "application/json").POST(BodyPublishers.ofString(json));
    }

    /** Parses a response, or returns null for an unexpected status. It may throw a {@link HoldfastException}. */
    private interface ResponseParser<T> {
        @Nullable
        T parse(int status, Value body);
    }

    private <T> CompletableFuture<T> sendAsync(HttpRequest.Builder request, ResponseParser<T> responseParser) {
        return sendAsync(request, responseParser, late -> {});
    }

    /**
     * Sends a request asynchronously. Cancelling the result closes the connection.
     *
     * @param onLateResponse receives a response that arrives after the result was cancelled or has failed
     */
    private <T> CompletableFuture<T> sendAsync(
            HttpRequest.Builder request, ResponseParser<T> responseParser, Consumer<T> onLateResponse) {
        CompletableFuture<T> result = new CompletableFuture<>();
        // Parses the response on the HTTP client's own thread. Callbacks on the future of sendAsync would run in the
        // common pool, which the application may keep busy for longer than a lease.
        BodyHandler<String> handler =
                head -> BodySubscribers.mapping(BodySubscribers.ofString(StandardCharsets.UTF_8), body -> {
                    try {
                        Value json = JsonReader.read(body);
                        T parsed = responseParser.parse(head.statusCode(), json);
                        if (parsed == null) {
                            result.completeExceptionally(toException(head.statusCode(), json));
                        } else if (!result.complete(parsed)) {
                            onLateResponse.accept(parsed);
                        }
                    } catch (HoldfastException refused) {
                        result.completeExceptionally(refused);
                    }
                    return body;
                });
        CompletableFuture<?> sent = client.get().sendAsync(request.build(), handler);
        sent.whenComplete((answer, failure) -> {
            if (failure != null) {
                Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
                String advice = cause instanceof HttpTimeoutException
                        ? "it may lack CPU, see kubectl holdfast why"
                        : "does this pod have the label holdfast.dev/inject?";
                result.completeExceptionally(
                        new IOException("no sidecar answers at " + address + "; " + advice, cause));
            }
        });
        result.whenComplete((answer, failure) -> {
            if (result.isCancelled()) {
                sent.cancel(true);
            }
        });
        return result;
    }

    private Exception toException(int status, Value body) {
        String detail = body.text("detail");
        String why = detail.isEmpty() ? address + " returned " + status + ", so it is not a Holdfast sidecar" : detail;
        String code = body.text("code");
        if (code.equals("LockHasShards")) {
            return new HoldfastException(detail + ", or in Java with holdfast.shards(lock).run", null);
        }
        if (code.equals("NoSuchPath") || detail.startsWith("unknown field")) {
            return new HoldfastException(
                    "the sidecar is too old for this call; upgrade Holdfast, and restart the pod", null);
        }
        boolean isRetryable = status == 429 || status == 503;
        return isRetryable ? new IOException(why) : new HoldfastException(why, null);
    }

    private static String lockPath(String lock) {
        return "/v1/locks/" + urlEncode(lock);
    }

    private static String urlEncode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }
}
