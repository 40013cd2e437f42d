package dev.holdfast.client;

import dev.holdfast.client.JsonReader.Value;
import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Ended;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Answer.NotHeld;
import dev.holdfast.client.Sidecar.Answer.Part;
import dev.holdfast.client.Sidecar.Answer.Share;
import dev.holdfast.client.Sidecar.Wait;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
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
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Calls the sidecar's HTTP API. A client has one root instance, and each worker has a view of it that adds its headers.
 */
final class HttpSidecar implements Sidecar {

    private static final Logger LOG = System.getLogger(Holdfast.class.getName());

    /** How long a response may take, in addition to the wait that the request specifies. */
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** The largest {@code leaseDuration} that a lock can have, which is also the largest {@code lockDelay}. */
    private static final Duration LONGEST_DELAY = Duration.ofMinutes(10);

    private final URI address;

    private final SharedClient client;
    private final AtomicBoolean hasWarned;

    /** The client's instance without a worker, from which all views are derived. It may be this object. */
    private final HttpSidecar ofPod;

    private final @Nullable WorkerState worker;

    /** Batches the polls of all leader workers. Set only in {@link #ofPod}, and guarded by its monitor. */
    private @Nullable ProcessPolls process;

    private volatile @Nullable Campaign campaign;

    /**
     * The state of one worker's campaign for a leadership.
     *
     * @param dedicated the worker's own event stream. The sidecar closes it when the process's shared stream replaces
     *     it.
     */
    private record Campaign(WorkerState worker, ProcessPolls process, SidecarEvents dedicated) {}

    HttpSidecar(URI address) {
        String scheme = address.getScheme();
        if (address.getHost() == null || !("http".equalsIgnoreCase(scheme) || "https".equalsIgnoreCase(scheme))) {
            throw new IllegalArgumentException(
                    "the sidecar's address is \"" + address + "\"; write it as http://127.0.0.1:4040");
        }
        this.address = address;
        this.client = new SharedClient();
        this.hasWarned = new AtomicBoolean();
        this.ofPod = this;
        this.worker = null;
    }

    private HttpSidecar(HttpSidecar ofPod, WorkerState worker) {
        this.address = ofPod.address;
        this.client = ofPod.client;
        this.hasWarned = ofPod.hasWarned;
        this.ofPod = ofPod;
        this.worker = worker;
    }

    @Override
    public Sidecar of(WorkerState caller) {
        return new HttpSidecar(this, caller);
    }

    @Override
    public void close() {
        client.release();
    }

    /**
     * Holds the HTTP client, and lets it be garbage-collected after {@link #release}. Java 17 cannot close an HTTP
     * client, and stops its thread only when the client is unreachable. That thread refers to the application's class
     * loader, which often refers to this object. So after the release only a weak reference remains.
     */
    private static final class SharedClient {

        private volatile @Nullable HttpClient open = create();
        private WeakReference<@Nullable HttpClient> released = new WeakReference<>(open);

        private static HttpClient create() {
            return HttpClient.newBuilder()
                    .version(Version.HTTP_1_1)
                    .connectTimeout(TIMEOUT)
                    // Runs callbacks inline. None blocks, and a pool would wake more threads for each request.
                    .executor(Runnable::run)
                    .proxy(HttpClient.Builder.NO_PROXY) // Ignores http.proxyHost, because the sidecar is in this pod.
                    .build();
        }

        HttpClient get() {
            HttpClient client = open;
            return client != null ? client : afterRelease();
        }

        private synchronized HttpClient afterRelease() {
            HttpClient client = Objects.requireNonNullElseGet(released.get(), SharedClient::create);
            released = new WeakReference<>(client);
            return client;
        }

        void release() {
            open = null;
        }
    }

    @Override
    public CompletableFuture<Answer> acquire(String lock, String key, Wait wait) {
        return acquire(lock, post(locks(lock) + "/keys/" + encoded(key) + "/acquire", "{" + terms(wait) + "}"), wait);
    }

    @Override
    public CompletableFuture<Answer> acquireAll(String lock, List<String> keys, Wait wait) {
        String list = keys.stream().map(HttpSidecar::quoted).collect(Collectors.joining(","));
        return acquire(lock, post(locks(lock) + "/acquire", "{\"keys\":[" + list + "]," + terms(wait) + "}"), wait);
    }

    private static String terms(Wait wait) {
        return (wait.onlyForVanished()
                        ? "\"waitFor\":\"" + wait.waitFor() + '"'
                        : "\"wait\":\"" + wait.longest().toMillis() + "ms\"")
                + ",\"requestId\":\"" + wait.requestId() + '"';
    }

    private CompletableFuture<Answer> acquire(String lock, HttpRequest.Builder request, Wait wait) {
        // After a holder has crashed, the sidecar waits for its lease and for lockDelay, even if the caller's wait is
        // shorter.
        Duration waiting = (wait.onlyForVanished() ? LONGEST_DELAY : wait.longest()).plus(LONGEST_DELAY);
        Reader<Answer> reader = (status, body) -> switch (status) {
            case 200, 201 -> held(body);
            case 204 -> wait.cancels() ? new NotHeld("cancelled", false) : null;
            case 400 -> wait.waitFor().equals(Wait.OVERDUE) ? new Answer.UnknownWait() : null;
            case 409 -> body.has("holder") ? notHeld(body) : new Answer.KnownRequest();
            default -> null;
        };
        // The header names this process, so that the sidecar can drop its waiting requests if it freezes.
        request.header("Holdfast-Pid", Long.toString(ProcessHandle.current().pid()));
        if (wait.cancels()) {
            request.header("Holdfast-Cancel", "true");
        }
        return call(request.timeout(waiting.plus(TIMEOUT)), reader, late -> {
            if (late instanceof Held held) {
                release(lock, held, Duration.ZERO);
            }
        });
    }

    @Override
    public CompletableFuture<Answer> lead(String lock, Duration timeout) {
        Campaign own = campaign;
        if (own == null || !own.process.isShared()) {
            return pollAlone(lock, timeout);
        }
        // The futures are linked by hand, because a dependent stage would wrap failures and not propagate a
        // cancellation.
        CompletableFuture<Answer> result = new CompletableFuture<>();
        CompletableFuture<Optional<Value>> batched = own.process.poll(lock, own.worker);
        result.whenComplete((answer, failure) -> batched.cancel(true));
        batched.whenComplete((body, failure) -> {
            if (failure != null) {
                result.completeExceptionally(failure);
            } else if (body.isPresent()) {
                result.complete(leadership(lock, body.get()));
            } else {
                relay(pollAlone(lock, timeout), result);
            }
        });
        return result;
    }

    private static <T> void relay(CompletableFuture<T> source, CompletableFuture<T> result) {
        result.whenComplete((answer, failure) -> source.cancel(true));
        source.whenComplete((answer, failure) -> {
            if (failure == null) {
                result.complete(answer);
            } else {
                result.completeExceptionally(failure);
            }
        });
    }

    private CompletableFuture<Answer> pollAlone(String lock, Duration timeout) {
        Optional.ofNullable(campaign).ifPresent(own -> own.dedicated.start());
        String query = timeout.isZero() ? "" : "?until=held&timeout=" + timeout.toMillis() + "ms";
        return call(
                request(locks(lock) + query).timeout(timeout.plus(TIMEOUT)),
                (status, body) -> status == 200 ? leadership(lock, body) : null);
    }

    private Answer leadership(String lock, Value body) {
        if (body.text("mode").equals("Shards")) {
            throw new HoldfastException(lock + " has mode Shards and no leader; call shards(\"" + lock + "\")", null);
        }
        onPoll(lock, body);
        return body.number("fencingToken") > 0 ? held(body) : new NotHeld("this pod no longer leads", false);
    }

    @Override
    public CompletableFuture<Answer> renew(String lock, Held held) {
        if (held.leaseId().isEmpty()) {
            return lead(lock, Duration.ZERO);
        }
        return call(
                post("/v1/leases/" + held.leaseId() + "/renew", "{}").timeout(TIMEOUT),
                (status, body) -> switch (status) {
                    case 200 -> held(body);
                    case 404, 410 -> new NotHeld(body.text("detail"), false);
                    default -> null;
                });
    }

    @Override
    public CompletableFuture<Answer> inspect(Held held) {
        return call(request("/v1/leases/" + held.leaseId()).timeout(TIMEOUT), (status, body) -> switch (status) {
            case 200 -> held(body);
            case 404, 410 -> ended(body);
            default -> null;
        });
    }

    @Override
    public CompletableFuture<Answer> release(String lock, Held held, Duration keepFor) {
        HttpRequest.Builder request;
        if (held.leaseId().isEmpty()) {
            request = post(locks(lock) + "/resign", "{\"fencingToken\":" + held.fencingToken() + "}");
        } else {
            String query = keepFor.isZero() ? "" : "?keepFor=" + keepFor.toMillis() + "ms";
            request = request("/v1/leases/" + held.leaseId() + query).DELETE();
        }
        return call(request.timeout(TIMEOUT), (status, body) -> status < 300 ? new NotHeld("released", false) : null);
    }

    @Override
    public Runnable follow(String lock, Runnable onChange) {
        SidecarEvents events = events(locks(lock), () -> true, data -> onChange.run());
        events.start();
        return events::close;
    }

    @Override
    public Runnable campaign(String lock, Runnable onChange) {
        WorkerState own = Objects.requireNonNull(worker);
        ProcessPolls joined = ofPod.join(lock, own);
        SidecarEvents dedicated = events(locks(lock), () -> !joined.isShared(), data -> onChange.run());
        campaign = new Campaign(own, joined, dedicated);
        return () -> {
            dedicated.close();
            joined.leave(lock, own);
        };
    }

    private synchronized ProcessPolls join(String lock, WorkerState joining) {
        ProcessPolls present = process;
        while (present == null || !present.join(lock, joining)) {
            present = new ProcessPolls(new HttpProcessCalls());
        }
        process = present;
        return present;
    }

    private final class HttpProcessCalls implements ProcessPolls.ProcessCalls {
        private final String path = "/v1/processes/" + UUID.randomUUID();

        @Override
        public Runnable follow(BooleanSupplier isWanted, Consumer<String> onEvent) {
            SidecarEvents events = events(path, isWanted, onEvent);
            events.start();
            return events::close;
        }

        @Override
        public CompletableFuture<Value> poll(String json) {
            return call(post(path + "/polls", json).timeout(TIMEOUT), (status, body) -> status == 200 ? body : null);
        }
    }

    private SidecarEvents events(String path, BooleanSupplier isWanted, Consumer<String> onEvent) {
        return new SidecarEvents(client.get(), request(path + "/events").build(), isWanted, onEvent);
    }

    /**
     * Polls the shards. It never sends the parameter {@code finished}, because the shards' threads keep working during
     * a poll.
     */
    @Override
    public CompletableFuture<Answer> shards(String lock, boolean wantsMore) {
        return call(request(locks(lock) + (wantsMore ? "" : "?more=false")).timeout(TIMEOUT), (status, body) -> {
            String mode = body.text("mode");
            if (status == 200 && mode.equals("Shards")) {
                onPoll(lock, body);
                return share(body);
            }
            // The lock has another mode. A lock without shards rejects the query parameter "more" with 400.
            if ((status == 200 && !mode.isEmpty()) || (status == 400 && !wantsMore)) {
                throw new HoldfastException(
                        lock + " has no shards; name a DistributedLock with mode: Shards, or call leader or withKey",
                        null);
            }
            return null;
        });
    }

    @Override
    public CompletableFuture<Answer> resign(String lock, Held shard) {
        String json = "{\"shard\":" + shard.slot() + ",\"fencingToken\":" + shard.fencingToken() + "}";
        return call(
                post(locks(lock) + "/resign", json).timeout(TIMEOUT),
                (status, body) -> status < 300 ? new NotHeld("released", false) : null);
    }

    @Override
    public CompletableFuture<Answer> leave(String lock) {
        return call(
                post(locks(lock) + "/resign", "{}").timeout(TIMEOUT),
                (status, body) -> status < 300 ? share(body) : null);
    }

    @Override
    public CompletableFuture<Map<String, String>> states() {
        return call(request("/v1/locks").timeout(TIMEOUT), (status, body) -> {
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
        return call(request("/v1.0/healthz/outbound").timeout(TIMEOUT), (status, body) -> true);
    }

    private HttpRequest.Builder request(String path) {
        HttpRequest.Builder request = HttpRequest.newBuilder(address.resolve(path));
        if (worker != null) {
            request.header("Holdfast-Worker", worker.id());
            String tokens = worker.tokens().stream().map(String::valueOf).collect(Collectors.joining(","));
            if (!tokens.isEmpty()) {
                request.header("Holdfast-Tokens", tokens);
            }
        }
        return request;
    }

    private void onPoll(String lock, Value response) {
        if (worker != null) {
            worker.onPoll(Duration.ofMillis(response.number("pollAfterMs")));
            worker.onSettings(
                    Duration.ofMillis(response.number("leaseDurationMs")),
                    Duration.ofMillis(response.number("handOverTimeoutMs")));
            if (worker.isIgnored() && !hasWarned.getAndSet(true)) {
                LOG.log(
                        Level.WARNING,
                        "{0}: the sidecar is too old to tell processes apart, so run this work in only one process of"
                                + " the pod, or upgrade the sidecar",
                        lock);
            }
        }
    }

    private HttpRequest.Builder post(String path, String json) {
        return request(path).header("Content-Type", "application/json").POST(BodyPublishers.ofString(json));
    }

    /** Parses a response, or returns null for an unexpected status. It may throw a {@link HoldfastException}. */
    private interface Reader<T> {
        @Nullable
        T read(int status, Value body);
    }

    private <T> CompletableFuture<T> call(HttpRequest.Builder request, Reader<T> reader) {
        return call(request, reader, late -> {});
    }

    /**
     * Sends a request asynchronously. Cancelling the result closes the connection.
     *
     * @param onLate receives a response that arrives after the result was cancelled or has failed
     */
    private <T> CompletableFuture<T> call(HttpRequest.Builder request, Reader<T> reader, Consumer<T> onLate) {
        CompletableFuture<T> result = new CompletableFuture<>();
        // Parses the response on the HTTP client's own thread. Callbacks on the future of sendAsync would run in the
        // common pool, which the application may keep busy for longer than a lease.
        BodyHandler<String> handler =
                head -> BodySubscribers.mapping(BodySubscribers.ofString(StandardCharsets.UTF_8), body -> {
                    try {
                        Value json = JsonReader.read(body);
                        T known = reader.read(head.statusCode(), json);
                        if (known == null) {
                            result.completeExceptionally(refusal(head.statusCode(), json));
                        } else if (!result.complete(known)) {
                            onLate.accept(known);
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

    private Exception refusal(int status, Value body) {
        String detail = body.text("detail");
        String why = detail.isEmpty() ? address + " returned " + status + ", so it is not a Holdfast sidecar" : detail;
        // Sidecars up to 0.0.4 send no error code, so the detail text is checked too.
        String code = body.text("code");
        if (code.equals("LockHasShards") || detail.contains("has mode Shards")) {
            return new HoldfastException(detail + ", or in Java with holdfast.shards(lock).run", null);
        }
        if (code.equals("NoSuchPath") || detail.startsWith("no such path")) {
            return new HoldfastException(
                    "the sidecar is too old for this call; upgrade Holdfast, and restart the pod", null);
        }
        boolean mayPass = status == 429 || status == 503;
        return mayPass ? new IOException(why) : new HoldfastException(why, null);
    }

    private static Held held(Value json) {
        Value tokens = json.get("fencingTokens");
        return new Held(
                json.text("leaseId"),
                json.number("fencingToken"),
                (int) json.number("slot"),
                Duration.ofMillis(json.number("waitedMs")),
                Duration.ofMillis(json.number("validForMs")),
                json.text("handingOver").equals("true"),
                json.has("slot"),
                tokens.fields().keySet().stream().collect(Collectors.toMap(key -> key, tokens::number)),
                Duration.ofMillis(json.number("maxHoldMs")));
    }

    private static Ended ended(Value json) {
        return new Ended(
                switch (json.text("reason")) {
                    case "max-hold" -> Ended.Reason.MAX_HOLD;
                    case "" -> Ended.Reason.UNKNOWN;
                    default -> Ended.Reason.OTHER;
                });
    }

    private static NotHeld notHeld(Value json) {
        boolean isKept = json.number("keptForMs") > 0;
        return new NotHeld(
                json.text("detail"),
                isKept,
                !isKept && json.get("holder").fields().isEmpty(),
                Duration.ofMillis(json.number("retryAfterMs")));
    }

    private static Share share(Value json) {
        Map<Integer, Part> shards = new TreeMap<>();
        for (String list : List.of("shards", "leaving")) {
            for (Value shard : json.get(list).items()) {
                int slot = (int) shard.number("shard");
                Duration validFor = Duration.ofMillis(shard.number("validForMs"));
                Held held = new Held(
                        "", shard.number("fencingToken"), slot, Duration.ZERO, validFor, list.equals("leaving"));
                shards.put(slot, new Part(held, shard.text("shardSelector")));
            }
        }
        return new Share((int) json.number("of"), shards, json.text("message"));
    }

    private static String locks(String lock) {
        return "/v1/locks/" + encoded(lock);
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    static String quoted(String text) {
        return text.chars()
                .mapToObj(each -> each < ' ' || each == '"' || each == '\\'
                        ? "\\u%04x".formatted(each)
                        : String.valueOf((char) each))
                .collect(Collectors.joining("", "\"", "\""));
    }
}
