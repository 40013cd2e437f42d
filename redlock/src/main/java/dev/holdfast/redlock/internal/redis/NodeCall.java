package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.Handshake.AdmissionMarker;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * One Redis command, which gets one reply. It carries a batch of lock requests, one request about the node itself,
 * or a subscription change.
 */
final class NodeCall {
    final List<PendingRequest> requests;
    final @Nullable AdmissionMarker admissionMarker;
    private final @Nullable Command subscriptionCommand;
    final @Nullable String channel;
    boolean sendScriptSource;
    Functions.MemoryMode memoryMode = Functions.MemoryMode.NORMAL;

    NodeCall(List<PendingRequest> requests, @Nullable AdmissionMarker admissionMarker) {
        this.requests = requests;
        this.admissionMarker = admissionMarker;
        this.subscriptionCommand = null;
        this.channel = null;
    }

    NodeCall(Command command, String channel) {
        this.requests = List.of();
        this.admissionMarker = null;
        this.subscriptionCommand = command;
        this.channel = channel;
    }

    boolean hasLockRequests() {
        return !requests.isEmpty() && requests.getFirst().request instanceof Request.OnLock;
    }

    CommandArguments encode(Scripts scripts) {
        if (subscriptionCommand != null && channel != null) {
            return new CommandArguments(subscriptionCommand).add(channel);
        }
        List<Request.OnLock> onLocks = new ArrayList<>(requests.size());
        for (PendingRequest pendingRequest : requests) {
            if (pendingRequest.request instanceof Request.OnLock onLock) {
                onLocks.add(onLock);
            }
        }
        return admissionMarker == null || onLocks.isEmpty()
                ? scripts.encodeStatusOrAdmissionRequest(requests.getFirst().request, sendScriptSource)
                : scripts.encodeLockRequests(onLocks, admissionMarker, sendScriptSource, memoryMode);
    }
}
