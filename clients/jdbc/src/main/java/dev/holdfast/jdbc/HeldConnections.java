package dev.holdfast.jdbc;

import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The connections of one DataSource that each thread has got and not yet closed. */
final class HeldConnections {

    /** The references are weak, because another thread may close a connection, or none at all. */
    @SuppressWarnings("ThreadLocalUsage") // Each DataSource has its own.
    private final ThreadLocal<@Nullable List<WeakReference<HeldConnection>>> held = new ThreadLocal<>();

    void add(HeldConnection connection) {
        List<WeakReference<HeldConnection>> open = new ArrayList<>(prune());
        open.add(new WeakReference<>(connection));
        held.set(open);
    }

    List<HeldConnection> ofThisThread() {
        return prune().stream().map(WeakReference::get).filter(Objects::nonNull).toList();
    }

    /** Is empty if they lead to several databases, because only a new connection shows which one the application has chosen. */
    List<HeldConnection> ofOneDatabase() {
        List<HeldConnection> all = ofThisThread();
        return all.size() < 2
                        || all.stream().map(HeldConnection::database).distinct().count() == 1
                ? all
                : List.of();
    }

    /** Forgets the connections that this thread no longer holds, and returns the others. */
    List<WeakReference<HeldConnection>> prune() {
        List<WeakReference<HeldConnection>> open = Objects.requireNonNullElseGet(held.get(), ArrayList::new);
        open.removeIf(reference -> {
            HeldConnection connection = reference.get();
            return connection == null || !connection.isHeld();
        });
        if (open.isEmpty()) {
            held.remove();
        }
        return open;
    }
}
