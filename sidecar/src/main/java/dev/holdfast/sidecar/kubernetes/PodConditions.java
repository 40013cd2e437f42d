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
 * Keeps one condition of this pod up to date for each of its Leader and Shards locks. Thread-safe, and never blocks.
 *
 * <p>{@link #next} sends a patch if one is due, and otherwise sets a timer. Every change, response and timer calls it
 * again. At most one request is in flight, and it carries the state at the time of sending. Each response contains the
 * pod, so it also shows whether the application is running.
 */
public final class PodConditions implements OwnPod {

    /**
     * The delay before all conditions are sent again after a request that got no response. The API server may have
     * applied that request after a later one.
     */
    static final Duration RECHECK = Duration.ofSeconds(5);

    /**
     * The minimum delay of a patch that changes only a message; jitter makes it up to twice as long. After a hand-over,
     * every standby has a new message, and their patches would delay that of the new holder.
     */
    static final Duration MESSAGE_DELAY = Duration.ofSeconds(1);

    /**
     * How long a change of shards is delayed, to batch it with further ones. Shards move in bursts, and no Service
     * depends on them.
     */
    static final Duration SHARDS_DELAY = Duration.ofMillis(500);

    /**
     * The interval at which all conditions are sent again while this pod holds a lock or key. Another API client may
     * have changed them, or the application may have exited.
     */
    static final Duration REPEAT = Duration.ofSeconds(30);

    /**
     * How long the containers must be seen down before the application counts as down, unless one is in
     * {@code CrashLoopBackOff}. A restarting container is briefly down too, so this requires two responses that are one
     * resync apart.
     */
    private static final Duration DOWN_FOR_LONG = REPEAT.minusSeconds(5);

    /**
     * How soon the pod is read again after the application has gone down. By then, the kubelet's first restart backoff
     * has passed.
     */
    static final Duration SHORTEST_DELAY = Duration.ofSeconds(12);

    /** The minimum interval between two patches of a CPU-starved sidecar, whose locks may flap constantly. */
    static final Duration STARVED_PAUSE = Duration.ofSeconds(2);

    private static final Duration FIRST_PAUSE = Duration.ofMillis(250);
    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(15);
    private static final long NEVER = Long.MAX_VALUE;
    /**
     * The state that is assumed during an API server outage: the application counts as running, because otherwise no
     * pod might lead.
     */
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

    /** The conditions that the API server is known to have stored, by lock name. */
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

    /** Whether a request is due even if no condition has changed. */
    private boolean mustSend;

    private boolean needsRecheck;

    /**
     * The value for {@code holdfast.dev/may-start} that the API server has not applied yet; null if none is pending.
     */
    private @Nullable String mayStart;

    // The following times are in nanoseconds since this object was created.

    private long retryAt;
    private long messagesAt = NEVER;
    private long repeatAt;
    private long downSince = NEVER;
    private long seenAt;
    private long answeredAt;

    /**
     * Creates an instance that sends nothing until {@link #start}.
     *
     * @param api patches conditions and annotations, like {@link PodStatus#patch}
     */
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

    /** Creates an instance that patches the pod that this sidecar runs in. */
    public static PodConditions of(Cluster.Pod pod, Vertx vertx, Environment environment, Clock wallClock) {
        return new PodConditions(new PodStatus(pod, vertx)::patch, environment, wallClock);
    }

    /**
     * Maintains a condition for this election's lock. Call it before {@link #start}, and before the election starts.
     *
     * @param ofPriority supplies the flags that describe this pod's priority. It must not acquire any monitor. Call
     *     {@link #onChange} when its result changes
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
        if (election.isInLongBackoff()) {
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

    /**
     * Reports to the operator that this pod is ready for a new shard count. A count of 0 withdraws the confirmation.
     */
    public synchronized void confirmResize(String lock, int shards) {
        nextShards.put(lock, shards);
        next();
    }

    /**
     * Sets whether the sidecar is starved of CPU. While it is, the conditions show that to users, and patches are sent
     * less often.
     */
    public synchronized void reportCpu(boolean isStarved) {
        lacksCpu = isStarved;
        next();
    }

    synchronized void keep(String lock, Supplier<PodCondition> source) {
        sources.put(lock, source);
    }

    /**
     * Registers a listener for whether the application is running. That is checked while this pod holds a lock or key.
     * Call it before {@link #start}.
     *
     * @param holdsKeys whether this pod holds keys for the application
     * @param onRunning called on any thread after each change, and repeatedly while the application is down. Initially,
     *     the application counts as running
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

    /**
     * Sends all conditions again, because the API server may have lost them, and returns the pod like {@link #read}.
     */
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

    /**
     * Starts reporting. The first patch contains all conditions, because a previous sidecar process may have left stale
     * ones. Later patches contain the changes.
     */
    public synchronized void start() {
        isStarted = true;
        repeatAt = now() + REPEAT.toNanos();
        next();
    }

    /**
     * Permanently reports all locks as not held, because the sidecar is shutting down.
     *
     * @return completes when the API server has applied the patch, with whether the application had exited before the
     *     sidecar received SIGTERM
     */
    public synchronized CompletableFuture<Boolean> stop() {
        if (!isStopping) {
            isStopping = true;
            // Force a request, because only a pod status that is read after SIGTERM shows whether the application has
            // exited.
            mustSend = true;
            retryAt = 0;
            if (!isStarted) {
                stopped.complete(false);
            }
            next();
        }
        return stopped;
    }

    /** Returns the total number of failed requests. */
    public synchronized long failures() {
        return failures;
    }

    private long now() {
        return environment.now().mostSince(created);
    }

    /**
     * Updates the condition of one lock after its state has changed. Only that lock is read: a lost quorum changes
     * every lock, so reading all of them each time would have quadratic cost.
     */
    public synchronized void onChange(String lock) {
        next(Set.of(lock));
    }

    /** Reads the state of all locks, and sends a patch if one is due. Otherwise it sets a timer for the next one. */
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
            // Abandon the request in flight if it reports a lock that has since been lost, because its response may
            // never come. A CPU-starved sidecar waits instead, because a new TLS connection is expensive.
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
     * Adds jitter: returns a random time in nanoseconds between half of the given duration and all of it. Many pods
     * lose the API server, or observe a new holder, at the same moment.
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
        // Once down, the application stays down while no container runs. After another crash, a container briefly shows
        // as terminated before the kubelet reports the backoff.
        boolean isDownNow = application.isDelayed()
                || (isDown && application.isDown())
                || now - downSince >= DOWN_FOR_LONG.toNanos();
        if (isDownNow != isDown) {
            log.atInfo().addKeyValue("runs", !isDownNow).log("the application's containers have changed");
        }
        if (isDownNow && !isDown) {
            repeatAt = Math.min(repeatAt, now + SHORTEST_DELAY.toNanos()); // Notice a restart soon.
        }
        if (isDownNow || isDown) {
            environment.after(0, () -> onRunning.accept(!isDownNow));
        }
        isDown = isDownNow;
    }

    /**
     * The patch request that is in flight.
     *
     * @param isLast whether it was sent after {@link #stop}
     */
    private record Sent(
            List<PodCondition> conditions, JsonObject annotations, boolean isLast, CompletableFuture<Answer> answer) {}
}
