/* A lock provider for ShedLock. */
module holdfast.shedlock {
    requires transitive holdfast.client;
    requires transitive net.javacrumbs.shedlock.core;
    requires static org.jspecify;

    exports dev.holdfast.shedlock;
}
