package dev.holdfast.redlock.internal.lease;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.LruMap;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.store.EngineLeaseStore;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/** Generates the ids of this process's attempts and waiters, and tracks which attempts have not been released yet. */
public final class ClaimRegistry {

    /**
     * How long a release reserves the lock for a successor. This covers the successor's round trip, but wastes little
     * time if the successor has crashed.
     */
    private static final long SUCCESSOR_RESERVATION_MILLIS = 300;

    /** The reservation time if several clusters share the nodes, where the successor may be in another region. */
    private static final long CROSS_CLUSTER_RESERVATION_MILLIS = 1000;

    /**
     * The text in a waiter's id which shows that its application is actively requesting the lock. It comes directly
     * before the holder name, in a part of the id that is otherwise opaque to readers.
     */
    private static final String APP_WANTS_LOCK_MARKER = ".asking@";

    /** This process's holder name, which other processes see on the nodes. */
    public final String holderName;

    /** For how long a release reserves the lock for a successor, unless the lease is shorter. */
    final long successorReservationMillis;

    private final Engine engine;
    private final String processId;
    private final AtomicLong idCounter = new AtomicLong();
    private final CompletableFuture<Void> drained = new CompletableFuture<>();

    private volatile Optional<EngineLeaseStore> leaseStore = Optional.empty();

    // Only engine tasks use the fields below.
    private final Set<String> unreleasedAttemptIds = new HashSet<>();
    /**
     * The ids of recent attempts that were released as not graceful ({@link Departure#VANISHED}). If a node has missed
     * such a release, the repeated release must also be marked as not graceful, so that the next holder still waits for
     * {@code lockDelay}.
     */
    private final Map<String, Boolean> ungracefullyReleasedAttemptIds = new LruMap<>(1024);
    /**
     * The attempt ids of the leases that an earlier process saved and this process has resumed. Of the earlier
     * process's lock records in Redis, only these may be released, because an application may still rely on the others.
     */
    private final Set<String> resumedAttemptIds = new HashSet<>(0);
    /**
     * The attempt ids of the saved leases that were left for the next process to resume after a restart. This process
     * must never release them.
     */
    private final Set<String> attemptIdsToResumeAfterRestart = new HashSet<>(0);
    /** The pending release retries, by node index. */
    private final List<ReleaseRetries> releaseRetriesByNode;

    private boolean draining;

    public ClaimRegistry(Engine engine, String holderName, boolean isAcrossClusters) {
        this.engine = engine;
        this.holderName = holderName;
        this.successorReservationMillis =
                isAcrossClusters ? CROSS_CLUSTER_RESERVATION_MILLIS : SUCCESSOR_RESERVATION_MILLIS;
        this.releaseRetriesByNode = IntStream.range(0, engine.nodeCount())
                .mapToObj(node -> new ReleaseRetries(engine, node))
                .toList();
        byte[] bits = new byte[16];
        engine.environment.random().nextBytes(bits);
        this.processId = Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    }

    // Any thread may call these methods.

    /** The store of this engine's saved leases; empty if leases are not saved. */
    public Optional<EngineLeaseStore> leaseStore() {
        return leaseStore;
    }

    public void setLeaseStore(EngineLeaseStore saved) {
        leaseStore = Optional.of(saved);
    }

    private String newId() {
        return processId + '.' + Long.toString(idCounter.incrementAndGet(), 36);
    }

    public String newAttemptId() {
        return newId() + '@' + holderName;
    }

    /**
     * Creates a waiter id that begins with the queue position, so that ids sort in queue order. Positions reflect
     * arrival order only if the wall clocks agree, but only fairness depends on that.
     */
    public String newWaiterId(long queuePosition) {
        return zeroPad(queuePosition) + '.' + newAttemptId();
    }

    /** Creates the id of a waiter whose application is known to be requesting the lock. */
    public String newWaiterIdWithAppRequestMarker(long queuePosition) {
        return zeroPad(queuePosition) + '.' + newId() + APP_WANTS_LOCK_MARKER + holderName;
    }

    /** Extracts the holder name from an id made by {@link #newWaiterIdWithAppRequestMarker}; empty for any other id. */
    public static Optional<String> parseWaiterNameIfAppWantsLock(String waiterId) {
        int mark = waiterId.indexOf(APP_WANTS_LOCK_MARKER);
        return mark < 0 ? Optional.empty() : Optional.of(waiterId.substring(mark + APP_WANTS_LOCK_MARKER.length()));
    }

    /**
     * Returns a dummy waiter id for counting the waiters ahead of a queue position: Redis reports that count as the
     * id's rank in a lock's queue. The id contains no holder name, so a release never reserves the lock for it.
     */
    public String dummyWaiterIdForRankQuery(long queuePosition) {
        return zeroPad(queuePosition) + '.' + processId;
    }

    private static String zeroPad(long queuePosition) {
        String digits = Long.toString(queuePosition);
        return "0".repeat(Math.max(0, 16 - digits.length())) + digits;
    }

    /**
     * Creates a waiter id that sorts behind all others in a lock's queue. It contains no holder name, so a release
     * never reserves the lock for this waiter.
     */
    public String newWaiterIdAtEndOfQueue() {
        return "9".repeat(16) + '.' + newId();
    }

    /** Stops new acquisitions, and completes when all attempts are released. See {@link Redlock#drain}. */
    public CompletableFuture<Void> drain() {
        engine.run(() -> {
            draining = true;
            completeDrainIfDone();
        });
        return drained.copy();
    }

    // Only engine tasks call the methods below.

    /** Whether this process may still acquire leases, which it may not once the engine is draining or closed. */
    public boolean mayAcquire() {
        return !engine.isClosed() && !draining;
    }

    /** Returns the id of a new attempt, and tracks the attempt as unreleased. */
    String beginAttempt() {
        assert engine.inTask();
        String id = newAttemptId();
        unreleasedAttemptIds.add(id);
        return id;
    }

    /** Takes over an earlier process's attempt, and tracks it as unreleased. */
    public void registerResumedAttempt(String id) {
        assert engine.inTask();
        resumedAttemptIds.add(id);
        unreleasedAttemptIds.add(id);
    }

    /** Leaves an attempt to the next process, which may resume it. This process then never releases it. */
    void leaveToNextProcess(String id) {
        assert engine.inTask();
        attemptIdsToResumeAfterRestart.add(id);
        unreleasedAttemptIds.remove(id);
        completeDrainIfDone();
    }

    /**
     * Marks an attempt as released, after each node that may have stored it has responded to the release or timed out.
     */
    void markReleased(String id, Departure departure) {
        assert engine.inTask();
        unreleasedAttemptIds.remove(id);
        if (departure == Departure.VANISHED) {
            ungracefullyReleasedAttemptIds.put(id, true);
        }
        completeDrainIfDone();
    }

    private void completeDrainIfDone() {
        if (draining && unreleasedAttemptIds.isEmpty()) {
            forceCompleteDrain();
        }
    }

    /** Completes the future of {@link #drain}, because no more releases will follow. */
    public void forceCompleteDrain() {
        engine.runCallback(() -> drained.complete(null));
    }

    ReleaseRetries releaseRetries(int node) {
        return releaseRetriesByNode.get(node);
    }

    /**
     * Releases a lock record on a node if an ended attempt of this process left it behind. That happens if the node
     * missed the release, or received it before the acquisition.
     *
     * @return whether the record was left behind by such an attempt
     */
    public boolean releaseIfOwnStaleRecord(int node, Lock lock, int slot, LockRecord record) {
        String id = record.attempt();
        Optional<Request> release =
                releaseRetries(node).pendingRelease(id).or(() -> buildReleaseForOwnEndedAttempt(lock, slot, id));
        release.ifPresent(request -> engine.send(node, request, _ -> {}));
        return release.isPresent();
    }

    /**
     * Builds a release request for a lock record that one of this process's ended attempts left in Redis. Empty if the
     * attempt belongs to another process, has not been released yet, or was left for the next process to resume.
     */
    private Optional<Request> buildReleaseForOwnEndedAttempt(Lock lock, int slot, String id) {
        boolean isOwn = id.startsWith(processId) || resumedAttemptIds.contains(id);
        if (!isOwn || unreleasedAttemptIds.contains(id) || attemptIdsToResumeAfterRestart.contains(id)) {
            return Optional.empty();
        }
        Departure departure =
                ungracefullyReleasedAttemptIds.containsKey(id) ? Departure.VANISHED : Departure.UNREPORTED;
        return Optional.of(new Request.Release(
                lock.slotName(slot), id, Long.MAX_VALUE >> 11, lock.entryTtlMillis(departure), departure, "", 0));
    }
}
