package dev.holdfast.e2e;

import java.time.Duration;

/**
 * One response in which a pod reported that it holds the lock.
 *
 * @param atNanos when the answer arrived, as a reading of {@link System#nanoTime}
 */
record Observation(String pod, long token, long atNanos) {

    Duration since(long began) {
        return Duration.ofNanos(atNanos - began);
    }
}
