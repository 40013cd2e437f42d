package dev.holdfast.sidecar.history;

import dev.holdfast.sidecar.faults.SidecarProcess;
import dev.holdfast.sidecar.history.Caller.TimedResponse;
import dev.holdfast.sidecar.history.History.Client;
import dev.holdfast.sidecar.history.History.Lease;
import dev.holdfast.sidecar.http.DedicatedConnection;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** One of a pod's workers for the lock {@link Pod#MULTI_WORKER_LOCK}, from its start until it crashes. It also freezes and resigns. */
final class TeamWorker {

    private static final String PATH = "/v1/locks/" + Pod.MULTI_WORKER_LOCK;
    private static final Lease NONE = new Lease(Pod.MULTI_WORKER_LOCK, 0);

    private final History history;
    private final Caller caller;
    private final Pod pod;
    private final Client client;
    private final String id;
    private Lease held = NONE;
    private Lease stopped = NONE;
    private @Nullable SidecarProcess connectedTo;
    private @Nullable DedicatedConnection connection;

    TeamWorker(History history, Caller caller, Pod pod, String id) {
        this.history = history;
        this.caller = caller;
        this.pod = pod;
        this.client = Client.worker(pod.name, id);
        this.id = id;
    }

    /** @param freeze longer than a lease */
    void runUntilCrash(Random random, Duration freeze) throws IOException, InterruptedException {
        try {
            for (boolean crashes = false; !crashes; ) {
                try {
                    TimedResponse timedResponse = poll();
                    int fate = timedResponse.token() == 0 ? -1 : random.nextInt(8);
                    crashes = fate == 0 || fate == 1;
                    if (fate == 2) {
                        Thread.sleep(freeze);
                    } else if (timedResponse.token() != 0 && (fate == 3 || held.equals(stopped))) {
                        resign();
                    } else if (!crashes) {
                        awaitEvent(timedResponse.body().getLong("pollAfterMs", 50L));
                    }
                } catch (IOException _) {
                    Thread.sleep(50); // Its sidecar does not respond.
                }
            }
        } finally {
            history.add(new History.Lost(client, held, history.now()));
            disconnect();
        }
    }

    private TimedResponse poll() throws IOException, InterruptedException {
        SidecarProcess sidecar = pod.sidecar();
        if (sidecar != connectedTo) {
            disconnect();
            connection = new DedicatedConnection(URI.create(sidecar.baseUrl() + PATH + "/events"), id);
            connectedTo = sidecar;
        }
        TimedResponse timedResponse = caller.asWorker(id, held.token()).get(pod, PATH);
        caller.recordLease(client, Pod.MULTI_WORKER_LOCK, timedResponse);
        held = new Lease(Pod.MULTI_WORKER_LOCK, timedResponse.token());
        return timedResponse;
    }

    /** It does this again if the request fails, and the next response still has the term. */
    private void resign() throws IOException, InterruptedException {
        stopped = held;
        history.add(new History.Stopped(held, history.now()));
        caller.asWorker(id, 0).post(pod, PATH + "/resign", new JsonObject().put("fencingToken", held.token()));
    }

    private void awaitEvent(long millis) throws IOException, InterruptedException {
        long until = history.now() + Duration.ofMillis(millis).toNanos();
        while (history.now() < until && connection != null && !connection.hasEvent()) {
            Thread.sleep(20);
        }
    }

    private void disconnect() throws IOException {
        if (connection != null) {
            connection.close();
        }
    }
}
