package dev.holdfast.sidecar.workers;

import java.time.Duration;

/** Detects that the workers of one lock crash repeatedly. Times are in nanoseconds. */
final class Crashes {

    /** Two crashes within this time are a crash loop. The kubelet remembers a container's crash for as long. */
    private static final long MEMORY = Duration.ofMinutes(10).toNanos();

    private Last last = new Last("", 0, false);
    private Last before = last;

    private record Last(String worker, long forgottenAt, boolean isRepeated) {}

    /** Records a crash. Returns whether it follows another one within {@link #MEMORY}. */
    boolean add(String worker, long now) {
        before = last;
        last = new Last(worker, now + MEMORY, now < before.forgottenAt);
        return last.isRepeated;
    }

    /** Undoes the last crash if it was this worker's. The worker has reconnected, so it had not crashed. */
    void retract(String worker) {
        if (last.worker.equals(worker)) {
            last = before;
        }
    }

    /** The time until which the pod counts as being in a crash loop; 0 if the last crash was not a repeated one. */
    long loopEnd() {
        return last.isRepeated ? last.forgottenAt : 0;
    }
}
