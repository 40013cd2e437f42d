package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/**
 * A selector thread that reads the replies of all Redis nodes of a set. The nodes reply at about the same time, so one
 * thread wakes up less often than one per node would. The thread runs only while there is a connection. Thread-safe.
 */
final class ReplyReader {

    private @Nullable Selector selector;

    /**
     * Registers a channel for reading until it is closed, and starts the thread if necessary.
     *
     * @param onReadable must neither block nor throw, and must read only a limited amount, because the other nodes wait
     *     for it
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

    /**
     * Wakes up the selector. Call it after closing a channel, because the socket stays open until the selector has
     * noticed that.
     */
    synchronized void onClosed() {
        if (selector != null) {
            selector.wakeup();
        }
    }

    private void run(Selector own) {
        try (own) {
            while (isNeeded(own)) {
                Thread.interrupted(); // Clear an interrupt from a callback, or select would never block again.
                own.select(key -> ((Runnable) key.attachment()).run());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            giveUp(own); // After a failure, the connections time out, and new ones start a new thread.
        }
    }

    /**
     * Whether any channel is still open. If not, it detaches the selector, so that the thread can exit. It checks each
     * key, because a closed channel keeps its key until the next selection, which would then block forever.
     */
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
