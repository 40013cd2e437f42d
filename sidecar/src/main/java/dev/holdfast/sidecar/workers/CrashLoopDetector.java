package dev.holdfast.sidecar.workers;

import java.time.Duration;

/** Detects that the workers of one lock crash repeatedly. Times are in nanoseconds. */
final class CrashLoopDetector {

    /** Two crashes within this time are a crash loop. The kubelet remembers a container's crash for as long. */
    private static final long CRASH_WINDOW_NANOS = Duration.ofMinutes(10).toNanos();

    private Crash lastCrash = new Crash("", 0, false);
    private Crash previousCrash = lastCrash;

    private record Crash(String workerId, long windowEndNanos, boolean isRepeated) {}

    /** Records a crash. Returns whether it follows another one within {@link #CRASH_WINDOW_NANOS}. */
    boolean recordCrash(String worker, long now) {
        previousCrash = lastCrash;
        lastCrash = new Crash(worker, now + CRASH_WINDOW_NANOS, now < previousCrash.windowEndNanos);
        return lastCrash.isRepeated;
    }

    /** Undoes the last crash if it was this worker's. The worker has reconnected, so it had not crashed. */
    void retractCrash(String worker) {
        if (lastCrash.workerId.equals(worker)) {
            lastCrash = previousCrash;
        }
    }

    /** The time until which the pod counts as being in a crash loop; 0 if the last crash was not a repeated one. */
    long crashLoopEndNanos() {
        return lastCrash.isRepeated ? lastCrash.windowEndNanos : 0;
    }
}
