package dev.holdfast.e2e;

import java.time.Duration;

/**
 * One response in which a pod reported that it holds the lock.
 *
 * @param at when the answer arrived, as a reading of {@link System#nanoTime}
 */
record Observation(String pod, long token, long at) {

    Duration since(long began) {
        return Duration.ofNanos(at - began);
    }
}
