package dev.holdfast.client;

/**
 * Lets a framework check the state of a thread that acquires or releases a key, such as an open transaction. Both methods
 * run on that thread, and must neither block nor throw.
 */
public interface KeyListener {

    /** Called after a key was acquired, just before the application gets its lease. */
    void acquired(Lease lease);

    /** Called just before the lease of a key is released. */
    void releasing(Lease lease);
}
