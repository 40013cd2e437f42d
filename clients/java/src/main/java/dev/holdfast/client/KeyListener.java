package dev.holdfast.client;

/**
 * Lets a framework check the state of a thread that acquires or releases a key, such as an open transaction. Both methods
 * run on that thread, and must neither block nor throw.
 */
public interface KeyListener {

    /** The caller is about to get this lease. */
    void acquired(Lease lease);

    /** This lease is about to be released. */
    void releasing(Lease lease);
}
