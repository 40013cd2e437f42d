package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.Optional;
import java.util.function.BiConsumer;

/** A request that is waiting for its reply. */
final class PendingRequest {
    Request request;
    final BiConsumer<Reply, Optional<Voter>> onReply;
    final Stopwatch ageStopwatch;
    boolean isCompleted;

    PendingRequest(Request request, BiConsumer<Reply, Optional<Voter>> reply, Tick sent) {
        this.request = request;
        this.onReply = reply;
        this.ageStopwatch = new Stopwatch(sent);
    }
}
