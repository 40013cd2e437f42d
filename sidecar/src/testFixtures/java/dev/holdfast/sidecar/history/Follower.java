package dev.holdfast.sidecar.history;

import dev.holdfast.sidecar.history.Caller.TimedResponse;
import dev.holdfast.sidecar.history.History.Client;
import dev.holdfast.sidecar.history.History.Lease;
import dev.holdfast.sidecar.history.History.Lost;
import dev.holdfast.sidecar.history.History.Stopped;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonObject;
import java.io.IOException;

/**
 * A test application that subscribes to an event stream. It stops working as soon as the stream reports the end of its
 * lease, or closes. It requests its deadline separately, because an event may have been buffered unread for a while.
 */
final class Follower implements AutoCloseable {

    private final History history;
    private final Caller caller;
    private final Pod pod;
    private final String lock;
    private final Client client;
    private final EventReader stream;
    private volatile JsonObject latest = new JsonObject();
    private volatile boolean open = true;

    /** Opens a stream, which reports the events of a Leader lock or holds a key. */
    Follower(History history, Caller caller, Pod pod, String lock, String path)
            throws IOException, InterruptedException {
        this.history = history;
        this.caller = caller;
        this.pod = pod;
        this.lock = lock;
        this.client = new Client(pod.name, "follower since %.3f s".formatted(history.now() / 1e9), true);
        this.stream = caller.stream(pod, path);
        Thread.ofVirtual().start(this::listen);
    }

    private void listen() {
        try {
            while (open) {
                EventReader.Event event = stream.next();
                if (!event.name().equals(":")) {
                    Lease before = lease();
                    latest = event.data();
                    if (before.token() != 0 && !before.equals(lease())) {
                        history.add(new Lost(client, before, history.now()));
                    }
                    open = !event.name().equals(EventReader.END_OF_STREAM);
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** The lease in the last event; its token is 0 if nothing is held. */
    private Lease lease() {
        return Caller.lease(lock, latest);
    }

    boolean isOpen() {
        return open;
    }

    /** Requests the deadline. Ignores the answer if the stream reports another lease. */
    void requestDeadline() throws IOException, InterruptedException {
        if (lease().token() != 0) {
            String leaseId = latest.getString("leaseId");
            TimedResponse timedResponse =
                    caller.get(pod, leaseId == null ? "/v1/locks/" + lock : "/v1/leases/" + leaseId);
            if (timedResponse.token() == lease().token()) {
                caller.recordLease(client, lock, timedResponse);
            }
        }
    }

    /** Stops the work before the end of the stream releases the key. */
    void stop() {
        if (lease().token() != 0) {
            history.add(new Stopped(lease(), history.now()));
        }
    }

    @Override
    public void close() throws IOException {
        stream.close();
    }
}
