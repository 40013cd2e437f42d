package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.LockNode.Subscription;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * A membership list that is stored on all Redis nodes. Each process registers itself by writing an entry with a TTL,
 * and reads the list in the same request. If two processes register at the same time, at least one sees the other's
 * entry. The safety of leases does not depend on a roster. Thread-safe, and never blocks.
 */
public final class Roster implements AutoCloseable {

    private final Engine engine;
    private final String name;

    /** The subscriptions of {@link #watch}. Only engine tasks use this list. */
    private final List<Subscription> subscriptions = new ArrayList<>();

    Roster(Engine engine, String name) {
        this.engine = engine;
        this.name = name;
    }

    /**
     * Returns the name of the roster in which the operator lists the locks that this holder should hand over, because
     * Kubernetes cannot reach its pod. See {@link InternalRedlock#unreachableMarksRoster}.
     */
    public static String unreachableMarksRosterName(String holder) {
        return "#unreachable@" + holder;
    }

    /**
     * Writes this process's entry, and reads all entries from a quorum of nodes. The result is the union of their
     * replies. It may contain several versions of one process's entry, because a node may have missed a write.
     *
     * @param entry the entry, whose first word names the process; empty to read only
     * @param stays the entry's TTL; at most half an hour
     * @param onRead receives the remaining TTL of each entry in milliseconds, or empty if too few nodes responded. It
     *     runs once, on the {@link Environment}'s callback executor, within about half a second
     */
    public void register(String entry, Duration stays, Consumer<Optional<Map<String, Long>>> onRead) {
        register(entry, stays, onRead, () -> onRead.accept(Optional.empty()));
    }

    /**
     * Writes and reads like {@link #register(String, Duration, Consumer)}, and also reports when only the write has
     * succeeded. Redis nodes that are in quarantine after a data loss store the entry, but do not count for the read,
     * because they may have lost other processes' entries.
     *
     * @param onStored runs instead of {@code onRead} if a quorum has stored the entry, but too few nodes are out of
     *     quarantine for the read. A later read of a quorum finds this entry
     */
    public void register(
            String entry, Duration stays, Consumer<Optional<Map<String, Long>>> onRead, Runnable onStored) {
        Request request = new Request.Register(name, entry, stays.toMillis());
        engine.run(() -> {
            QuorumRead quorumRead = new QuorumRead(onRead, onStored);
            for (int node = 0; node < engine.nodeCount(); node++) {
                engine.send(node, request, quorumRead::onReply);
            }
        });
    }

    /**
     * Runs the callback whenever an entry may have been added, until {@link #close}. The expiry of an entry triggers no
     * call.
     */
    public void watch(Runnable onChange) {
        Runnable notify = () -> engine.runCallback(onChange);
        engine.run(() -> {
            for (int node = 0; node < engine.nodeCount(); node++) {
                subscriptions.add(engine.subscribe(node, name, notify, _ -> notify.run()));
            }
        });
    }

    /** Stops watching the roster. This process's entry stays until it expires. */
    @Override
    public void close() {
        engine.run(() -> {
            subscriptions.forEach(Subscription::cancel);
            subscriptions.clear();
        });
    }

    /** Merges the nodes' replies until a quorum has responded, or no longer can. */
    private final class QuorumRead {
        private final Consumer<Optional<Map<String, Long>>> onRead;
        private final Runnable onStored;
        private final Map<String, Long> entries = new TreeMap<>();
        private int pendingReplies = engine.nodeCount();
        private int successfulReadCount;
        private int writesStoredOnQuarantinedNodes;
        private boolean isDecided;

        QuorumRead(Consumer<Optional<Map<String, Long>>> onRead, Runnable onStored) {
            this.onRead = onRead;
            this.onStored = onStored;
        }

        void onReply(Reply reply) {
            if (isDecided) {
                return;
            }
            pendingReplies--;
            if (reply instanceof Reply.Listed listed) {
                listed.entries().forEach((entry, left) -> entries.merge(entry, left, Math::max));
                successfulReadCount++;
            } else if (reply.equals(Reply.NoVote.STORED)) {
                writesStoredOnQuarantinedNodes++;
            }
            if (successfulReadCount >= engine.quorum) {
                finishWithCallback(() -> onRead.accept(Optional.of(entries)));
            } else if (successfulReadCount + pendingReplies < engine.quorum
                    && successfulReadCount + writesStoredOnQuarantinedNodes >= engine.quorum) {
                finishWithCallback(onStored);
            } else if (successfulReadCount + writesStoredOnQuarantinedNodes + pendingReplies < engine.quorum) {
                finishWithCallback(() -> onRead.accept(Optional.empty()));
            }
        }

        private void finishWithCallback(Runnable callback) {
            isDecided = true;
            engine.runCallback(callback);
        }
    }
}
