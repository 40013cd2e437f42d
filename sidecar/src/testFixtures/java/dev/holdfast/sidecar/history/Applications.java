package dev.holdfast.sidecar.history;

import dev.holdfast.sidecar.history.Caller.TimedResponse;
import dev.holdfast.sidecar.history.History.Client;
import dev.holdfast.sidecar.history.History.Lease;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.Socket;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Applications in each pod, which follow the rules in {@code docs/plain-http.md}. Like real applications, they may
 * pause, stop, die or hang up at any moment.
 */
final class Applications implements AutoCloseable {

    private static final Duration ACQUIRE_TIMEOUT = Duration.ofSeconds(3);
    private static final int WORKERS = 3;

    private final History history;
    private final Caller caller;
    private final FencedLists lists;
    private final List<Pod> pods;
    private final Duration lease;
    private final Duration longLease;
    private final Random seeds;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final Queue<Future<?>> running = new ConcurrentLinkedQueue<>();
    private final Set<Lease> stopped = ConcurrentHashMap.newKeySet();
    private final AtomicInteger number = new AtomicInteger();
    private final Semaphore mayHangUp = new Semaphore(1, true);

    private interface Work {
        void once(Random random) throws IOException, InterruptedException;
    }

    Applications(History history, List<Pod> pods, Duration lease, Duration longLease, long seed) {
        this.history = history;
        this.caller = new Caller(history);
        this.lists = new FencedLists(history);
        this.pods = pods;
        this.lease = lease;
        this.longLease = longLease;
        this.seeds = new Random(seed);
    }

    void start() {
        for (Pod pod : pods) {
            for (String lock : List.of("boss", Pod.HANDOVER_LOCK, "crew", Pod.LONG_LEASE_LEADER_LOCK)) {
                repeat(random -> lead(pod, lock, random));
                repeat(random -> follow(pod, lock, random));
            }
            for (String lock : List.of("tasks", "rooms", Pod.LONG_LEASE_MUTEX_LOCK)) {
                repeat(random -> acquireAndHold(pod, lock, "a", random));
                repeat(random -> holdWithStream(pod, lock, "b", random));
            }
            repeat(random -> acquireAndHold(pod, "tools", "a", random));
            for (int i = 0; i < WORKERS; i++) {
                repeat(random -> new TeamWorker(history, caller, pod, "w" + number.incrementAndGet())
                        .runUntilCrash(random, lease.multipliedBy(3).dividedBy(2)));
            }
        }
        repeat(random -> {
            mayHangUp.acquire();
            try {
                hangUp(pods.get(random.nextInt(pods.size())), random);
            } finally {
                mayHangUp.release();
            }
        });
    }

    private void repeat(Work work) {
        Random random = new Random(seeds.nextLong());
        running.add(threads.submit(() -> {
            // A request that times out while it releases a key can hide the interrupt that ends this thread.
            while (!threads.isShutdown()) {
                try {
                    work.once(random);
                } catch (IOException _) {
                    // Its sidecar does not answer.
                }
                pause(random, 50);
            }
            return true;
        }));
    }

    private static void pause(Random random, long maxMillis) throws InterruptedException {
        Thread.sleep(1 + random.nextLong(maxMillis));
    }

    /** Requests the lock's state before each piece of work. */
    private void lead(Pod pod, String lock, Random random) throws IOException, InterruptedException {
        TimedResponse timedResponse = caller.get(pod, "/v1/locks/" + lock);
        Lease held = Caller.lease(lock, timedResponse.body());
        boolean handsOver = timedResponse.body().getBoolean("handingOver", false);
        if (held.token() == 0) {
            return;
        }
        if (stopped.contains(held) || random.nextInt(handsOver ? 20 : 80) == 0) {
            stop(pod, lock, held);
        } else if (caller.recordLease(new Client(pod.name, "poller", false), lock, timedResponse)) {
            write(pod, held, random);
        }
    }

    /** Stops the work, and then resigns. Does this again if the sidecar still holds the lock. */
    private void stop(Pod pod, String lock, Lease held) throws IOException, InterruptedException {
        stopped.add(held);
        history.add(new History.Stopped(held, history.now()));
        caller.post(pod, "/v1/locks/" + lock + "/resign", new JsonObject().put("fencingToken", held.token()));
    }

    /** Changes a list that checks fencing tokens. Sometimes pauses between the read and the write. */
    private void write(Pod pod, Lease held, Random random) throws InterruptedException {
        List<String> read = lists.read(held);
        if (random.nextInt(20) == 0) {
            pause(random, lease.toMillis() * 3 / 2);
        }
        lists.write(held, read, pod.name + " " + history.now());
    }

    /** Follows the events of a lock for as long as the stream lasts. */
    private void follow(Pod pod, String lock, Random random) throws IOException, InterruptedException {
        try (Follower follower = new Follower(history, caller, pod, lock, "/v1/locks/" + lock + "/events")) {
            while (follower.isOpen()) {
                follower.requestDeadline();
                pause(random, 100);
            }
        }
    }

    /** Holds a key with a stream for a while. */
    private void holdWithStream(Pod pod, String lock, String key, Random random)
            throws IOException, InterruptedException {
        String path = "/v1/locks/" + lock + "/keys/" + key + "/hold?wait=1s";
        try (Follower follower = new Follower(history, caller, pod, lock + "/" + key, path)) {
            for (int i = random.nextInt(20); i > 0 && follower.isOpen(); i--) {
                pause(random, 50);
                follower.requestDeadline();
            }
            follower.stop();
        }
    }

    /** Acquires a key, holds it for a while, and releases it or dies. */
    private void acquireAndHold(Pod pod, String lock, String key, Random random)
            throws IOException, InterruptedException {
        // If the sidecar renews the key of a dead application, only maxHold frees the key.
        boolean autoRenew = lock.equals("tasks") && random.nextBoolean();
        Duration length = lock.equals(Pod.LONG_LEASE_MUTEX_LOCK) ? longLease : lease;
        JsonObject terms = new JsonObject()
                .put("autoRenew", autoRenew)
                .put("requestId", "r" + number.incrementAndGet())
                .put("leaseDuration", length.toMillis() - random.nextInt(400) + "ms");
        if (random.nextInt(3) > 0) {
            terms.put("wait", "1s");
        } else {
            terms.put("waitFor", "vanished");
        }
        TimedResponse taken = acquire(pod, lock, key, terms);
        if (taken.token() == 0) {
            return;
        }
        Client client = new Client(pod.name, "caller", false);
        Lease held = Caller.lease(lock + "/" + key, taken.body());
        String path = "/v1/leases/" + taken.body().getString("leaseId");
        caller.recordLease(client, lock + "/" + key, taken);
        try {
            for (int i = random.nextInt(5); i > 0; i--) {
                TimedResponse kept = renew(pod, path, autoRenew, length);
                if (!caller.recordLease(client, lock + "/" + key, kept)) {
                    break;
                }
                write(pod, held, random);
                pause(random, lease.toMillis() / 3);
            }
        } finally {
            if (!autoRenew && random.nextInt(4) == 0) {
                history.add(new History.Abandoned(held, history.now()));
            } else {
                release(pod, lock + "/" + key, taken);
            }
        }
    }

    /** Tries for one lease, because a sidecar that restarts may resume the key. */
    private TimedResponse renew(Pod pod, String path, boolean autoRenew, Duration length)
            throws IOException, InterruptedException {
        long latest = history.now() + length.toNanos();
        while (true) {
            try {
                return autoRenew ? caller.get(pod, path) : caller.post(pod, path + "/renew", new JsonObject());
            } catch (IOException e) {
                if (history.now() > latest) {
                    throw e;
                }
                Thread.sleep(50);
            }
        }
    }

    /** Stops the work under a lease first, because the sidecar may release the key and die before it answers. */
    private void release(Pod pod, String lock, TimedResponse taken) throws IOException, InterruptedException {
        history.add(new History.Stopped(Caller.lease(lock, taken.body()), history.now()));
        caller.delete(pod, "/v1/leases/" + taken.body().getString("leaseId"));
    }

    private static String acquirePath(String lock, String key) {
        return "/v1/locks/" + lock + "/keys/" + key + "/acquire";
    }

    /** Repeats the request with the same request id if the first answer does not arrive. */
    private TimedResponse acquire(Pod pod, String lock, String key, JsonObject terms)
            throws IOException, InterruptedException {
        String path = acquirePath(lock, key);
        try {
            return caller.post(pod, path, terms, ACQUIRE_TIMEOUT);
        } catch (HttpTimeoutException _) {
            return caller.post(pod, path, terms, ACQUIRE_TIMEOUT);
        }
    }

    /** Requests a new key, which another pod may hold, and hangs up at about the time of the answer. */
    private void hangUp(Pod pod, Random random) throws IOException, InterruptedException {
        String key = "hung-up-" + number.incrementAndGet();
        Pod other = pods.get(random.nextInt(pods.size()));
        String before = random.nextBoolean()
                ? acquire(other, "rooms", key, new JsonObject()).body().getString("leaseId", "")
                : "";
        JsonObject terms = new JsonObject().put("autoRenew", true).put("wait", "1s");
        try (Socket _ = caller.sendWithoutReading(pod, acquirePath("rooms", key), terms)) {
            if (!before.isEmpty()) {
                pause(random, 20);
                caller.delete(other, "/v1/leases/" + before);
            }
            LockSupport.parkNanos(random.nextInt(4_000_000));
        }
        history.add(new History.HungUp("rooms/" + key, history.now()));
        running.add(threads.submit(() -> {
            // Asks each pod in turn, because some sidecars may still be starting.
            for (int i = 0; !isFree(pods.get(i % pods.size()), key); i++) {
                Thread.sleep(50);
            }
            return key;
        }));
    }

    private boolean isFree(Pod pod, String key) throws InterruptedException {
        try {
            TimedResponse taken = acquire(pod, "rooms", key, new JsonObject().put("wait", "1s"));
            caller.recordLease(new Client(pod.name, "finder", false), "rooms/" + key, taken);
            if (taken.token() != 0) {
                release(pod, "rooms/" + key, taken);
            }
            return taken.token() != 0;
        } catch (IOException _) {
            return false;
        }
    }

    /** Returns when the last caller has hung up. A later one could not start the check of its key after {@link #close}. */
    void stopHangUps() throws InterruptedException {
        mayHangUp.acquire();
    }

    /** Ends all applications. Fails if one of them has failed unexpectedly. */
    @Override
    public void close() {
        threads.shutdownNow();
        threads.close();
        lists.close();
        for (Future<?> each : running) {
            if (each.state() == Future.State.FAILED && !(each.exceptionNow() instanceof InterruptedException)) {
                throw new AssertionError("an application failed with " + each.exceptionNow(), each.exceptionNow());
            }
        }
    }
}
