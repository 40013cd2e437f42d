package dev.holdfast.contract;

/**
 * The mode of a lock, which determines how it is acquired. The constants are spelled as in the custom resource and the
 * lock file.
 */
public enum LockMode {
    /** Leader election: every sidecar campaigns for the lock. */
    Leader,
    /** Mutual exclusion per key: applications acquire individual keys of the lock. */
    Mutex,
    /** Sharding: the lock's shards are divided among the pods whose applications poll for them. */
    Shards
}
