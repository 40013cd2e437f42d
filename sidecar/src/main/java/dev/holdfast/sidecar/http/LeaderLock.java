package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;

/** What the routes need of a lock of mode Leader. */
record LeaderLock(Election election, LockEvents events, LockWorkers workers) {

    /** The state for a response to a request without an id. Call it on the event loop. */
    Leadership promise() {
        return workers.promise(election);
    }

    /** For a request without an id, a hand-over is over while it waits only for a worker. */
    boolean isHeld() {
        return election.leadership() instanceof Leadership.Leading leading
                && (!leading.handingOver() || promise() instanceof Leadership.Leading);
    }
}
