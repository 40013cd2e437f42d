package dev.holdfast.redlock;

import dev.holdfast.redlock.Lease.Departure;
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
final class NodeState {

    /** The node refuses hints from this number on. */
    private static final long ABSURD = 1L << 52;

    private static final long WAITERS_STAY_MILLIS = 600_000;

    private static final long BAR_UNTIL = 4_102_444_800_000L;
    private static final long BAR_MILLIS = 315_360_000_000L;

    private final NodeRules rules;
    private final BiConsumer<String, Reply.Observed> publisher;
    private final Map<String, Entry> entries = new HashMap<>(4);
    private final Map<String, Waiters> queues = new HashMap<>(4);

    private final Map<String, Vanished> vanished = new HashMap<>(0);

    /** For each roster, until when each entry stays. */
    private final Map<String, Map<String, Long>> rosters = new HashMap<>(0);

    final ExternalState external;
    String run;
    private @Nullable Marker marker;
    private long max;
    private @Nullable String nonce;

    NodeState(NodeRules rules, String run, BiConsumer<String, Reply.Observed> publisher) {
        this.rules = rules;
        this.run = run;
        this.publisher = publisher;
        this.external = new ExternalState(this, rules);
    }

    /** The marker of an admitted node. */
    record Marker(String boot, String generation, long floor, boolean durable) {}

    /** A lock's entry, with its number and the record of the attempt that has the lock. */
    record Entry(
            long number,
            String owner,
            String attempt,
            long operation,
            long leaseMillis,
            boolean dirty,
            long writtenAt,
            long expiresAt) {}

    /** The token of a lock's last holder that vanished. */
    private record Vanished(long token, long expiresAt) {}

    private static final class Waiters {
        private final TreeMap<String, Long> staysUntil = new TreeMap<>();
        private long expiresAt;
    }

    boolean isAdmitted() {
        return marker != null && marker.boot.equals(run);
    }

    String generation() {
        return marker == null ? "" : marker.generation;
    }

    boolean isDurable() {
        return marker != null && marker.durable;
    }

    long max() {
        return max;
    }

    /** Admits the node, without a quarantine. */
    void beginGeneration(String generation, boolean durable) {
        marker = new Marker(run, generation, 0, durable);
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
            return new Entry(rules.absentNumber(max, floor), "-", LockRecord.FREE, 0, 0, false, now, 0);
        }
        if (!at.attempt.equals(LockRecord.FREE) && rules.hasLapsed(now - at.writtenAt, at.leaseMillis)) {
            at = new Entry(at.number, at.owner, LockRecord.FREE, 0, 0, at.dirty, at.writtenAt, at.expiresAt);
        }
        return at.number < floor
                ? new Entry(floor, "-", at.attempt, at.operation, at.leaseMillis, at.dirty, at.writtenAt, at.expiresAt)
                : at;
    }

    int waiting(String lock) {
        Waiters queue = queues.get(lock);
        return queue == null ? 0 : queue.staysUntil.size();
    }

    /** Restarts the server with all its data. */
    void restart(String newRun) {
        run = newRun;
        external.beginHistory();
    }

    void wipe() {
        entries.clear();
        vanished.clear();
        queues.clear();
        rosters.clear();
        marker = null;
        max = 0;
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
        NodeState copy = new NodeState(rules, run, publisher);
        copy.restore(this);
        return copy;
    }

    void restore(NodeState snapshot) {
        wipe();
        entries.putAll(snapshot.entries);
        vanished.putAll(snapshot.vanished);
        marker = snapshot.marker;
        max = snapshot.max;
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
        return ((Request.OnLock) request).inQuarantine(isSkipped ? new Reply.Done() : carryOut(request, now));
    }

    /** A request of a released client, or to an external node. */
    Reply apply(Request request, long now) {
        return request instanceof Request.OnLock onLock && !rules.mayVote(isAdmitted())
                ? new Reply.NoVote("not admitted: " + onLock.lock())
                : carryOut(request, now);
    }

    private Reply carryOut(Request request, long now) {
        return switch (request) {
            case Request.Acquire acquire -> acquire(acquire, now);
            case Request.Renew renew -> renew(renew, now);
            case Request.Commit commit -> commit(commit, now);
            case Request.Release release -> release(release, now);
            case Request.Keep keep -> keep(keep, now);
            case Request.Observe observe -> observe(observe, now);
            case Request.Enlist enlist -> enlist(enlist, now);
            case Request.Withdraw withdraw -> {
                leaveQueue(withdraw.lock(), withdraw.waiter());
                yield new Reply.Done();
            }
            case Request.Status status -> status(status);
            case Request.Readmit readmit -> readmit(readmit);
            case Request.Admit admit -> admit(admit);
        };
    }

    private boolean isTakeable(Entry at, Request.Witness witness) {
        return rules.isSameState(at.attempt, at.operation, witness)
                && rules.isWatchedLongEnough(at.leaseMillis, witness);
    }

    private static boolean isFree(Entry at) {
        return at.attempt.equals(LockRecord.FREE);
    }

    private static Reply held(Entry at) {
        return new Reply.Held(new LockRecord(at.attempt, at.operation, at.leaseMillis), at.number);
    }

    /** Whether the next holder waits for {@code lockDelay} if another attempt takes this lock over. */
    private static boolean mayVanish(Entry at) {
        return at.attempt.charAt(0) != '~' && !at.attempt.equals(LockRecord.KEPT);
    }

    private Reply acquire(Request.Acquire ask, long now) {
        Entry at = entry(ask.lock(), now);
        if (ask.hint() >= ABSURD) {
            return new Reply.NoVote("a number from a clock beyond the year 2112");
        }
        if (at.attempt.equals(ask.attempt())) {
            return new Reply.Stale();
        }
        boolean dirty = at.dirty;
        if (!isFree(at)) {
            boolean seen = isTakeable(at, ask.witness());
            boolean reserved = !ask.waiter().isEmpty() && at.attempt.equals("~" + ask.waiter());
            if (!seen && !reserved) {
                return held(at);
            }
            if (seen && mayVanish(at)) {
                dirty = true;
                markVanished(ask.lock(), at.number, ask.keepMillis(), now);
            }
        }
        leaveQueue(ask.lock(), ask.waiter());
        long number = Math.max(ask.hint(), at.number + 1);
        tie(number);
        long operation = rules.operation(0, ask.operation());
        store(ask, number, ask.attempt(), ask.attempt(), operation, ask.leaseMillis(), dirty, ask.keepMillis(), now);
        return new Reply.Granted(number, dirty);
    }

    private Reply renew(Request.Renew ask, long now) {
        Entry at = entry(ask.lock(), now);
        boolean dirty = at.dirty;
        boolean mine = at.attempt.equals(ask.attempt());
        if (mine) {
            if (!rules.isNewer(at.operation, ask.operation())) {
                return new Reply.Stale();
            }
        } else if (!isFree(at)) {
            if (!isTakeable(at, ask.witness())) {
                return held(at);
            }
            if (mayVanish(at)) {
                dirty = true;
                markVanished(ask.lock(), at.number, ask.keepMillis(), now);
            }
        }
        long number = at.number;
        String owner = at.owner;
        if (ask.token() > number && rules.renewalWritesToken()) {
            number = ask.token();
            owner = ask.attempt();
            tie(number);
        }
        long operation = rules.operation(mine ? at.operation : 0, ask.operation());
        store(ask, number, owner, ask.attempt(), operation, ask.leaseMillis(), dirty, ask.keepMillis(), now);
        return new Reply.Done();
    }

    private Reply commit(Request.Commit ask, long now) {
        Entry at = entry(ask.lock(), now);
        boolean mine = at.attempt.equals(ask.attempt());
        if (!rules.mayCommit(mine)) {
            return new Reply.Gone();
        }
        if (mine && !rules.isNewer(at.operation, ask.operation())) {
            return new Reply.Stale();
        }
        if (!rules.mayTie(ask.token(), at.number, at.owner.equals(ask.attempt()))) {
            return new Reply.Overtaken(at.number);
        }
        tie(ask.token());
        long operation = mine ? rules.operation(at.operation, ask.operation()) : at.operation;
        long lease = mine ? ask.leaseMillis() : at.leaseMillis;
        store(ask, ask.token(), ask.attempt(), at.attempt, operation, lease, at.dirty, ask.keepMillis(), now);
        return new Reply.Done();
    }

    private Reply release(Request.Release ask, long now) {
        Entry at = entry(ask.lock(), now);
        if (!at.attempt.equals(ask.attempt())) {
            return new Reply.Gone();
        }
        if (ask.departure() == Departure.VANISHED) {
            markVanished(ask.lock(), ask.token() == 0 ? at.number : ask.token(), ask.keepMillis(), now);
        }
        boolean isOutdated =
                ask.departure() == Departure.IN_ORDER && at.dirty && !clearVanished(ask.lock(), ask.token(), now);
        boolean dirty = isOutdated || rules.isDirtyAfter(ask.departure(), at.dirty);
        String successor = ask.successor().isEmpty() ? "" : newestPlace(ask.lock(), ask.successor(), now);
        if (successor.isEmpty()) {
            store(ask, at.number, "-", LockRecord.FREE, 0, 0, dirty, ask.keepMillis(), now);
        } else {
            String reserved = "~" + successor;
            store(ask, at.number, "-", reserved, ask.operation(), ask.reserveMillis(), dirty, ask.keepMillis(), now);
        }
        return new Reply.Done();
    }

    private Reply keep(Request.Keep ask, long now) {
        Entry at = entry(ask.lock(), now);
        if (!at.attempt.equals(ask.attempt())) {
            return new Reply.Gone();
        }
        boolean dirty = at.dirty && !clearVanished(ask.lock(), ask.token(), now);
        store(ask, at.number, "-", LockRecord.KEPT, ask.until(), ask.millis(), dirty, ask.millis(), now);
        return new Reply.Done();
    }

    private long lastVanished(String lock, long now) {
        Vanished last = vanished.get(lock);
        return last == null || last.expiresAt <= now ? -1 : last.token;
    }

    private void markVanished(String lock, long token, long keep, long now) {
        if (token > lastVanished(lock, now)) {
            vanished.put(lock, new Vanished(token, keep == 0 ? Long.MAX_VALUE : now + rules.keepMillis(keep)));
        }
    }

    /** Returns whether an orderly release with this token makes a dirty entry clean. */
    private boolean clearVanished(String lock, long token, long now) {
        boolean clears = rules.mayClear(token, lastVanished(lock, now));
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
    void bar(String lock, String step, long now) {
        Entry at = entry(lock, now);
        Request.OnLock on = new Request.Observe(lock, "", 0);
        boolean isBarred = at.attempt.equals(LockRecord.KEPT) && at.leaseMillis == BAR_MILLIS;
        if (step.equals("lift")) {
            if (isBarred) {
                String[] was = (at.owner.equals("-") ? "-,0,0" : at.owner).split(",", -1);
                store(on, at.number, "-", was[0], Long.parseLong(was[1]), Long.parseLong(was[2]), at.dirty, 0, now);
            }
        } else if (isBarred ? at.owner.equals(step) : isFree(at) || !mayVanish(at)) {
            if (isBarred) {
                vanished.put(lock, new Vanished(at.number, Long.MAX_VALUE));
            }
            store(on, at.number, "-", LockRecord.KEPT, BAR_UNTIL, BAR_MILLIS, at.dirty || isBarred, 0, now);
        } else if (at.attempt.equals(step)) {
            String displaced = at.attempt + ',' + at.operation + ',' + at.leaseMillis;
            store(on, at.number, displaced, LockRecord.KEPT, BAR_UNTIL, BAR_MILLIS, at.dirty, 0, now);
        }
    }

    private Reply enlist(Request.Enlist ask, long now) {
        Waiters queue = queues.get(ask.lock());
        Map<String, Long> roster =
                queue != null ? queue.staysUntil : rosters.computeIfAbsent(ask.lock(), _ -> new TreeMap<>());
        roster.values().removeIf(until -> until < now);
        if (!ask.entry().isEmpty()) {
            String name = ask.entry().substring(0, ask.entry().indexOf(' ') + 1);
            boolean isNew = !roster.containsKey(ask.entry());
            roster.keySet().removeIf(entry -> entry.startsWith(name));
            roster.put(ask.entry(), now + ask.millis());
            if (isNew) { // The script publishes an empty text. A roster's subscribers read neither.
                publisher.accept(ask.lock(), new Reply.Observed(new LockRecord(LockRecord.FREE, 0, 0), 0, 0));
            }
        }
        Map<String, Long> left = new TreeMap<>(roster);
        left.replaceAll((_, until) -> until - now);
        return new Reply.Listed(left);
    }

    private Reply observe(Request.Observe ask, long now) {
        int rank = 0;
        if (!ask.waiter().isEmpty()) {
            Waiters queue = queues.computeIfAbsent(ask.lock(), _ -> new Waiters());
            if (queue.expiresAt <= now) {
                queue.staysUntil.clear();
            }
            queue.staysUntil.put(ask.waiter(), now + ask.waiterMillis());
            queue.expiresAt = now + WAITERS_STAY_MILLIS;
            queue.staysUntil.values().removeIf(until -> until < now);
            rank = queue.staysUntil.headMap(ask.waiter()).size();
        }
        Entry at = entry(ask.lock(), now);
        return new Reply.Observed(new LockRecord(at.attempt, at.operation, at.leaseMillis), at.number, rank);
    }

    private String newestPlace(String lock, String name, long now) {
        Waiters queue = queues.get(lock);
        boolean isCluster = name.startsWith(".");
        return queue == null || queue.expiresAt <= now
                ? ""
                : (isCluster ? queue.staysUntil.keySet() : queue.staysUntil.descendingKeySet())
                        .stream()
                                .filter(waiter ->
                                        waiter.contains("@") && waiter.endsWith(isCluster ? name : "@" + name))
                                .findFirst()
                                .orElse("");
    }

    private void leaveQueue(String lock, String waiter) {
        Waiters queue = queues.get(lock);
        if (queue != null) {
            queue.staysUntil.remove(waiter);
        }
    }

    private void tie(long number) {
        max = Math.max(max, number);
    }

    private void store(
            Request.OnLock ask,
            long number,
            String owner,
            String attempt,
            long operation,
            long lease,
            boolean dirty,
            long keep,
            long now) {
        long stays = attempt.equals(LockRecord.KEPT) ? keep : rules.keepMillis(keep);
        long expiresAt = keep == 0 ? Long.MAX_VALUE : now + stays;
        entries.put(ask.lock(), new Entry(number, owner, attempt, operation, lease, dirty, now, expiresAt));
        publisher.accept(ask.lock(), new Reply.Observed(new LockRecord(attempt, operation, lease), number, 0));
    }

    private Reply status(Request.Status ask) {
        if (isAdmitted()) {
            return new Reply.Admitted(run, generation(), max);
        }
        if (nonce == null) {
            nonce = ask.nonce();
        }
        return new Reply.Forgotten(run, nonce, generation(), max, marker != null && marker.durable);
    }

    private Reply readmit(Request.Readmit ask) {
        Marker known = marker;
        if (known == null || isAdmitted() || !rules.mayReadmit(known.durable)) {
            return new Reply.NoVote("it need not be admitted again");
        }
        if (!rules.fitsMemory(known.generation, max, ask)) {
            return new Reply.NoVote("it was rolled back");
        }
        marker = new Marker(run, known.generation, known.floor, known.durable);
        nonce = null;
        return new Reply.Done();
    }

    private Reply admit(Request.Admit ask) {
        if (isAdmitted() || nonce == null || !rules.isWatchedLoss(run, nonce, ask)) {
            return new Reply.NoVote("it changed meanwhile");
        }
        long floor = Math.max(ask.floor(), max);
        marker = new Marker(run, ask.nonce(), floor, ask.durable());
        max = floor;
        nonce = null;
        return new Reply.Done();
    }
}
