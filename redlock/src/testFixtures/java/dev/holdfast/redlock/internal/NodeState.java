package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory model of one Redis node's state and behavior. It mirrors the Lua scripts step for step. The caller
 * passes the current time to each call. Not thread-safe.
 *
 * <p>There is one difference. The scripts compare the whole marker with the one that the caller received on its
 * connection. This class compares only the run id. So a request from before a loss of memory counts here if it arrives
 * when the node votes again. The scripts refuse it. The protocol must be safe without that check.
 */
public final class NodeState {

    /** The node refuses hints from this number on. */
    private static final long IMPLAUSIBLE_TOKEN = 1L << 52;

    private static final long WAITER_TTL_MILLIS = 600_000;

    private static final long PAUSE_MARKER_OPERATION = 4_102_444_800_000L;
    private static final long PAUSE_MARKER_LEASE_MILLIS = 315_360_000_000L;

    private final NodeRules rules;
    private final BiConsumer<String, Reply.Observed> publisher;
    private final Map<String, Entry> entries = new HashMap<>(4);
    private final Map<String, Waiters> queues = new HashMap<>(4);

    private final Map<String, VanishedHolder> vanished = new HashMap<>(0);

    /** For each roster, until when each entry stays. */
    private final Map<String, Map<String, Long>> rosters = new HashMap<>(0);

    final ExternalState external;
    String runId;
    private @Nullable Marker marker;
    private long greatestToken;
    private @Nullable String nonce;

    NodeState(NodeRules rules, String run, BiConsumer<String, Reply.Observed> publisher) {
        this.rules = rules;
        this.runId = run;
        this.publisher = publisher;
        this.external = new ExternalState(this, rules);
    }

    /** The marker of an admitted node. */
    record Marker(String boot, String generation, long floor, boolean durable) {}

    /** A lock's entry, with its number and the record of the attempt that has the lock. */
    record Entry(
            long token,
            String owner,
            String attempt,
            long sequenceNumber,
            long leaseMillis,
            boolean needsLockDelay,
            long writtenAt,
            long expiresAt) {}

    /** The token of a lock's last holder that vanished. */
    private record VanishedHolder(long token, long expiresAt) {}

    private static final class Waiters {
        private final TreeMap<String, Long> expiryByWaiter = new TreeMap<>();
        private long expiresAt;
    }

    public boolean isAdmitted() {
        return marker != null && marker.boot.equals(runId);
    }

    public String generation() {
        return marker == null ? "" : marker.generation;
    }

    boolean isDurable() {
        return marker != null && marker.durable;
    }

    long greatestToken() {
        return greatestToken;
    }

    /** Admits the node, without a quarantine. */
    public void beginGeneration(String generation, boolean durable) {
        marker = new Marker(runId, generation, 0, durable);
    }

    /** The lock's entry as every script reads it. */
    Entry entry(String lock, long now) {
        Entry at = entries.get(lock);
        if (at != null && at.expiresAt <= now) {
            entries.remove(lock);
            at = null;
        }
        long floor = marker == null ? 0 : marker.floor;
        if (at == null) {
            return new Entry(
                    rules.tokenOfAbsentEntry(greatestToken, floor),
                    "-",
                    LockRecord.FREE_LOCK_ATTEMPT_ID,
                    0,
                    0,
                    false,
                    now,
                    0);
        }
        if (!at.attempt.equals(LockRecord.FREE_LOCK_ATTEMPT_ID)
                && rules.hasExpired(now - at.writtenAt, at.leaseMillis)) {
            at = new Entry(
                    at.token,
                    at.owner,
                    LockRecord.FREE_LOCK_ATTEMPT_ID,
                    0,
                    0,
                    at.needsLockDelay,
                    at.writtenAt,
                    at.expiresAt);
        }
        return at.token < floor
                ? new Entry(
                        floor,
                        "-",
                        at.attempt,
                        at.sequenceNumber,
                        at.leaseMillis,
                        at.needsLockDelay,
                        at.writtenAt,
                        at.expiresAt)
                : at;
    }

    int waiting(String lock) {
        Waiters queue = queues.get(lock);
        return queue == null ? 0 : queue.expiryByWaiter.size();
    }

    /** Restarts the server with all its data. */
    public void restart(String newRun) {
        runId = newRun;
        external.changeReplicationId();
    }

    public void wipe() {
        entries.clear();
        vanished.clear();
        queues.clear();
        rosters.clear();
        marker = null;
        greatestToken = 0;
        nonce = null;
        external.wipe();
    }

    /** Deletes only the marker. */
    void endGeneration() {
        marker = null;
    }

    /** Deletes the nonce, unless it passes this test. */
    void keepNonceIf(Predicate<String> test) {
        nonce = nonce != null && test.test(nonce) ? nonce : null;
    }

    /** A copy of the stored data. */
    NodeState snapshot() {
        NodeState copy = new NodeState(rules, runId, publisher);
        copy.restore(this);
        return copy;
    }

    void restore(NodeState snapshot) {
        wipe();
        entries.putAll(snapshot.entries);
        vanished.putAll(snapshot.vanished);
        marker = snapshot.marker;
        greatestToken = snapshot.greatestToken;
        nonce = snapshot.nonce;
        external.restore(snapshot.external);
    }

    /** Whether the node carries out this request of today's client in its quarantine. */
    boolean storesInQuarantine(Request request) {
        return request instanceof Request.OnLock onLock
                && onLock.isStoredInQuarantine()
                && !isAdmitted()
                && nonce != null
                && rules.storesInQuarantine(marker != null);
    }

    /** A request of today's client to a node that is not external. */
    Reply applyAlsoInQuarantine(Request request, long now) {
        if (!storesInQuarantine(request)) {
            return apply(request, now);
        }
        boolean isSkipped = request instanceof Request.Renew && !rules.storesExtension();
        return ((Request.OnLock) request).inQuarantine(isSkipped ? new Reply.Done() : execute(request, now));
    }

    /** A request that a node in quarantine does not store, as on an external node. */
    Reply apply(Request request, long now) {
        return request instanceof Request.OnLock onLock && !rules.mayVote(isAdmitted())
                ? new Reply.NoVote("not admitted: " + onLock.lock())
                : execute(request, now);
    }

    private Reply execute(Request request, long now) {
        return switch (request) {
            case Request.Acquire acquire -> acquire(acquire, now);
            case Request.Renew renew -> renew(renew, now);
            case Request.Commit commit -> commit(commit, now);
            case Request.Release release -> release(release, now);
            case Request.Keep keep -> keep(keep, now);
            case Request.Observe observe -> observe(observe, now);
            case Request.Register register -> register(register, now);
            case Request.Withdraw withdraw -> {
                leaveQueue(withdraw.lock(), withdraw.waiter());
                yield new Reply.Done();
            }
            case Request.Status status -> status(status);
            case Request.Readmit readmit -> readmit(readmit);
            case Request.Admit admit -> admit(admit);
        };
    }

    private boolean isTakeable(Entry at, Request.ExpiryEvidence witness) {
        return rules.isSameState(at.attempt, at.sequenceNumber, witness)
                && rules.isWatchedLongEnough(at.leaseMillis, witness);
    }

    private static boolean isFree(Entry at) {
        return at.attempt.equals(LockRecord.FREE_LOCK_ATTEMPT_ID);
    }

    private static Reply held(Entry at) {
        return new Reply.Held(new LockRecord(at.attempt, at.sequenceNumber, at.leaseMillis), at.token);
    }

    /** Whether the next holder waits for {@code lockDelay} if another attempt takes this lock over. */
    private static boolean mayVanish(Entry at) {
        return at.attempt.charAt(0) != '~' && !at.attempt.equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID);
    }

    private Reply acquire(Request.Acquire lockRequest, long now) {
        Entry at = entry(lockRequest.lock(), now);
        if (lockRequest.proposedToken() >= IMPLAUSIBLE_TOKEN) {
            return new Reply.NoVote("a number from a clock beyond the year 2112");
        }
        if (at.attempt.equals(lockRequest.attempt())) {
            return new Reply.Stale();
        }
        boolean needsLockDelay = at.needsLockDelay;
        if (!isFree(at)) {
            boolean seen = isTakeable(at, lockRequest.evidence());
            boolean reserved = !lockRequest.waiter().isEmpty() && at.attempt.equals("~" + lockRequest.waiter());
            if (!seen && !reserved) {
                return held(at);
            }
            if (seen && mayVanish(at)) {
                needsLockDelay = true;
                markVanished(lockRequest.lock(), at.token, lockRequest.keepMillis(), now);
            }
        }
        leaveQueue(lockRequest.lock(), lockRequest.waiter());
        long number = Math.max(lockRequest.proposedToken(), at.token + 1);
        raiseGreatestToken(number);
        long sequenceNumber = rules.sequenceNumber(0, lockRequest.sequenceNumber());
        store(
                lockRequest,
                number,
                lockRequest.attempt(),
                lockRequest.attempt(),
                sequenceNumber,
                lockRequest.leaseMillis(),
                needsLockDelay,
                lockRequest.keepMillis(),
                now);
        return new Reply.Granted(number, needsLockDelay);
    }

    private Reply renew(Request.Renew lockRequest, long now) {
        Entry at = entry(lockRequest.lock(), now);
        boolean needsLockDelay = at.needsLockDelay;
        boolean mine = at.attempt.equals(lockRequest.attempt());
        if (mine) {
            if (!rules.isNewer(at.sequenceNumber, lockRequest.sequenceNumber())) {
                return new Reply.Stale();
            }
        } else if (!isFree(at)) {
            if (!isTakeable(at, lockRequest.evidence())) {
                return held(at);
            }
            if (mayVanish(at)) {
                needsLockDelay = true;
                markVanished(lockRequest.lock(), at.token, lockRequest.keepMillis(), now);
            }
        }
        long number = at.token;
        String owner = at.owner;
        if (lockRequest.token() > number && rules.renewalWritesToken()) {
            number = lockRequest.token();
            owner = lockRequest.attempt();
            raiseGreatestToken(number);
        }
        long sequenceNumber = rules.sequenceNumber(mine ? at.sequenceNumber : 0, lockRequest.sequenceNumber());
        store(
                lockRequest,
                number,
                owner,
                lockRequest.attempt(),
                sequenceNumber,
                lockRequest.leaseMillis(),
                needsLockDelay,
                lockRequest.keepMillis(),
                now);
        return new Reply.Done();
    }

    private Reply commit(Request.Commit lockRequest, long now) {
        Entry at = entry(lockRequest.lock(), now);
        boolean mine = at.attempt.equals(lockRequest.attempt());
        if (!rules.mayCommit(mine)) {
            return new Reply.Gone();
        }
        if (mine && !rules.isNewer(at.sequenceNumber, lockRequest.sequenceNumber())) {
            return new Reply.Stale();
        }
        if (!rules.mayBindToken(lockRequest.token(), at.token, at.owner.equals(lockRequest.attempt()))) {
            return new Reply.Overtaken(at.token);
        }
        raiseGreatestToken(lockRequest.token());
        long sequenceNumber =
                mine ? rules.sequenceNumber(at.sequenceNumber, lockRequest.sequenceNumber()) : at.sequenceNumber;
        long lease = mine ? lockRequest.leaseMillis() : at.leaseMillis;
        store(
                lockRequest,
                lockRequest.token(),
                lockRequest.attempt(),
                at.attempt,
                sequenceNumber,
                lease,
                at.needsLockDelay,
                lockRequest.keepMillis(),
                now);
        return new Reply.Done();
    }

    private Reply release(Request.Release lockRequest, long now) {
        Entry at = entry(lockRequest.lock(), now);
        if (!at.attempt.equals(lockRequest.attempt())) {
            return new Reply.Gone();
        }
        if (lockRequest.departure() == Departure.VANISHED) {
            markVanished(
                    lockRequest.lock(),
                    lockRequest.token() == 0 ? at.token : lockRequest.token(),
                    lockRequest.keepMillis(),
                    now);
        }
        boolean isOutdated = lockRequest.departure() == Departure.IN_ORDER
                && at.needsLockDelay
                && !clearVanished(lockRequest.lock(), lockRequest.token(), now);
        boolean needsLockDelay = isOutdated || rules.isDirtyAfter(lockRequest.departure(), at.needsLockDelay);
        String successor =
                lockRequest.successor().isEmpty() ? "" : newestPlace(lockRequest.lock(), lockRequest.successor(), now);
        if (successor.isEmpty()) {
            store(
                    lockRequest,
                    at.token,
                    "-",
                    LockRecord.FREE_LOCK_ATTEMPT_ID,
                    0,
                    0,
                    needsLockDelay,
                    lockRequest.keepMillis(),
                    now);
        } else {
            String reserved = "~" + successor;
            store(
                    lockRequest,
                    at.token,
                    "-",
                    reserved,
                    lockRequest.sequenceNumber(),
                    lockRequest.reserveMillis(),
                    needsLockDelay,
                    lockRequest.keepMillis(),
                    now);
        }
        return new Reply.Done();
    }

    private Reply keep(Request.Keep lockRequest, long now) {
        Entry at = entry(lockRequest.lock(), now);
        if (!at.attempt.equals(lockRequest.attempt())) {
            return new Reply.Gone();
        }
        boolean needsLockDelay = at.needsLockDelay && !clearVanished(lockRequest.lock(), lockRequest.token(), now);
        store(
                lockRequest,
                at.token,
                "-",
                LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID,
                lockRequest.until(),
                lockRequest.millis(),
                needsLockDelay,
                lockRequest.millis(),
                now);
        return new Reply.Done();
    }

    private long lastVanished(String lock, long now) {
        VanishedHolder last = vanished.get(lock);
        return last == null || last.expiresAt <= now ? -1 : last.token;
    }

    private void markVanished(String lock, long token, long keep, long now) {
        if (token > lastVanished(lock, now)) {
            vanished.put(lock, new VanishedHolder(token, keep == 0 ? Long.MAX_VALUE : now + rules.keepMillis(keep)));
        }
    }

    /** Returns whether an orderly release with this token makes a dirty entry clean. */
    private boolean clearVanished(String lock, long token, long now) {
        boolean clears = rules.mayClearVanished(token, lastVanished(lock, now));
        if (clears) {
            vanished.remove(lock);
        }
        return clears;
    }

    /**
     * One step of bar.lua on one slot, without the successor's places. External nodes add nothing to it.
     *
     * @param step {@code bar}, {@code lift}, an attempt to displace, or a displaced record that has expired
     */
    void runPauseStep(String lock, String step, long now) {
        Entry at = entry(lock, now);
        Request.OnLock on = new Request.Observe(lock, "", 0);
        boolean isBarred = at.attempt.equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID)
                && at.leaseMillis == PAUSE_MARKER_LEASE_MILLIS;
        if (step.equals("lift")) {
            if (isBarred) {
                String[] was = (at.owner.equals("-") ? "-,0,0" : at.owner).split(",", -1);
                store(
                        on,
                        at.token,
                        "-",
                        was[0],
                        Long.parseLong(was[1]),
                        Long.parseLong(was[2]),
                        at.needsLockDelay,
                        0,
                        now);
            }
        } else if (isBarred ? at.owner.equals(step) : isFree(at) || !mayVanish(at)) {
            if (isBarred) {
                vanished.put(lock, new VanishedHolder(at.token, Long.MAX_VALUE));
            }
            store(
                    on,
                    at.token,
                    "-",
                    LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID,
                    PAUSE_MARKER_OPERATION,
                    PAUSE_MARKER_LEASE_MILLIS,
                    at.needsLockDelay || isBarred,
                    0,
                    now);
        } else if (at.attempt.equals(step)) {
            String displaced = at.attempt + ',' + at.sequenceNumber + ',' + at.leaseMillis;
            store(
                    on,
                    at.token,
                    displaced,
                    LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID,
                    PAUSE_MARKER_OPERATION,
                    PAUSE_MARKER_LEASE_MILLIS,
                    at.needsLockDelay,
                    0,
                    now);
        }
    }

    private Reply register(Request.Register lockRequest, long now) {
        Waiters queue = queues.get(lockRequest.lock());
        Map<String, Long> roster = queue != null
                ? queue.expiryByWaiter
                : rosters.computeIfAbsent(lockRequest.lock(), _ -> new TreeMap<>());
        roster.values().removeIf(until -> until < now);
        if (!lockRequest.entry().isEmpty()) {
            String name = lockRequest.entry().substring(0, lockRequest.entry().indexOf(' ') + 1);
            boolean isNew = !roster.containsKey(lockRequest.entry());
            roster.keySet().removeIf(entry -> entry.startsWith(name));
            roster.put(lockRequest.entry(), now + lockRequest.millis());
            if (isNew) { // The script publishes an empty text. A roster's subscribers read neither.
                publisher.accept(
                        lockRequest.lock(),
                        new Reply.Observed(new LockRecord(LockRecord.FREE_LOCK_ATTEMPT_ID, 0, 0), 0, 0));
            }
        }
        Map<String, Long> left = new TreeMap<>(roster);
        left.replaceAll((_, until) -> until - now);
        return new Reply.Listed(left);
    }

    private Reply observe(Request.Observe lockRequest, long now) {
        int rank = 0;
        if (!lockRequest.waiter().isEmpty()) {
            Waiters queue = queues.computeIfAbsent(lockRequest.lock(), _ -> new Waiters());
            if (queue.expiresAt <= now) {
                queue.expiryByWaiter.clear();
            }
            queue.expiryByWaiter.put(lockRequest.waiter(), now + lockRequest.waiterMillis());
            queue.expiresAt = now + WAITER_TTL_MILLIS;
            queue.expiryByWaiter.values().removeIf(until -> until < now);
            rank = queue.expiryByWaiter.headMap(lockRequest.waiter()).size();
        }
        Entry at = entry(lockRequest.lock(), now);
        return new Reply.Observed(new LockRecord(at.attempt, at.sequenceNumber, at.leaseMillis), at.token, rank);
    }

    private String newestPlace(String lock, String name, long now) {
        Waiters queue = queues.get(lock);
        boolean isCluster = name.startsWith(".");
        return queue == null || queue.expiresAt <= now
                ? ""
                : (isCluster ? queue.expiryByWaiter.keySet() : queue.expiryByWaiter.descendingKeySet())
                        .stream()
                                .filter(waiter ->
                                        waiter.contains("@") && waiter.endsWith(isCluster ? name : "@" + name))
                                .findFirst()
                                .orElse("");
    }

    private void leaveQueue(String lock, String waiter) {
        Waiters queue = queues.get(lock);
        if (queue != null) {
            queue.expiryByWaiter.remove(waiter);
        }
    }

    private void raiseGreatestToken(long number) {
        greatestToken = Math.max(greatestToken, number);
    }

    private void store(
            Request.OnLock lockRequest,
            long number,
            String owner,
            String attempt,
            long sequenceNumber,
            long lease,
            boolean needsLockDelay,
            long keep,
            long now) {
        long stays = attempt.equals(LockRecord.BLOCKED_AFTER_RELEASE_ATTEMPT_ID) ? keep : rules.keepMillis(keep);
        long expiresAt = keep == 0 ? Long.MAX_VALUE : now + stays;
        entries.put(
                lockRequest.lock(),
                new Entry(number, owner, attempt, sequenceNumber, lease, needsLockDelay, now, expiresAt));
        publisher.accept(
                lockRequest.lock(), new Reply.Observed(new LockRecord(attempt, sequenceNumber, lease), number, 0));
    }

    private Reply status(Request.Status lockRequest) {
        if (isAdmitted()) {
            return new Reply.Admitted(runId, generation(), greatestToken);
        }
        if (nonce == null) {
            nonce = lockRequest.nonce();
        }
        return new Reply.PossibleDataLoss(runId, nonce, generation(), greatestToken, marker != null && marker.durable);
    }

    private Reply readmit(Request.Readmit lockRequest) {
        Marker known = marker;
        if (known == null || isAdmitted() || !rules.mayReadmit(known.durable)) {
            return new Reply.NoVote("it need not be admitted again");
        }
        if (!rules.matchesRememberedState(known.generation, greatestToken, lockRequest)) {
            return new Reply.NoVote("it was rolled back");
        }
        marker = new Marker(runId, known.generation, known.floor, known.durable);
        nonce = null;
        return new Reply.Done();
    }

    private Reply admit(Request.Admit lockRequest) {
        if (isAdmitted() || nonce == null || !rules.isObservedDataLoss(runId, nonce, lockRequest)) {
            return new Reply.NoVote("it changed meanwhile");
        }
        long floor = Math.max(lockRequest.tokenFloor(), greatestToken);
        marker = new Marker(runId, lockRequest.nonce(), floor, lockRequest.durable());
        greatestToken = floor;
        nonce = null;
        return new Reply.Done();
    }
}
