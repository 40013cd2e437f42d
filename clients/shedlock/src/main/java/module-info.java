/*
 * A lock provider for ShedLock.
 *
 * Released programs know this jar as an automatic module. So it keeps that name, and is open to reflection.
 */
open module holdfast.shedlock {
    requires transitive holdfast.client;
    requires transitive net.javacrumbs.shedlock.core;
    requires static org.jspecify;

    exports dev.holdfast.shedlock;
}
