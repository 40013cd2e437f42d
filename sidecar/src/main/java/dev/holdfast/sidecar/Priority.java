package dev.holdfast.sidecar;

import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.util.Collections;
import java.util.List;

/** Sets this pod's priority for one Leader lock to the lowest that any cause asks for. Thread-safe, and never blocks. */
final class Priority {

    private final Election election;
    private final boolean startsWhenHeld;
    private Standing ofPod = Standing.WORKS;
    private Standing ofWorkers = Standing.WORKS;
    private Standing ofCpu = Standing.WORKS;

    Priority(Election election, boolean startsWhenHeld) {
        this.election = election;
        this.startsWhenHeld = startsWhenHeld;
    }

    /** What the pod's containers show. */
    synchronized void onPod(Standing now) {
        ofPod = now;
        apply();
    }

    /** With WhenHeld, workers count for nothing, because the pod's containers would run on without the lock. */
    synchronized void onWorkers(WorkerReport report) {
        if (!startsWhenHeld) {
            ofWorkers =
                    report.haveGone() ? Standing.FAILING : report.isCrashLooping() ? Standing.DEGRADED : Standing.WORKS;
            apply();
        }
    }

    synchronized void onStarved(boolean isStarved) {
        ofCpu = isStarved ? Standing.DEGRADED : Standing.WORKS;
        apply();
    }

    private void apply() {
        election.stand(Collections.max(List.of(ofPod, ofWorkers, ofCpu)));
    }
}
