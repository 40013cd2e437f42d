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

/** The ids of this process's attempts and waiters, and which of the attempts are not released yet. */
final class Claims {

    /** Long enough for a successor's round trip, and short if it has vanished. */
    private static final long RESERVE_MILLIS = 300;

    /** The same for a successor in another region. */
    private static final long RESERVE_MILLIS_ACROSS_CLUSTERS = 1000;

    /** Ends the part of a waiter's id that older versions do not read. */
    private static final String ASKING = ".asking@";

    /** This process's name, as others see it. */
    final String holder;

    /** For how long a release reserves the lock for a successor, unless the lease is shorter. */
    final long reserveMillis;

    private final Engine engine;
    private final String process;
    private final AtomicLong ids = new AtomicLong();
    private final CompletableFuture<Void> drained = new CompletableFuture<>();

    private volatile Optional<EngineLeases> engineLeases = Optional.empty();

    // Only tasks use these fields.
    private final Set<String> unreleased = new HashSet<>();
    /** Attempts whose holder vanished. A node that still shows one missed its release, and gets another release. */
    private final Map<String, Boolean> vanished = new LruMap<>(1024);
    /** Attempts of earlier processes that are this one's now. An application may still rely on their other attempts. */
    private final Set<String> adopted = new HashSet<>(0);
    /** Attempts that the next process may have resumed. */
    private final Set<String> leftBehind = new HashSet<>(0);
    /** For each node. */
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

    /** Where leases are saved; empty if they are not. */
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

    /** A waiter's id begins with its place in the queue. Places sort by arrival if wall clocks agree, which only fairness needs. */
    String newWaiterId(long place) {
        return digits(place) + '.' + newAttemptId();
    }

    /** The id of a waiter whose application is known to wait for the lock. */
    String newAskingWaiterId(long place) {
        return digits(place) + '.' + newId() + ASKING + holder;
    }

    /** The name of the process that has this id from {@link #newAskingWaiterId}; empty for any other id. */
    static Optional<String> nameIfAsking(String waiterId) {
        int mark = waiterId.indexOf(ASKING);
        return mark < 0 ? Optional.empty() : Optional.of(waiterId.substring(mark + ASKING.length()));
    }

    /** An id that only counts the waiters ahead of a place. It contains no holder's name, so it is never a successor. */
    String countingId(long place) {
        return digits(place) + '.' + process;
    }

    private static String digits(long place) {
        String digits = Long.toString(place);
        return "0".repeat(Math.max(0, 16 - digits.length())) + digits;
    }

    /** The id of a waiter behind all others. It contains no holder's name, so it is never a successor. */
    String newLastWaiterId() {
        return "9".repeat(16) + '.' + newId();
    }

    /** See {@link Redlock#drain}. */
    CompletableFuture<Void> drain() {
        engine.run(() -> {
            draining = true;
            completeDrain();
        });
        return drained.copy();
    }

    // Only tasks call these methods.

    /** False if this process acquires no more leases. */
    boolean mayAcquire() {
        return !engine.isClosed() && !draining;
    }

    /** The id of a new attempt, which counts as unreleased from now on. */
    String begin() {
        assert engine.inTask();
        String id = newAttemptId();
        unreleased.add(id);
        return id;
    }

    /** An attempt of an earlier process counts as an unreleased one of this process from now on. */
    void adopt(String id) {
        assert engine.inTask();
        adopted.add(id);
        unreleased.add(id);
    }

    /** This process never releases the attempt, because the next one may resume it. */
    void leaveBehind(String id) {
        assert engine.inTask();
        leftBehind.add(id);
        unreleased.remove(id);
        completeDrain();
    }

    /** Each node that may have had the attempt has answered its release or timed out. */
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

    /** No more releases follow. */
    void end() {
        engine.callBack(() -> drained.complete(null));
    }

    ReleaseRetries retries(int node) {
        return retries.get(node);
    }

    /**
     * Releases what an ended attempt of this process left on a node that missed its release, or got it too early.
     *
     * @return whether the record is such a leftover
     */
    boolean releaseLeftover(int node, Lock lock, int slot, LockRecord record) {
        String id = record.attempt();
        Optional<Request> release = retries(node).of(id).or(() -> forgottenRelease(lock, slot, id));
        release.ifPresent(request -> engine.ask(node, request, _ -> {}));
        return release.isPresent();
    }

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
