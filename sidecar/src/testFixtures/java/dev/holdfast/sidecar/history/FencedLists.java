package dev.holdfast.sidecar.history;

import dev.holdfast.sidecar.history.History.FinalContent;
import dev.holdfast.sidecar.history.History.Lease;
import dev.holdfast.sidecar.history.History.Written;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A resource that checks fencing tokens. It has one list per lock, which clients read and write as a whole. Without the
 * check, a late writer would undo the changes of a newer one. Thread-safe.
 */
final class FencedLists {

    private record FencedList(long token, List<String> entries) {}

    private final History history;
    private final Map<String, FencedList> lists = new HashMap<>();

    FencedLists(History history) {
        this.history = history;
    }

    /** Raises the fence before the read, as the guide on fencing tokens requires. */
    synchronized List<String> read(Lease lease) {
        FencedList now = lists.getOrDefault(lease.lock(), new FencedList(0, List.of()));
        lists.put(lease.lock(), new FencedList(Math.max(now.token, lease.token()), now.entries));
        return now.entries;
    }

    /** Refuses a writer whose token is below the fence. */
    synchronized void write(Lease lease, List<String> read, String entry) {
        FencedList now = lists.getOrDefault(lease.lock(), new FencedList(0, List.of()));
        if (lease.token() >= now.token) {
            List<String> entries = new ArrayList<>(read);
            entries.add(entry);
            lists.put(lease.lock(), new FencedList(lease.token(), List.copyOf(entries)));
            history.add(new Written(lease, entry, history.now()));
        }
    }

    /** Records the final content of the lists. */
    synchronized void close() {
        lists.forEach((lock, list) -> history.add(new FinalContent(lock, list.entries, history.now())));
    }
}
