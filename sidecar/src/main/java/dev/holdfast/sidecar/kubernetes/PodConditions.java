package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.config.SidecarConfig.Cluster;
import dev.holdfast.sidecar.kubernetes.PodStatus.Answer;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains one condition of this pod for each of its Leader and Shards locks. {@link #next} sends what is due, or sets a timer for
 * it. Every change, answer and timer calls it again. Only one request is under way at a time, and it contains the state
 * at the time of sending. The answers also show whether the application runs. Thread-safe, and never blocks.
 */
public final class PodConditions implements OwnPod {

    /**
     * How long after an unanswered request all conditions are sent again. The API server may have applied that request
     * after a later one.
     */
    static final Duration RECHECK = Duration.ofSeconds(5);

    /**
     * A change of only the message waits for this time, or up to twice as long. After a hand-over every follower has a
     * new message, and those requests would delay the one of the new holder.
     */
    static final Duration MESSAGE_DELAY = Duration.ofSeconds(1);

    /** Shards come and go in bursts, and no Service waits for them. So a change waits this long for further ones. */
    static final Duration SHARDS_DELAY = Duration.ofMillis(500);

    /**
     * How often all conditions are sent again while this pod holds a lock or key. Another client may have changed them,
     * or the application may have ended.
     */
    static final Duration REPEAT = Duration.ofSeconds(30);

    /**
     * A restarting container is down for a moment. So two answers, one repetition apart, must show that the application
     * is down, unless the kubelet delays the restart.
     */
    private static final Duration DOWN_FOR_LONG = REPEAT.minusSeconds(5);

    /** After this time, a kubelet has restarted a container for which it waits for the first time. */
    static final Duration SHORTEST_DELAY = Duration.ofSeconds(12);

    /** The least time between two requests of a sidecar that lacks CPU, whose locks may come and go all the time. */
    static final Duration STARVED_PAUSE = Duration.ofSeconds(2);

    private static final Duration FIRST_PAUSE = Duration.ofMillis(250);
    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(15);
    private static final long NEVER = Long.MAX_VALUE;
    /** During an outage of the API server, the application counts as running. Otherwise no pod might lead. */
    private static final Application UNKNOWN = new Application(false, false, false);

    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    private final BiFunction<JsonArray, JsonObject, CompletableFuture<Answer>> api;
    private final Environment environment;
    private final Clock wallClock;
    private final Tick created;
    private final Map<String, Supplier<PodCondition>> sources = new TreeMap<>();
    private final Map<String, PodCondition> wanted = new TreeMap<>();
    private final Map<String, Instant> since = new HashMap<>();
    private final Map<String, Integer> nextShards = new HashMap<>();

    /** The conditions in the API server, as far as this process knows. */
    private final Map<String, PodCondition> patched = new HashMap<>();

    private final DeniedAnnotations denied;
    private final Set<Integer> loggedFailures = new HashSet<>();
    private final CompletableFuture<Boolean> stopped = new CompletableFuture<>();
    private final PodReaders readers = new PodReaders();
    private BooleanSupplier holdsKeys = () -> false;
    private Consumer<Boolean> onRunning = _ -> {};
    private boolean isStarted;
    private boolean isStopping;
    private @Nullable Sent sent;
    private Environment.Timer timer = () -> {};
    private Duration pause = FIRST_PAUSE;
    private long failures;
    private boolean isDown;
    private boolean lacksCpu;

    /** Whether the next request is due even if no condition has changed. */
    private boolean mustSend;

    private boolean needsRecheck;

    /** The value of {@code holdfast.dev/may-start} that the API server has not applied yet. */
    private @Nullable String mayStart;

    // In nanoseconds since this object was created.

    private long retryAt;
    private long messagesAt = NEVER;
    private long repeatAt;
    private long downSince = NEVER;
    private long seenAt;
    private long answeredAt;

    /** @param api sends conditions and annotations, like {@link PodStatus#patch} */
    PodConditions(
            BiFunction<JsonArray, JsonObject, CompletableFuture<Answer>> api,
            Environment environment,
            Clock wallClock) {
        this.api = api;
        this.environment = environment;
        this.wallClock = wallClock;
        this.created = environment.now();
        this.denied = new DeniedAnnotations(environment);
    }

    /** Creates the conditions of the pod that this process runs in. */
    public static PodConditions of(Cluster.Pod pod, Vertx vertx, Environment environment, Clock wallClock) {
        return new PodConditions(new PodStatus(pod, vertx)::patch, environment, wallClock);
    }

    /**
     * Maintains a condition for this election's lock. Call it before {@link #start}, and before the election starts.
     *
     * @param ofPriority must take no monitor. Call {@link #onChange} when its result changes
     */
    public void keep(Election election, Supplier<Set<Flag>> ofPriority) {
        keep(election.lock(), () -> PodCondition.of(election, flagsOf(election, ofPriority.get())));
        election.observe(_ -> onChange(election.lock()));
    }

    /** Maintains one condition for all shards of a lock. Call it before {@link #start}, and before the shards start. */
    public void keep(Shards shards) {
        keep(shards.lock(), () -> PodCondition.of(shards, flagsOf(shards), nextShards.getOrDefault(shards.lock(), 0)));
        shards.observe(() -> onChange(shards.lock()));
        shards.forEachElection((election, _) -> election.observe(event -> {
            if (!(event instanceof ElectionEvent.HolderChanged)) {
                onChange(shards.lock());
            }
        }));
    }

    private Set<Flag> flagsOf(Election election, Set<Flag> ofPriority) {
        Set<Flag> flags = flagsOfSidecar();
        if (election.isSupervised()) {
            flags.add(Flag.SUPERVISED);
        }
        flags.addAll(ofPriority);
        if (election.standsDown()) {
            flags.remove(Flag.ASKING); // Otherwise the operator would report that a worker waits in vain.
        }
        return flags;
    }

    private Set<Flag> flagsOf(Shards shards) {
        Set<Flag> flags = flagsOfSidecar();
        if (shards.hasHandOverTimeout()) {
            flags.add(Flag.HAND_OVER_TIMEOUT);
        }
        return flags;
    }

    private Set<Flag> flagsOfSidecar() {
        return lacksCpu ? EnumSet.of(Flag.SHORT_OF_CPU) : EnumSet.noneOf(Flag.class);
    }

    /** Tells the operator that this pod can change to this number of shards; 0 ends that. */
    public synchronized void confirmResize(String lock, int shards) {
        nextShards.put(lock, shards);
        next();
    }

    /** Tells users whether this sidecar lacks CPU. While it does, it spends less on requests. */
    public synchronized void reportCpu(boolean isStarved) {
        lacksCpu = isStarved;
        next();
    }

    synchronized void keep(String lock, Supplier<PodCondition> source) {
        sources.put(lock, source);
    }

    /**
     * Reports whether the application runs, while this pod holds a lock or key for it. Call it before {@link #start}.
     *
     * @param holdsKeys whether this pod holds keys for the application
     * @param onRunning called after each change, and again and again while the application is down, on any thread. At
     *     first the application counts as running
     */
    public synchronized void watchApplication(BooleanSupplier holdsKeys, Consumer<Boolean> onRunning) {
        this.holdsKeys = holdsKeys;
        this.onRunning = onRunning;
    }

    @Override
    public synchronized void observe(Consumer<PodView> observer) {
        readers.observe(observer);
    }

    @Override
    public synchronized CompletableFuture<PodView> read() {
        CompletableFuture<PodView> view = readers.add();
        mustSend = true;
        retryAt = 0;
        next();
        return view;
    }

    /** Like {@link #read}, but sends all conditions again, because the API server may have lost them. */
    public synchronized CompletableFuture<PodView> reportAgain() {
        patched.clear();
        return read();
    }

    @Override
    public synchronized void allowStart(boolean isAllowed) {
        String value = isAllowed ? "true" : "";
        if (!value.equals(mayStart)) {
            mayStart = value;
            mustSend = true;
            next();
        }
    }

    /** Sends all conditions, because an earlier process may have left outdated ones. Then sends each change. */
    public synchronized void start() {
        isStarted = true;
        repeatAt = now() + REPEAT.toNanos();
        next();
    }

    /**
     * Reports all locks as not held, for good.
     *
     * @return completes when the API server has applied this, with whether the application ended before this process
     *     received its signal
     */
    public synchronized CompletableFuture<Boolean> stop() {
        if (!isStopping) {
            isStopping = true;
            // Only a pod that is read after the signal shows whether the application has ended.
            mustSend = true;
            retryAt = 0;
            if (!isStarted) {
                stopped.complete(false);
            }
            next();
        }
        return stopped;
    }

    /** How many requests failed so far. */
    public synchronized long failures() {
        return failures;
    }

    private long now() {
        return environment.now().mostSince(created);
    }

    /** Reads only this lock. A lost quorum changes all locks, so their cost would otherwise grow with the square of their number. */
    public synchronized void onChange(String lock) {
        next(Set.of(lock));
    }

    /** Sends what is due, or sets a timer for it. */
    synchronized void next() {
        next(sources.keySet());
    }

    private void next(Set<String> changed) {
        timer.cancel();
        if (!isStarted || readers.isGone() || (stopped.isDone() && !mustSend)) {
            return;
        }
        changed.forEach(this::readLock);
        if (sent != null) {
            // A lost lock must not wait for an answer that may never come. But a new TLS connection takes much CPU.
            if (!lacksCpu && sent.conditions.stream().anyMatch(this::isHeldNoMore)) {
                sent.answer.complete(new Answer.Abandoned());
            }
            return;
        }
        long now = now();
        if (now >= repeatAt) {
            repeat(now);
        }
        long due = Math.min(due(now), repeatAt);
        if (lacksCpu && !mustSend) {
            due = Math.max(due, answeredAt + STARVED_PAUSE.toNanos());
        }
        if (due <= now) {
            send();
        } else {
            timer = environment.after(due - now, this::next);
        }
    }

    private void readLock(String lock) {
        Supplier<PodCondition> source = Objects.requireNonNull(sources.get(lock));
        PodCondition now = isStopping ? source.get().atStop() : source.get();
        PodCondition before = wanted.put(lock, now);
        if (before == null || before.held() != now.held()) {
            since.put(lock, wallClock.instant());
            retryAt = 0; // A change of the holder skips the backoff.
        }
    }

    private boolean isHeldNoMore(PodCondition condition) {
        PodCondition now = wanted.get(condition.lock());
        return condition.held() && now != null && !now.held();
    }

    private void repeat(long now) {
        repeatAt = now + REPEAT.toNanos();
        boolean isAnythingHeld = wanted.values().stream().anyMatch(PodCondition::held) || holdsKeys.getAsBoolean();
        if (needsRecheck || isAnythingHeld || downSince != NEVER) {
            needsRecheck = false;
            mustSend = true;
            patched.clear();
        }
    }

    private long due(long now) {
        List<PodCondition> changes = changes();
        if (mustSend || changes.stream().anyMatch(this::isAboutTheHolder)) {
            return retryAt;
        }
        if (changes.isEmpty()) {
            messagesAt = NEVER;
        } else if (changes.stream().anyMatch(condition -> condition.shards() != null)) {
            messagesAt = Math.min(messagesAt, now + SHARDS_DELAY.toNanos());
        } else if (messagesAt == NEVER) {
            messagesAt = now + randomly(MESSAGE_DELAY.multipliedBy(2));
        }
        return Math.max(messagesAt, retryAt);
    }

    private List<PodCondition> changes() {
        List<PodCondition> changes = new ArrayList<>(wanted.values());
        changes.removeIf(condition -> condition.equals(patched.get(condition.lock())));
        return changes;
    }

    private boolean isAboutTheHolder(PodCondition condition) {
        PodCondition known = patched.get(condition.lock());
        return known == null || (condition.shards() == null && (known.held() || condition.held()));
    }

    /**
     * A random time from half of {@code longest} to all of it. Many pods lose the API server, or observe a new holder,
     * at the same time.
     */
    private long randomly(Duration longest) {
        return (long) (longest.toNanos() * (0.5 + environment.random().nextDouble() / 2));
    }

    private void send() {
        sources.keySet().forEach(this::readLock);
        List<PodCondition> changes = changes();
        JsonArray json = new JsonArray();
        JsonObject annotations = new JsonObject();
        for (PodCondition condition : changes) {
            json.add(condition.json(since.getOrDefault(condition.lock(), Instant.EPOCH)));
            annotations.put(condition.annotation(), condition.annotated());
        }
        if (mayStart != null) {
            annotations.put(PodContract.MAY_START_ANNOTATION, mayStart);
        }
        mustSend = false;
        messagesAt = NEVER;
        readers.onSent();
        JsonObject allowed = denied.allowed(annotations);
        Sent now = new Sent(changes, allowed, isStopping, api.apply(json, allowed));
        sent = now;
        now.answer.thenAccept(answer -> onAnswer(now, answer));
    }

    private synchronized void onAnswer(Sent request, Answer answer) {
        sent = null;
        answeredAt = now();
        request.conditions.forEach(condition -> patched.remove(condition.lock()));
        switch (answer) {
            case Answer.Patched(var application, var pod) -> {
                if (Objects.equals(mayStart, request.annotations.getString(PodContract.MAY_START_ANNOTATION))) {
                    mayStart = null;
                }
                readers.onAnswer(pod);
                request.conditions.forEach(condition -> patched.put(condition.lock(), condition));
                pause = FIRST_PAUSE;
                if (!loggedFailures.isEmpty()) {
                    loggedFailures.clear();
                    log.atInfo().log("pod condition is patched again");
                }
                watch(application);
                if (request.isLast) {
                    stopped.complete(application.hasEnded());
                }
            }
            case Answer.Failed failed
            when denied.learn(failed, request.annotations) -> {
                log.atInfo()
                        .addKeyValue("reason", failed.reason())
                        .log("a policy, maybe of an older version, denies annotations; sending only the pod condition");
                mustSend = true;
            }
            case Answer.Failed(int status, String reason, boolean mayHaveChanged) -> {
                failures++;
                if (loggedFailures.add(status)) {
                    log.atWarn()
                            .addKeyValue("status", status == Answer.NONE ? "none" : status)
                            .addKeyValue("reason", reason)
                            .log("pod condition cannot be patched; trying again");
                }
                mustSend = true;
                retryAt = now() + randomly(pause);
                Duration twice = pause.multipliedBy(2);
                pause = twice.compareTo(LONGEST_PAUSE) < 0 ? twice : LONGEST_PAUSE;
                if (mayHaveChanged) {
                    recheckLater();
                }
                if (now() - seenAt >= REPEAT.multipliedBy(2).toNanos()) { // One failed request is no outage.
                    watch(UNKNOWN);
                }
            }
            case Answer.Abandoned _ -> {
                mustSend |= readers.isAnyWaiting();
                recheckLater();
            }
            case Answer.PodGone(int status, String reason) -> {
                log.atWarn()
                        .addKeyValue("status", status)
                        .addKeyValue("reason", reason)
                        .log("pod not found in the API server; its conditions are no longer updated");
                readers.onGone();
                stopped.complete(false);
            }
        }
        next();
    }

    private void recheckLater() {
        needsRecheck = true;
        repeatAt = now() + RECHECK.toNanos();
    }

    private void watch(Application application) {
        long now = now();
        seenAt = now;
        downSince = application.isDown() ? Math.min(downSince, now) : NEVER;
        // After another crash, the container is terminated for a moment before the kubelet reports the delay.
        boolean isDownNow = application.isDelayed()
                || (isDown && application.isDown())
                || now - downSince >= DOWN_FOR_LONG.toNanos();
        if (isDownNow != isDown) {
            log.atInfo().addKeyValue("runs", !isDownNow).log("the application's containers have changed");
        }
        if (isDownNow && !isDown) {
            repeatAt = Math.min(repeatAt, now + SHORTEST_DELAY.toNanos()); // Then this pod can lead again soon.
        }
        if (isDownNow || isDown) {
            environment.after(0, () -> onRunning.accept(!isDownNow));
        }
        isDown = isDownNow;
    }

    /**
     * The request that is under way.
     *
     * @param isLast whether it was sent after {@link #stop}
     */
    private record Sent(
            List<PodCondition> conditions, JsonObject annotations, boolean isLast, CompletableFuture<Answer> answer) {}
}
