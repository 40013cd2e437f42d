package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Lock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Limits which callers may wait for all slots of a lock with several holders, because each slot costs memory,
 * subscriptions and polls. For each lock name, one caller at a time may, in order of arrival. The others wait for one
 * slot until it is their turn. Permanent locks are few, so they have no limit. Only engine tasks use it.
 */
public final class SlotWatchLimiter {

    /** The number of slots that those callers may wait for together. Each needs up to 8 kB. */
    public static final int MAX_WATCHED_SLOTS = 1000;

    private final Map<String, Watcher> watchersByLockName = new HashMap<>();
    private final Set<Watcher> queued = new LinkedHashSet<>();
    private int watchedSlots;

    /** A caller that waits for a slot. */
    interface Watcher {
        Lock lock();

        /** Called when the turn of a caller that was refused at first has come. */
        void onMayWatchAllSlots();
    }

    /**
     * Returns whether the watcher may wait for all slots now. Otherwise {@link Watcher#onMayWatchAllSlots} is called
     * when it may.
     */
    boolean tryAcquire(Watcher watcher) {
        if (watcher.lock().permanent() || tryAdmit(watcher)) {
            return true;
        }
        queued.add(watcher);
        return false;
    }

    /** Forgets a watcher that has ended, and passes its turn on. */
    void release(Watcher watcher) {
        queued.remove(watcher);
        if (watchersByLockName.remove(watcher.lock().name(), watcher)) {
            watchedSlots -= watcher.lock().holders();
            List<Watcher> admitted = new ArrayList<>(1);
            queued.removeIf(next -> tryAdmit(next) && admitted.add(next));
            admitted.forEach(Watcher::onMayWatchAllSlots);
        }
    }

    private boolean tryAdmit(Watcher watcher) {
        Lock lock = watcher.lock();
        if (watchedSlots + lock.holders() > MAX_WATCHED_SLOTS
                || watchersByLockName.putIfAbsent(lock.name(), watcher) != null) {
            return false;
        }
        watchedSlots += lock.holders();
        return true;
    }
}
