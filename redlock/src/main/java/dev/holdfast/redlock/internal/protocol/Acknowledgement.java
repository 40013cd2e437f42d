package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import org.jspecify.annotations.Nullable;

/**
 * A Redis node's confirmation of an acquisition, commit or renewal, which counts as its vote for a limited time.
 *
 * @param sentAt when the request was sent
 * @param validityNanos for how many nanoseconds after {@code sentAt} the vote counts
 * @param voter the server that voted; null if Holdfast manages the Redis nodes itself
 */
public record Acknowledgement(
        Tick sentAt, long validityNanos, @Nullable Voter voter) {}
