package dev.holdfast.jdbc;

import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Tracks, for each thread, the connections that it has obtained from one DataSource and not yet closed. */
final class HeldConnections {

    /**
     * The current thread's connections. The references are weak, because a connection may be closed by another thread,
     * or never.
     */
    @SuppressWarnings("ThreadLocalUsage") // Each DataSource tracks its connections separately.
    private final ThreadLocal<@Nullable List<WeakReference<HeldConnection>>> threadConnections = new ThreadLocal<>();

    void add(HeldConnection connection) {
        List<WeakReference<HeldConnection>> open = new ArrayList<>(pruneAndGetRemaining());
        open.add(new WeakReference<>(connection));
        threadConnections.set(open);
    }

    List<HeldConnection> forCurrentThread() {
        return pruneAndGetRemaining().stream()
                .map(WeakReference::get)
                .filter(Objects::nonNull)
                .toList();
    }

    /**
     * Returns the current thread's connections if they all point to the same database, and otherwise an empty list.
     * With a routing DataSource they can point to different ones, and then only a new connection reveals which database
     * the application has currently selected.
     */
    List<HeldConnection> forCurrentThreadIfAllUseSameDatabase() {
        List<HeldConnection> all = forCurrentThread();
        return all.size() < 2
                        || all.stream()
                                        .map(HeldConnection::databaseId)
                                        .distinct()
                                        .count()
                                == 1
                ? all
                : List.of();
    }

    /**
     * Removes this thread's connections that were closed, garbage-collected or used by another thread, and returns the
     * remaining ones.
     */
    List<WeakReference<HeldConnection>> pruneAndGetRemaining() {
        List<WeakReference<HeldConnection>> open =
                Objects.requireNonNullElseGet(threadConnections.get(), ArrayList::new);
        open.removeIf(reference -> {
            HeldConnection connection = reference.get();
            return connection == null || !connection.isOpenAndUsedOnlyByOwnerThread();
        });
        if (open.isEmpty()) {
            threadConnections.remove();
        }
        return open;
    }
}
