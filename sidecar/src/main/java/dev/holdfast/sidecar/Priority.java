package dev.holdfast.sidecar;

import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.pod.StartPolicy;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/** Sets this pod's priority for one Leader lock to the lowest that any cause asks for. Thread-safe, and never blocks. */
final class Priority {

    private final Election election;
    private final StartPolicy start;
    private Standing ofPod = Standing.WORKS;
    private Standing ofWorkers = Standing.WORKS;
    private Standing ofCpu = Standing.WORKS;

    Priority(Election election, StartPolicy start) {
        this.election = election;
        this.start = start;
    }

    /** What the pod's containers show. */
    synchronized void onPod(Standing now) {
        ofPod = now;
        apply();
    }

    synchronized void onWorkers(WorkerReport report) {
        Optional<Standing> now = start.priorityFor(report);
        if (now.isPresent()) {
            ofWorkers = now.get();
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
