package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Acquisition.Holder;
import java.time.Duration;
import java.util.Optional;

/**
 * A key for which calls of this pod wait, or have recently timed out.
 *
 * @param calls how many requests wait for the key now
 * @param blockedFor for how long calls with a {@code wait} have been waiting or timing out without the key getting a
 *     new holder
 * @param holder the newest holder that those calls have seen
 */
public record WaitingKey(Key key, int calls, Duration blockedFor, Optional<Holder> holder) {}
