package dev.holdfast.contract;

/** How a lock is acquired, as its resource and its file spell it. */
public enum LockMode {
    /** Every sidecar campaigns for the lock. */
    Leader,
    /** Applications acquire keys of the lock. */
    Mutex,
    /** The pods whose applications ask divide the shards of the lock among them. */
    Shards
}
