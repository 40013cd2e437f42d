package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/**
 * One thread that waits for the replies of all nodes of a set. They answer at about the same time, so it wakes up less
 * often than a thread for each node would. It runs only while there is a connection. Thread-safe.
 */
final class ReplyReader {

    private @Nullable Selector selector;

    /**
     * Watches a channel until it is closed.
     *
     * @param onReadable must neither block nor throw, and must read only a little, because the other nodes wait for it
     */
    synchronized void watch(SocketChannel channel, Runnable onReadable) throws IOException {
        if (selector == null) {
            Selector fresh = Selector.open();
            Thread.ofPlatform().daemon().name("holdfast-replies").start(() -> run(fresh));
            selector = fresh;
        }
        channel.register(selector, SelectionKey.OP_READ, onReadable);
        selector.wakeup();
    }

    /** Call it after closing a channel, whose socket stays open until the selector has noticed that. */
    synchronized void onClosed() {
        if (selector != null) {
            selector.wakeup();
        }
    }

    private void run(Selector own) {
        try (own) {
            while (isNeeded(own)) {
                Thread.interrupted(); // A callback may have set it, and the selector would never wait again.
                own.select(key -> ((Runnable) key.attachment()).run());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            giveUp(own); // After a failure the connections time out, and new ones start another thread.
        }
    }

    /** A closed channel keeps its key until the next selection, which would then wait for nothing. */
    private synchronized boolean isNeeded(Selector own) {
        for (SelectionKey key : own.keys()) {
            if (key.isValid()) {
                return true;
            }
        }
        giveUp(own);
        return false;
    }

    private synchronized void giveUp(Selector own) {
        if (own.equals(selector)) {
            selector = null;
        }
    }
}
