package dev.holdfast.redlock.internal;

/** A misconfiguration of the addresses of external Redis nodes, which the simulation injects. */
enum AddressMisconfiguration {
    NONE,
    /** In one cluster, one address leads to another server for every second host. */
    ONE_DIFFERS,
    /** In the second of two clusters, any number of addresses lead to other servers. */
    LISTS_DIFFER,
    /** One name moves back and forth between servers that keep running. */
    ONE_NAME_MOVES,
    /** Any number of names move to new servers at once, and the old servers keep running. */
    NAMES_MOVE,
    /** Each connection to some addresses reaches one of two servers. */
    SEVERAL_SERVERS,
    /** A server gets a replica, fails over to it and back, and so loses writes without a restart. */
    REPLICA;

    /** Nothing can show these two mistakes on a single node, because the servers have no other node in common. */
    int minNodes() {
        return this == ONE_DIFFERS || this == ONE_NAME_MOVES ? 3 : 1;
    }
}
