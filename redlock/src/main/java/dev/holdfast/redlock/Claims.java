package dev.holdfast.redlock;

import dev.holdfast.redlock.Lease.Departure;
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
final class Claims {

    /**
     * How long a release reserves the lock for a successor. This covers the successor's round trip, but wastes little
     * time if the successor has crashed.
     */
    private static final long RESERVE_MILLIS = 300;

    /** The reservation time if several clusters share the nodes, where the successor may be in another region. */
    private static final long RESERVE_MILLIS_ACROSS_CLUSTERS = 1000;

    /**
     * Marks the id of a waiter whose application is requesting the lock. It ends the part of the id that older versions
     * do not parse.
     */
    private static final String ASKING = ".asking@";

    /** This process's holder name, which other processes see on the nodes. */
    final String holder;

    /** For how long a release reserves the lock for a successor, unless the lease is shorter. */
    final long reserveMillis;

    private final Engine engine;
    private final String process;
    private final AtomicLong ids = new AtomicLong();
    private final CompletableFuture<Void> drained = new CompletableFuture<>();

    private volatile Optional<EngineLeases> engineLeases = Optional.empty();

    // Only engine tasks use the fields below.
    private final Set<String> unreleased = new HashSet<>();
    /**
     * Recent attempts that were released as {@link Departure#VANISHED}. A node that still shows one has missed the
     * release, and gets it again with the same departure.
     */
    private final Map<String, Boolean> vanished = new LruMap<>(1024);
    /**
     * The attempts that this process has resumed from earlier processes. Their other attempts must not be released,
     * because an application may still rely on them.
     */
    private final Set<String> adopted = new HashSet<>(0);
    /** The attempts that the next process may have resumed, and that this one must never release. */
    private final Set<String> leftBehind = new HashSet<>(0);
    /** The pending release retries, by node index. */
    private final List<ReleaseRetries> retries;

    private boolean draining;

    Claims(Engine engine, String holder, boolean isAcrossClusters) {
        this.engine = engine;
        this.holder = holder;
        this.reserveMillis = isAcrossClusters ? RESERVE_MILLIS_ACROSS_CLUSTERS : RESERVE_MILLIS;
        this.retries = IntStream.range(0, engine.nodes())
                .mapToObj(node -> new ReleaseRetries(engine, node))
                .toList();
        byte[] bits = new byte[16];
        engine.environment.random().nextBytes(bits);
        this.process = Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    }

    // Any thread may call these methods.

    /** The store of this engine's saved leases; empty if leases are not saved. */
    Optional<EngineLeases> engineLeases() {
        return engineLeases;
    }

    void keepIn(EngineLeases saved) {
        engineLeases = Optional.of(saved);
    }

    private String newId() {
        return process + '.' + Long.toString(ids.incrementAndGet(), 36);
    }

    String newAttemptId() {
        return newId() + '@' + holder;
    }

    /**
     * Creates a waiter id that begins with the queue position, so that ids sort in queue order. Positions reflect
     * arrival order only if the wall clocks agree, but only fairness depends on that.
     */
    String newWaiterId(long place) {
        return digits(place) + '.' + newAttemptId();
    }

    /** Creates the id of a waiter whose application is known to be requesting the lock. */
    String newAskingWaiterId(long place) {
        return digits(place) + '.' + newId() + ASKING + holder;
    }

    /** Extracts the holder name from an id made by {@link #newAskingWaiterId}; empty for any other id. */
    static Optional<String> nameIfAsking(String waiterId) {
        int mark = waiterId.indexOf(ASKING);
        return mark < 0 ? Optional.empty() : Optional.of(waiterId.substring(mark + ASKING.length()));
    }

    /**
     * Returns a dummy waiter id for counting the waiters ahead of a queue position. It contains no holder name, so it
     * is never chosen as a successor.
     */
    String countingId(long place) {
        return digits(place) + '.' + process;
    }

    private static String digits(long place) {
        String digits = Long.toString(place);
        return "0".repeat(Math.max(0, 16 - digits.length())) + digits;
    }

    /**
     * Creates a waiter id that sorts behind all others. It contains no holder name, so it is never chosen as a
     * successor.
     */
    String newLastWaiterId() {
        return "9".repeat(16) + '.' + newId();
    }

    /** Stops new acquisitions, and completes when all attempts are released. See {@link Redlock#drain}. */
    CompletableFuture<Void> drain() {
        engine.run(() -> {
            draining = true;
            completeDrain();
        });
        return drained.copy();
    }

    // Only engine tasks call the methods below.

    /** Whether this process may still acquire leases, which it may not once the engine is draining or closed. */
    boolean mayAcquire() {
        return !engine.isClosed() && !draining;
    }

    /** Returns the id of a new attempt, and tracks the attempt as unreleased. */
    String begin() {
        assert engine.inTask();
        String id = newAttemptId();
        unreleased.add(id);
        return id;
    }

    /** Takes over an earlier process's attempt, and tracks it as unreleased. */
    void adopt(String id) {
        assert engine.inTask();
        adopted.add(id);
        unreleased.add(id);
    }

    /** Leaves an attempt to the next process, which may resume it. This process then never releases it. */
    void leaveBehind(String id) {
        assert engine.inTask();
        leftBehind.add(id);
        unreleased.remove(id);
        completeDrain();
    }

    /**
     * Marks an attempt as released, after each node that may have stored it has responded to the release or timed out.
     */
    void released(String id, Departure departure) {
        assert engine.inTask();
        unreleased.remove(id);
        if (departure == Departure.VANISHED) {
            vanished.put(id, true);
        }
        completeDrain();
    }

    private void completeDrain() {
        if (draining && unreleased.isEmpty()) {
            end();
        }
    }

    /** Completes the future of {@link #drain}, because no more releases will follow. */
    void end() {
        engine.callBack(() -> drained.complete(null));
    }

    ReleaseRetries retries(int node) {
        return retries.get(node);
    }

    /**
     * Releases the record if it belongs to an ended attempt of this process. That happens if the node missed the
     * release, or received it before the acquisition.
     *
     * @return whether the record is such a leftover
     */
    boolean releaseLeftover(int node, Lock lock, int slot, LockRecord record) {
        String id = record.attempt();
        Optional<Request> release = retries(node).of(id).or(() -> forgottenRelease(lock, slot, id));
        release.ifPresent(request -> engine.ask(node, request, _ -> {}));
        return release.isPresent();
    }

    /** Builds a release for an ended attempt of this process that has no pending retry; empty for any other attempt. */
    private Optional<Request> forgottenRelease(Lock lock, int slot, String id) {
        boolean isOwn = id.startsWith(process) || adopted.contains(id);
        if (!isOwn || unreleased.contains(id) || leftBehind.contains(id)) {
            return Optional.empty();
        }
        Departure departure = vanished.containsKey(id) ? Departure.VANISHED : Departure.UNREPORTED;
        return Optional.of(new Request.Release(
                lock.nameOf(slot), id, Long.MAX_VALUE >> 11, lock.keepMillis(departure), departure, "", 0));
    }
}
