/*
 * A lock provider for ShedLock.
 *
 * Earlier releases of this jar were automatic modules. For compatibility, the module keeps that name and stays open to
 * reflection.
 */
open module holdfast.shedlock {
    requires transitive holdfast.client;
    requires transitive net.javacrumbs.shedlock.core;
    requires static org.jspecify;

    exports dev.holdfast.shedlock;
}
