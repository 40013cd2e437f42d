package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.RedlockObserver;

/** An observer that also receives the replies of the Redis nodes. The rules of {@link RedlockObserver} apply. */
public interface InternalObserver extends RedlockObserver {

    /** Called with each reply to a request. The reply is {@link Reply.Unreachable} if the node did not respond in time. */
    void answered(int node, Request request, Reply reply, long took);
}
