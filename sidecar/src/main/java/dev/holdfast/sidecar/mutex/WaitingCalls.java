package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The calls that wait for the keys of one lock, and for how long each key has been blocked. A key is blocked while
 * calls with a {@code wait} keep waiting or timing out, and see no new holder. Thread-safe, and never blocks.
 */
final class WaitingCalls {

    /** How long a key is remembered after its last call has timed out, because that caller may try again. */
    private static final Duration RETENTION = Duration.ofMinutes(1);

    private final Supplier<Tick> clock;
    private final int maxKeys;

    /** Ordered by last use, oldest first. */
    private final Map<Key, Entry> entries = new LinkedHashMap<>(16, 0.75f, true);

    /**
     * Creates an empty list.
     *
     * @param maxKeys beyond this number of keys, the oldest one for which no call waits is forgotten
     */
    WaitingCalls(Supplier<Tick> clock, int maxKeys) {
        this.clock = clock;
        this.maxKeys = maxKeys;
    }

    /** Records that the call was refused and now waits. */
    synchronized void onRefusal(KeyWait call, Acquisition refusal) {
        Tick now = clock.get();
        Entry entry = entries.get(call.key());
        if (entry == null || entry.isExpired(now)) {
            entry = new Entry(now);
            entries.put(call.key(), entry);
        }
        entry.calls.add(call);
        entry.observe(call, refusal, now);
        if (entries.size() > maxKeys) {
            entries.entrySet().stream()
                    .filter(each -> each.getValue().calls.isEmpty())
                    .findFirst()
                    .ifPresent(oldest -> entries.remove(oldest.getKey()));
        }
    }

    /** Records that the call has acquired its key, or has stopped waiting. */
    synchronized void onResult(KeyWait call, Acquisition result) {
        Entry entry = entries.get(call.key());
        if (entry == null) {
            return;
        }
        entry.calls.remove(call);
        if (result instanceof Acquisition.Acquired || result instanceof Acquisition.Kept) {
            entry.holder = null;
        } else {
            entry.observe(call, result, clock.get());
        }
        if (entry.calls.isEmpty() && entry.holder == null) {
            entries.remove(call.key());
        }
    }

    synchronized List<KeyWait> calls() {
        return entries.values().stream().flatMap(entry -> entry.calls.stream()).toList();
    }

    synchronized List<WaitingKey> keys() {
        Tick now = clock.get();
        entries.values().removeIf(entry -> entry.isExpired(now));
        return entries.entrySet().stream()
                .map(entry -> entry.getValue().describe(entry.getKey(), now))
                .toList();
    }

    private static final class Entry {
        private final Set<KeyWait> calls = new HashSet<>(2);

        /** The holder with the greatest token so far, in any slot; null if the key is not blocked. */
        private @Nullable Holder holder;

        private Tick blockedSince;
        private Tick lastBlockedAt;

        Entry(Tick now) {
            blockedSince = now;
            lastBlockedAt = now;
        }

        boolean isExpired(Tick now) {
            return calls.isEmpty() && now.leastSince(lastBlockedAt) > RETENTION.toNanos();
        }

        void observe(KeyWait call, Acquisition refusal, Tick now) {
            if (call.waitsForLiveHolder()) {
                call.holders().forEach(seen -> observe(seen, now));
                if (refusal instanceof Acquisition.HeldByAnother held) {
                    observe(held.holder(), now);
                }
            }
        }

        private void observe(Holder seen, Tick now) {
            if (seen.token() > (holder == null ? 0 : holder.token())) {
                holder = seen;
                blockedSince = now;
            }
            lastBlockedAt = now;
        }

        WaitingKey describe(Key key, Tick now) {
            calls.stream()
                    .filter(KeyWait::waitsForLiveHolder)
                    .flatMap(KeyWait::holders)
                    .forEach(seen -> observe(seen, now));
            long blockedNanos = holder == null ? 0 : Math.max(0, lastBlockedAt.leastSince(blockedSince));
            return new WaitingKey(key, calls.size(), Duration.ofNanos(blockedNanos), Optional.ofNullable(holder));
        }
    }
}
