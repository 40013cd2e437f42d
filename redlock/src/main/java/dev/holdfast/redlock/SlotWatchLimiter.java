package dev.holdfast.redlock;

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
final class SlotWatchLimiter {

    /** The number of slots that those callers may wait for together. Each needs about 3 kB. */
    static final int MAX_WATCHED_SLOTS = 2500;

    private final Map<String, SlotSearch> watchersByLockName = new HashMap<>();
    private final Set<SlotSearch> queued = new LinkedHashSet<>();
    private int watchedSlots;

    /**
     * Returns whether the search may wait for all slots now. Otherwise {@link SlotSearch#onMayWatchAllSlots} is called
     * when it may.
     */
    boolean tryAcquire(SlotSearch search) {
        if (search.lock().permanent() || tryAdmit(search)) {
            return true;
        }
        queued.add(search);
        return false;
    }

    /** Forgets a search that has ended, and passes its turn on. */
    void release(SlotSearch search) {
        queued.remove(search);
        if (watchersByLockName.remove(search.lock().name(), search)) {
            watchedSlots -= search.lock().holders();
            List<SlotSearch> admitted = new ArrayList<>(1);
            queued.removeIf(next -> tryAdmit(next) && admitted.add(next));
            admitted.forEach(SlotSearch::onMayWatchAllSlots);
        }
    }

    private boolean tryAdmit(SlotSearch search) {
        Lock lock = search.lock();
        if (watchedSlots + lock.holders() > MAX_WATCHED_SLOTS
                || watchersByLockName.putIfAbsent(lock.name(), search) != null) {
            return false;
        }
        watchedSlots += lock.holders();
        return true;
    }
}
