package dev.holdfast.client;

/**
 * A framework's view of the calling thread's database transaction, with which the client keeps a key until the commit.
 * Each method runs on the thread that acquires or releases a key.
 *
 * @hidden Only for Holdfast's starter for Spring Boot.
 */
public interface ThreadTransactions {

    /** Returns whether this thread certainly has a transaction that may write, and that has yet to commit. */
    boolean isOpen();

    /** Runs the action when the {@linkplain #isOpen open} transaction has committed or rolled back. */
    void runAfterCompletion(Runnable action);

    /** Called before the application gets the lease of a key. If this throws, the key is released. */
    void keyAcquired(Lease lease);
}
