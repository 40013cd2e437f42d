package dev.holdfast.sidecar.workers;

import java.time.Duration;

/** Notices that the workers of one lock crash again and again. Times are in nanoseconds. */
final class Crashes {

    /** As long as a kubelet remembers the crash of a container. */
    private static final long MEMORY = Duration.ofMinutes(10).toNanos();

    private Last last = new Last("", 0, false);
    private Last before = last;

    private record Last(String worker, long forgottenAt, boolean isRepeated) {}

    /** Returns whether this crash follows another one. */
    boolean add(String worker, long now) {
        before = last;
        last = new Last(worker, now + MEMORY, now < before.forgottenAt);
        return last.isRepeated;
    }

    /** This worker lives, so it had only closed its connection. */
    void retract(String worker) {
        if (last.worker.equals(worker)) {
            last = before;
        }
    }

    /** Until when the pod counts as being in a crash loop; 0 if it is in none. */
    long loopEnd() {
        return last.isRepeated ? last.forgottenAt : 0;
    }
}
