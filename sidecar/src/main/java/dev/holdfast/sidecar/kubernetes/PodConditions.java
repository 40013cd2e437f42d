package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.config.SidecarConfig.Cluster;
import dev.holdfast.sidecar.kubernetes.PodStatusClient.PatchResult;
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
import java.util.Optional;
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
 * Keeps one condition of this pod up to date for each of its locks. Thread-safe, and never blocks.
 *
 * <p>{@link #sendOrSchedulePatch} sends a patch if one is due, and otherwise sets a timer. Every change, response and timer calls it
 * again. At most one request is in flight, and it carries the state at the time of sending. Each response contains the
 * pod, so it also shows whether the application is running.
 */
public final class PodConditions implements OwnPod {

    /**
     * The delay before all conditions are sent again after a request that got no response. The API server may apply
     * that request late, and so overwrite the conditions of a newer request.
     */
    static final Duration RESEND_AFTER_TIMEOUT_DELAY = Duration.ofSeconds(5);

    /**
     * The minimum delay of a patch that changes only the message of a standby's condition. Jitter makes it up to twice
     * as long. After a hand-over, all standbys have a new message at once, and their patches would slow down the new
     * holder's patch.
     */
    static final Duration PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED = Duration.ofSeconds(1);

    /**
     * How long the patch for a change of this pod's shards is delayed, to batch it with further changes. Shards move in
     * bursts, and the delay is harmless because no Service's endpoints depend on them.
     */
    static final Duration PATCH_DELAY_TO_BATCH_SHARD_CHANGES = Duration.ofMillis(500);

    /**
     * The interval at which all pod conditions are sent again while this pod holds a lock or key, or no application
     * container is running. That repairs changes by other API clients, and the response shows whether the application
     * has exited.
     */
    static final Duration RESYNC_INTERVAL = Duration.ofSeconds(30);

    /**
     * How soon the pod is read again after the application has gone down. The kubelet's first restart backoff has
     * passed by then, so the read can show the restart.
     */
    static final Duration APPLICATION_RESTART_CHECK_DELAY = Duration.ofSeconds(12);

    /** The minimum interval between two patches of a CPU-starved sidecar, whose locks may flap constantly. */
    static final Duration MIN_PATCH_INTERVAL_WHILE_CPU_STARVED = Duration.ofSeconds(2);

    static final Duration MAX_FIRST_PATCH_DELAY = Duration.ofSeconds(15);

    /** The first lease follows within about this multiple of the time that the sidecar took to listen. */
    private static final int FIRST_PATCH_DELAY_PER_STARTUP_TIME = 5;

    private static final Duration INITIAL_BACKOFF = Duration.ofMillis(250);
    private static final Duration MAX_BACKOFF = Duration.ofSeconds(15);
    private static final long NEVER = Long.MAX_VALUE;
    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    private final BiFunction<JsonArray, JsonObject, CompletableFuture<PatchResult>> patchPodStatus;
    private final Environment environment;
    private final Clock wallClock;
    private final Tick createdAt;
    private final Map<String, Supplier<PodCondition>> conditionSuppliersByLock = new TreeMap<>();
    private final Map<String, PodCondition> desiredConditionsByLock = new TreeMap<>();
    private final Map<String, Instant> lastTransitionTimesByLock = new HashMap<>();
    private final Map<String, Integer> nextShardCountConfirmedByPodPerLock = new HashMap<>();
    private final Map<String, Optional<String>> revisionsByLock = new HashMap<>();

    /** The conditions that the API server is known to have stored, by lock name. */
    private final Map<String, PodCondition> appliedConditionsByLock = new HashMap<>();

    private final Set<Integer> loggedHttpErrorStatuses = new HashSet<>();
    private final CompletableFuture<Boolean> finalPatchResult = new CompletableFuture<>();
    private final PodReaders readers = new PodReaders();
    private final ApplicationDownDetector application = new ApplicationDownDetector();
    private BooleanSupplier holdsMutexKeys = () -> false;
    private Consumer<Boolean> applicationRunningListener = _ -> {};
    private boolean isStarted;
    private boolean isStopping;
    private @Nullable InFlightPatch inFlightPatch;
    private Environment.Timer nextPatchTimer = () -> {};
    private Duration retryBackoff = INITIAL_BACKOFF;
    private long failedRequestCount;
    private boolean isCpuStarved;

    /** Whether a patch must be sent even if no condition has changed, for example to read the pod or to retry. */
    private boolean mustPatchEvenIfUnchanged;

    private boolean mustResendAllConditionsAtNextResync;

    /**
     * The value for {@code holdfast.dev/may-start} that the API server has not applied yet; null if none is pending.
     */
    private @Nullable String pendingValueOfMayStartAnnotation;

    // The following times are in nanoseconds since this object was created.

    private volatile long firstPatchAtNanos;
    private long retryAtNanos;
    private long debouncedPatchAtNanos = NEVER;
    private long nextResyncAtNanos;
    private long lastPatchAttemptEndedAtNanos;

    /**
     * Creates an instance that sends nothing until {@link #start}.
     *
     * @param patchPodStatus patches conditions and annotations, like {@link PodStatusClient#patch}
     */
    PodConditions(
            BiFunction<JsonArray, JsonObject, CompletableFuture<PatchResult>> patchPodStatus,
            Environment environment,
            Clock wallClock) {
        this.patchPodStatus = patchPodStatus;
        this.environment = environment;
        this.wallClock = wallClock;
        this.createdAt = environment.now();
    }

    /** Creates an instance that patches the pod that this sidecar runs in. */
    public static PodConditions of(Cluster.Pod pod, Vertx vertx, Environment environment, Clock wallClock) {
        return new PodConditions(new PodStatusClient(pod, vertx)::patch, environment, wallClock);
    }

    /**
     * Maintains a condition for this election's lock. Call it before {@link #start}, and before the election starts.
     *
     * @param priorityFlags supplies the flags for the condition's message that describe this pod's priority as a
     *     standby. It must not acquire any Java lock. Call {@link #onLockChanged} when its result changes
     */
    public void maintainCondition(InternalElection election, Supplier<Set<Flag>> priorityFlags) {
        maintainCondition(election.lock(), () -> PodCondition.of(election, flagsOf(election, priorityFlags.get())));
        election.observe(_ -> onLockChanged(election.lock()));
        HandOverFlags.observe(election, environment, () -> onLockChanged(election.lock()));
    }

    /** Maintains one condition for all shards of a lock. Call it before {@link #start}, and before the shards start. */
    public void maintainCondition(Shards shards) {
        maintainCondition(
                shards.lock(),
                () -> PodCondition.of(
                        shards, flagsOf(shards), nextShardCountConfirmedByPodPerLock.getOrDefault(shards.lock(), 0)));
        shards.observe(() -> onLockChanged(shards.lock()));
        shards.forEachElection((election, _) -> election.observe(event -> {
            if (!(event instanceof ElectionEvent.HolderChanged)) {
                onLockChanged(shards.lock());
            }
        }));
        shards.forEachElection(
                (election, _) -> HandOverFlags.observe(election, environment, () -> onLockChanged(shards.lock())));
    }

    /** Sets the condition of a Mutex lock. It is never true, because the pod holds keys and not the lock. */
    public synchronized void reportMutex(String lock, CandidateReport report) {
        PodCondition condition = PodCondition.of(lock, report, Set.of());
        maintainCondition(lock, () -> condition);
        onLockChanged(lock);
    }

    /** Reports to the operator that this revision of a lock's settings is in effect. The lock must have a condition. */
    public synchronized void confirmSettings(String lock, Optional<String> revision) {
        revisionsByLock.put(lock, revision);
        onLockChanged(lock);
    }

    private Set<Flag> flagsOf(InternalElection election, Set<Flag> priorityFlags) {
        Set<Flag> flags = conditionFlagsCommonToAllLocks(List.of(election));
        if (election.isSupervised()) {
            flags.add(Flag.SUPERVISED);
        }
        flags.addAll(priorityFlags);
        if (election.isInLongBackoff()) {
            // This pod has resigned, and stays out of the election for more than another second. Meanwhile, omit the
            // ASKING flag, which says that the application wants the lock. Otherwise the operator would report it as a
            // problem that the application does not get the lock.
            flags.remove(Flag.ASKING);
        }
        return flags;
    }

    private Set<Flag> flagsOf(Shards shards) {
        Set<Flag> flags = conditionFlagsCommonToAllLocks(shards.elections());
        if (shards.hasHandOverTimeout()) {
            flags.add(Flag.HAND_OVER_TIMEOUT);
        }
        return flags;
    }

    private Set<Flag> conditionFlagsCommonToAllLocks(List<InternalElection> elections) {
        Set<Flag> flags = isCpuStarved ? EnumSet.of(Flag.SHORT_OF_CPU) : EnumSet.noneOf(Flag.class);
        flags.addAll(HandOverFlags.of(elections));
        return flags;
    }

    /**
     * Reports to the operator that this pod is ready for a new shard count. A count of 0 withdraws the confirmation.
     */
    public synchronized void confirmShardCountChange(String lock, int pendingShardCount) {
        nextShardCountConfirmedByPodPerLock.put(lock, pendingShardCount);
        sendOrSchedulePatch();
    }

    /**
     * Sets whether the sidecar is starved of CPU. While it is, the conditions show that to users, and patches are sent
     * less often.
     */
    public synchronized void setCpuStarved(boolean isStarved) {
        isCpuStarved = isStarved;
        sendOrSchedulePatch();
    }

    synchronized void maintainCondition(String lock, Supplier<PodCondition> source) {
        conditionSuppliersByLock.put(lock, source);
    }

    /**
     * Registers a listener that is told whether the application is running. The pod's status is polled for that while
     * this pod holds a lock or key. Call it before {@link #start}.
     *
     * @param holdsMutexKeys whether this pod holds keys for the application
     * @param applicationRunningListener called on any thread after each change, and repeatedly while the application is
     *     down. Initially, the application counts as running
     */
    public synchronized void watchApplication(
            BooleanSupplier holdsMutexKeys, Consumer<Boolean> applicationRunningListener) {
        this.holdsMutexKeys = holdsMutexKeys;
        this.applicationRunningListener = applicationRunningListener;
    }

    @Override
    public synchronized void observe(Consumer<PodView> observer) {
        readers.observe(observer);
    }

    @Override
    public synchronized CompletableFuture<PodView> read() {
        CompletableFuture<PodView> view = readers.addPendingRead();
        mustPatchEvenIfUnchanged = true;
        retryAtNanos = 0;
        sendOrSchedulePatch();
        return view;
    }

    /**
     * Sends all conditions again, because the API server may have lost them, and returns the pod like {@link #read}.
     */
    public synchronized CompletableFuture<PodView> resendAll() {
        appliedConditionsByLock.clear();
        return read();
    }

    @Override
    public synchronized void setStartAllowed(boolean isAllowed) {
        String value = isAllowed ? "true" : "";
        if (!value.equals(pendingValueOfMayStartAnnotation)) {
            pendingValueOfMayStartAnnotation = value;
            mustPatchEvenIfUnchanged = true;
            sendOrSchedulePatch();
        }
    }

    /**
     * Delays the first patch, so that a new sidecar that is short of CPU spends it on the application's first lease.
     * Connecting to the API server costs about as much CPU as connecting to Redis. The application's first call ends
     * the delay, and so does whatever needs the API server: {@link #read}, {@link #setStartAllowed} and {@link #stop}.
     * Call it before {@link #start}.
     *
     * @param startupTime how long this process took to listen. It shows how much CPU the process gets, so the delay
     *     grows with it, up to {@link #MAX_FIRST_PATCH_DELAY}
     */
    public synchronized void delayFirstPatch(Duration startupTime) {
        firstPatchAtNanos = elapsedNanos()
                + Math.min(FIRST_PATCH_DELAY_PER_STARTUP_TIME * startupTime.toNanos(), MAX_FIRST_PATCH_DELAY.toNanos());
    }

    /** Ends the delay of the first patch, unless the call still waits for Redis. Later calls take no lock. */
    public void onApplicationRequest(BooleanSupplier isRedisConnected) {
        if (firstPatchAtNanos != 0 && isRedisConnected.getAsBoolean()) {
            firstPatchAtNanos = 0;
            sendOrSchedulePatch();
        }
    }

    /**
     * Starts reporting. The first patch contains all conditions, because a previous sidecar process may have left stale
     * ones. Later patches contain the changes.
     */
    public synchronized void start() {
        isStarted = true;
        nextResyncAtNanos = elapsedNanos() + RESYNC_INTERVAL.toNanos();
        sendOrSchedulePatch();
    }

    /**
     * Permanently reports all locks as not held, because the sidecar is shutting down.
     *
     * @return completes when the API server has applied the patch. Its value is true if the application had exited
     *     before the sidecar received SIGTERM
     */
    public synchronized CompletableFuture<Boolean> stop() {
        if (!isStopping) {
            isStopping = true;
            // Force a request, because only a pod status that is read after SIGTERM shows whether the application has
            // exited.
            mustPatchEvenIfUnchanged = true;
            retryAtNanos = 0;
            if (!isStarted) {
                finalPatchResult.complete(false);
            }
            sendOrSchedulePatch();
        }
        return finalPatchResult;
    }

    /** Returns the total number of failed requests. */
    public synchronized long failedRequestCount() {
        return failedRequestCount;
    }

    private long elapsedNanos() {
        return environment.now().mostSince(createdAt);
    }

    /**
     * Updates the condition of one lock after its state has changed. The other locks are not read. A lost quorum causes
     * one call per lock, so reading all locks in each call would have quadratic cost.
     */
    public synchronized void onLockChanged(String lock) {
        sendOrSchedulePatch(Set.of(lock));
    }

    /** Reads the state of all locks, and sends a patch if one is due. Otherwise it sets a timer for the next one. */
    synchronized void sendOrSchedulePatch() {
        sendOrSchedulePatch(conditionSuppliersByLock.keySet());
    }

    private void sendOrSchedulePatch(Set<String> changedLocks) {
        nextPatchTimer.cancel();
        if (!isStarted || readers.isPodGone() || (finalPatchResult.isDone() && !mustPatchEvenIfUnchanged)) {
            return;
        }
        changedLocks.forEach(this::refreshDesiredCondition);
        long now = elapsedNanos();
        if (now < firstPatchAtNanos && !mustPatchEvenIfUnchanged) {
            nextPatchTimer = environment.after(firstPatchAtNanos - now, this::sendOrSchedulePatch);
            return;
        }
        firstPatchAtNanos = 0;
        if (inFlightPatch != null) {
            // Abandon the request in flight if it reports a lock as held that has since been lost. The loss must be
            // reported now, and that response may never come. A CPU-starved sidecar waits instead, because abandoning
            // closes the connection, and a new TLS handshake is expensive.
            if (!isCpuStarved && inFlightPatch.conditions.stream().anyMatch(this::isNoLongerHeld)) {
                inFlightPatch.result.complete(new PatchResult.Abandoned());
            }
            return;
        }
        if (now >= nextResyncAtNanos) {
            resync(now);
        }
        long due = Math.min(nextPatchAtNanos(now), nextResyncAtNanos);
        if (isCpuStarved && !mustPatchEvenIfUnchanged) {
            due = Math.max(due, lastPatchAttemptEndedAtNanos + MIN_PATCH_INTERVAL_WHILE_CPU_STARVED.toNanos());
        }
        if (due <= now) {
            send();
        } else {
            nextPatchTimer = environment.after(due - now, this::sendOrSchedulePatch);
        }
    }

    private void refreshDesiredCondition(String lock) {
        Supplier<PodCondition> source = Objects.requireNonNull(conditionSuppliersByLock.get(lock));
        PodCondition current = isStopping
                ? source.get().forShutdown()
                : source.get().withRevision(revisionsByLock.getOrDefault(lock, Optional.empty()));
        PodCondition before = desiredConditionsByLock.put(lock, current);
        if (before == null || before.held() != current.held()) {
            lastTransitionTimesByLock.put(lock, wallClock.instant());
            // This pod has acquired or lost the lock, or reports it for the first time. Send that at once, even during
            // the retry backoff after a failed patch.
            retryAtNanos = 0;
        }
    }

    private boolean isNoLongerHeld(PodCondition condition) {
        PodCondition current = desiredConditionsByLock.get(condition.lock());
        return condition.held() && current != null && !current.held();
    }

    private void resync(long now) {
        nextResyncAtNanos = now + RESYNC_INTERVAL.toNanos();
        boolean isAnythingHeld =
                desiredConditionsByLock.values().stream().anyMatch(PodCondition::held) || holdsMutexKeys.getAsBoolean();
        if (mustResendAllConditionsAtNextResync || isAnythingHeld || application.isStopped()) {
            mustResendAllConditionsAtNextResync = false;
            mustPatchEvenIfUnchanged = true;
            appliedConditionsByLock.clear();
        }
    }

    private long nextPatchAtNanos(long now) {
        List<PodCondition> changes = changedConditions();
        if (mustPatchEvenIfUnchanged || changes.stream().anyMatch(this::isUrgentChange)) {
            return retryAtNanos;
        }
        if (changes.isEmpty()) {
            debouncedPatchAtNanos = NEVER;
        } else if (changes.stream().anyMatch(condition -> condition.shards() != null)) {
            debouncedPatchAtNanos = Math.min(debouncedPatchAtNanos, now + PATCH_DELAY_TO_BATCH_SHARD_CHANGES.toNanos());
        } else if (debouncedPatchAtNanos == NEVER) {
            debouncedPatchAtNanos = now + jitteredNanos(PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.multipliedBy(2));
        }
        return Math.max(debouncedPatchAtNanos, retryAtNanos);
    }

    private List<PodCondition> changedConditions() {
        List<PodCondition> changes = new ArrayList<>(desiredConditionsByLock.values());
        changes.removeIf(condition -> condition.equals(appliedConditionsByLock.get(condition.lock())));
        return changes;
    }

    private boolean isUrgentChange(PodCondition condition) {
        PodCondition known = appliedConditionsByLock.get(condition.lock());
        return known == null || (condition.shards() == null && (known.held() || condition.held()));
    }

    /**
     * Adds jitter: returns a random time in nanoseconds between half of the given duration and all of it. That spreads
     * out the patches of many pods, which all notice an API server outage or a new holder at the same moment.
     */
    private long jitteredNanos(Duration max) {
        return (long) (max.toNanos() * (0.5 + environment.random().nextDouble() / 2));
    }

    private void send() {
        conditionSuppliersByLock.keySet().forEach(this::refreshDesiredCondition);
        List<PodCondition> changes = changedConditions();
        JsonArray json = new JsonArray();
        JsonObject annotations = new JsonObject();
        for (PodCondition condition : changes) {
            json.add(condition.toJson(lastTransitionTimesByLock.getOrDefault(condition.lock(), Instant.EPOCH)));
            annotations.put(condition.annotationName(), condition.annotationValue());
        }
        if (pendingValueOfMayStartAnnotation != null) {
            annotations.put(PodContract.MAY_START_ANNOTATION, pendingValueOfMayStartAnnotation);
        }
        mustPatchEvenIfUnchanged = false;
        debouncedPatchAtNanos = NEVER;
        readers.onRequestSent();
        InFlightPatch request =
                new InFlightPatch(changes, annotations, isStopping, patchPodStatus.apply(json, annotations));
        inFlightPatch = request;
        request.result.thenAccept(result -> onPatchResult(request, result));
    }

    private synchronized void onPatchResult(InFlightPatch request, PatchResult result) {
        inFlightPatch = null;
        lastPatchAttemptEndedAtNanos = elapsedNanos();
        request.conditions.forEach(condition -> appliedConditionsByLock.remove(condition.lock()));
        switch (result) {
            case PatchResult.Patched(var applicationState, var pod) -> {
                if (Objects.equals(
                        pendingValueOfMayStartAnnotation,
                        request.annotations.getString(PodContract.MAY_START_ANNOTATION))) {
                    pendingValueOfMayStartAnnotation = null;
                }
                readers.onResponse(pod);
                request.conditions.forEach(condition -> appliedConditionsByLock.put(condition.lock(), condition));
                retryBackoff = INITIAL_BACKOFF;
                if (!loggedHttpErrorStatuses.isEmpty()) {
                    loggedHttpErrorStatuses.clear();
                    log.atInfo().log("pod condition is patched again");
                }
                updateApplicationState(applicationState);
                if (request.isFinalPatch) {
                    finalPatchResult.complete(applicationState.hasStoppedForGood());
                }
            }
            case PatchResult.Failed(int status, String reason, boolean mayHaveChanged) -> {
                failedRequestCount++;
                if (loggedHttpErrorStatuses.add(status)) {
                    log.atWarn()
                            .addKeyValue("status", status == PatchResult.NO_HTTP_STATUS ? "none" : status)
                            .addKeyValue("reason", reason)
                            .log("pod condition cannot be patched; trying again");
                }
                mustPatchEvenIfUnchanged = true;
                retryAtNanos = elapsedNanos() + jitteredNanos(retryBackoff);
                Duration twice = retryBackoff.multipliedBy(2);
                retryBackoff = twice.compareTo(MAX_BACKOFF) < 0 ? twice : MAX_BACKOFF;
                if (mayHaveChanged) {
                    scheduleResend();
                }
                application.stateAfterFailedRead(elapsedNanos()).ifPresent(this::updateApplicationState);
            }
            case PatchResult.Abandoned _ -> {
                mustPatchEvenIfUnchanged |= readers.hasReadsAwaitingResponse();
                scheduleResend();
            }
            case PatchResult.PodGone(int status, String reason) -> {
                log.atWarn()
                        .addKeyValue("status", status)
                        .addKeyValue("reason", reason)
                        .log("pod not found in the API server; its conditions are no longer updated");
                readers.onPodGone();
                finalPatchResult.complete(false);
            }
        }
        sendOrSchedulePatch();
    }

    private void scheduleResend() {
        mustResendAllConditionsAtNextResync = true;
        nextResyncAtNanos = elapsedNanos() + RESEND_AFTER_TIMEOUT_DELAY.toNanos();
    }

    private void updateApplicationState(ApplicationState applicationState) {
        long now = elapsedNanos();
        boolean wasDown = application.isDown();
        application.onRead(applicationState, now);
        boolean isDown = application.isDown();
        if (isDown != wasDown) {
            log.atInfo().addKeyValue("runs", !isDown).log("the application's containers have changed");
        }
        if (isDown && !wasDown) {
            nextResyncAtNanos = Math.min(
                    nextResyncAtNanos, now + APPLICATION_RESTART_CHECK_DELAY.toNanos()); // Notice a restart soon.
        }
        if (isDown || wasDown) {
            environment.after(0, () -> applicationRunningListener.accept(!isDown));
        }
    }

    /**
     * The patch request that is in flight.
     *
     * @param isFinalPatch whether it was sent after {@link #stop}
     */
    private record InFlightPatch(
            List<PodCondition> conditions,
            JsonObject annotations,
            boolean isFinalPatch,
            CompletableFuture<PatchResult> result) {}
}
