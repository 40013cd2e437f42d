package dev.holdfast.benchmarks;

import java.io.IOException;

/** A contestant's client, with the two acquire operations that the benchmarks measure. */
interface LockClient extends AutoCloseable {
    /** Acquires a free lock without waiting. */
    HeldLock acquireFreeLock(String key) throws Exception;

    /** Waits until it acquires the lock, and keeps the lock alive until the release. */
    default HeldLock acquireBlocking(String key) throws Exception {
        throw new UnsupportedOperationException("this client cannot wait for " + key);
    }

    @Override
    void close() throws IOException;

    interface HeldLock {
        void release() throws Exception;
    }
}
