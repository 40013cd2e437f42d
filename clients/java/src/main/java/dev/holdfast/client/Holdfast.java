package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.URI;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The client of a pod's Holdfast sidecar. It runs work in one pod at a time, among all pods that name the same lock.
 * The sidecar holds the lock, and this client interrupts the work before another pod can hold it.
 *
 * <p>One client is enough for a process. Thread-safe. If the sidecar does not respond, for example because it is
 * restarting, each call retries for ten seconds, or for its own wait if that is longer. A call with a {@code timeout}
 * retries only for that long.
 */
public final class Holdfast implements AutoCloseable {

    private static final Logger LOG = System.getLogger(Holdfast.class.getName());

    /**
     * How long a request is retried while the sidecar is unavailable, unless its call has a longer wait or a timeout.
     */
    static final Duration DEFAULT_RETRY_TIMEOUT = Duration.ofSeconds(10);

    private static final Duration MIN_TIME_LOCKED_AFTER_RELEASE = Duration.ofSeconds(1);
    private static final Duration MAX_TIME_LOCKED_AFTER_RELEASE = Duration.ofHours(24);
    static final Duration RETRY_DELAY = Duration.ofMillis(200);

    final TimeSource clock;
    final KeyQueues keyQueues;
    final PodKeyLimiter podKeyLimiter;
    private final Sidecar sidecar;
    private final ScheduledThreadPoolExecutor timer;
    private final Map<String, Leader> leadersByLock = new ConcurrentHashMap<>();
    private final Map<String, ShardedLock> shardedLocksByName = new ConcurrentHashMap<>();
    private final Set<Lease> openLeases = ConcurrentHashMap.newKeySet();
    private final List<KeyListener> keyListeners = new CopyOnWriteArrayList<>();
    private volatile boolean isClosed;
    private volatile boolean exitsOnOverrun = true;

    Holdfast(Sidecar sidecar) {
        this(sidecar, TimeSource.SYSTEM);
    }

    Holdfast(Sidecar sidecar, TimeSource clock) {
        this.sidecar = sidecar;
        this.clock = clock;
        keyQueues = new KeyQueues(clock);
        podKeyLimiter = new PodKeyLimiter(clock);
        timer = new ScheduledThreadPoolExecutor(1, task -> {
            Thread thread = new Thread(task, "holdfast");
            thread.setDaemon(true);
            return thread;
        });
        timer.setRemoveOnCancelPolicy(true);
    }

    /**
     * Connects to the sidecar of this pod. The webhook sets its address in {@code HOLDFAST_URL}. Without that variable,
     * this uses port 4040.
     */
    public static Holdfast connect() {
        String url = System.getenv("HOLDFAST_URL");
        return connect(URI.create(url == null || url.isBlank() ? "http://127.0.0.1:4040" : url.strip()));
    }

    /**
     * Connects to the sidecar at an address such as {@code http://127.0.0.1:4040}. The client never uses a proxy.
     *
     * @throws IllegalArgumentException if the address lacks {@code http://} or a host
     */
    public static Holdfast connect(URI sidecar) {
        return new Holdfast(new HttpSidecar(sidecar));
    }

    /**
     * Sets whether the process exits if the work of a leader or a shard overruns, which it does by default. Work
     * overruns if it still runs at the end of its validity, or one second after its interrupt if that is later. The
     * client then logs why, and halts the JVM with the exit code 70 and without shutdown hooks. Keys and
     * {@link InMemoryLocks} never cause an exit.
     *
     * <p>Pass false only if all writes of that work are fenced, because it then continues beside the next holder's. The
     * setting applies to work that starts after this call.
     *
     * @return this client
     */
    public Holdfast exitOnOverrun(boolean exits) {
        exitsOnOverrun = exits;
        return this;
    }

    boolean exitsOnOverrun() {
        return exitsOnOverrun && !isInMemory();
    }

    /**
     * Runs work while this process holds a key, and releases the key afterwards. The client renews the key until the
     * work ends. If the key is lost, the client interrupts the thread before another process can hold the key.
     *
     * <p>Begin and commit transactions inside the work, because one that began earlier commits after the release.
     *
     * @param lock a DistributedLock of mode Mutex, which this pod names
     * @param key any text that is not empty, such as the id of an order. If it is too long for the sidecar, the client
     *     uses {@code sha256:} and the SHA-256 of its UTF-8 bytes in hex.
     * @param wait how long to wait while another process holds the key. With zero, this returns when that process
     *     renews the key, which takes up to a third of its lease. If that process releases the key or has crashed, this
     *     call takes it. So it does not skip a job that runs elsewhere; {@link #tryWithKey} and {@link #once} do.
     * @return whether the work has run; false if another process held the key the whole time
     * @throws LeaseLostException if the key was lost before the work had ended
     * @throws HoldfastException if the sidecar rejected the call, or did not respond
     * @throws IllegalStateException if this thread already runs work for the key, so that it would wait for itself
     */
    public <E extends Exception> boolean withKey(String lock, String key, Duration wait, Work<E> work)
            throws E, InterruptedException {
        rejectReentrantCall(lock, KeyNames.hashIfTooLong(key));
        return runIfAcquired(acquire(lock, key, wait), work);
    }

    /**
     * Like {@link #withKey}, but returns false at once if another process holds the key. It never waits for a live
     * holder to release the key. If the holder has not renewed for a whole lease, and so has probably crashed, this
     * waits for up to one more lease, and then acquires the key.
     */
    public <E extends Exception> boolean tryWithKey(String lock, String key, Work<E> work)
            throws E, InterruptedException {
        rejectReentrantCall(lock, KeyNames.hashIfTooLong(key));
        return runIfAcquired(tryAcquire(lock, key), work);
    }

    /**
     * Like {@link #withKey}, but with a hard timeout, which also applies while the sidecar is unavailable and during
     * {@code lockDelay}. It can take 2.5 seconds to detect a frozen sidecar.
     *
     * @param timeout with zero, this waits only for a holder that has crashed, like {@link #tryWithKey(String, String,
     *     Work)}
     */
    public <E extends Exception> boolean tryWithKey(String lock, String key, Duration timeout, Work<E> work)
            throws E, InterruptedException {
        rejectReentrantCall(lock, KeyNames.hashIfTooLong(key));
        return runIfAcquired(tryAcquire(lock, key, timeout), work);
    }

    private static <E extends Exception> boolean runIfAcquired(Optional<Lease> acquired, Work<E> work) throws E {
        if (acquired.isEmpty()) {
            return false;
        }
        try (Lease lease = acquired.get()) {
            lease.run(work);
        }
        return true;
    }

    /**
     * Like {@link #withKey}, but acquires several keys together, either all or none. Such calls never deadlock,
     * whatever the order of their keys.
     *
     * @param lock a DistributedLock of mode Mutex with one holder for each key
     * @param keys from 1 to 16 different keys
     * @param wait the total wait for all keys. To get the keys of a process that has crashed, wait for longer than a
     *     lease.
     * @return whether the work has run; false if another process held one of the keys
     * @throws LeaseLostException if a key was lost before the work had ended
     * @throws HoldfastException if the sidecar rejected the call, or did not respond
     * @throws IllegalStateException if this thread already runs work for one of the keys, so that it would wait for
     *     itself
     */
    public <E extends Exception> boolean withKeys(String lock, Collection<String> keys, Duration wait, KeysWork<E> work)
            throws E, InterruptedException {
        List<String> normalized =
                keys.stream().map(KeyNames::hashIfTooLong).distinct().toList();
        normalized.forEach(key -> rejectReentrantCall(lock, key));
        Optional<Lease> acquired = new KeyCall(
                        this,
                        sidecar,
                        lock,
                        lock + '/' + normalized,
                        normalized,
                        options -> sidecar.acquireAll(lock, normalized, options))
                .acquireAll(wait);
        if (acquired.isEmpty()) {
            return false;
        }
        try (Lease all = acquired.get()) {
            Map<String, Lease> leases = new LinkedHashMap<>();
            keys.forEach(key -> leases.put(
                    key,
                    all.newSingleKeyLease(
                            KeyNames.hashIfTooLong(key), KeyNames.fenceName(lock, KeyNames.hashIfTooLong(key)))));
            all.run(held -> work.run(leases));
        }
        return true;
    }

    private void rejectReentrantCall(String lock, String key) {
        String name = KeyNames.fenceName(lock, key);
        for (Lease lease : openLeases) {
            if (lease.wouldDeadlockCurrentThread(name)) {
                throw new IllegalStateException("this thread already holds " + name
                        + ", and would wait for itself; pass the lease to the inner work");
            }
        }
    }

    boolean currentThreadHoldsAnyKey() {
        return openLeases.stream().anyMatch(Lease::isKeyHeldByCurrentThread);
    }

    /**
     * Acquires a key and returns its lease, for work that cannot be passed as one callback. If the key is lost, no
     * thread is interrupted. So check {@link Lease#isHeld} before each step, or react to {@link Lease#lost}.
     *
     * @param key as for {@link #withKey}
     * @param wait as for {@link #withKey}
     * @return a lease that you must close; empty if another process held the key the whole time
     * @throws HoldfastException if the sidecar rejected the call, or did not respond
     */
    public Optional<Lease> acquire(String lock, String key, Duration wait) throws InterruptedException {
        return wait.isZero()
                ? newKeyCall(lock, key).acquireUnlessHolderRenews()
                : newKeyCall(lock, key).acquire(wait);
    }

    /** Like {@link #acquire}, but waits as {@link #tryWithKey(String, String, Work)} does. */
    public Optional<Lease> tryAcquire(String lock, String key) throws InterruptedException {
        return newKeyCall(lock, key).tryAcquire();
    }

    /** Like {@link #acquire}, but waits as {@link #tryWithKey(String, String, Duration, Work)} does. */
    public Optional<Lease> tryAcquire(String lock, String key, Duration timeout) throws InterruptedException {
        return newKeyCall(lock, key).tryAcquire(timeout);
    }

    private KeyCall newKeyCall(String lock, String key) {
        String normalized = KeyNames.hashIfTooLong(key);
        return new KeyCall(
                this,
                sidecar,
                lock,
                KeyNames.fenceName(lock, normalized),
                List.of(normalized),
                options -> sidecar.acquire(lock, normalized, options));
    }

    /**
     * Runs work once, even if many processes call this for the same key. Returns when this process or another one has
     * done the work. If the process that does it crashes or fails, one of the waiting processes does it.
     *
     * <p>{@code keepFor} counts from the release, not from the start, so a scheduled job with a fixed key skips its
     * next run when its duration plus {@code keepFor} exceeds its period. Give each due time its own key. Runs with
     * different keys can overlap; docs/scheduled-jobs.md shows how to prevent that.
     *
     * <p>The sidecar records that the work is done when it releases the key. The work can run again if that record is
     * never saved or is lost, for example:
     *
     * <ul>
     *   <li>The process crashes, or loses the key, before the release.
     *   <li>The sidecar does not confirm the release. This method then logs a warning, and still returns true.
     *   <li>Redis nodes without storage restart within {@code keepFor}: either all at once, or a majority while the
     *       operator is down.
     * </ul>
     *
     * <p>If work must never run twice, record that it is done in the same transaction as its results.
     *
     * @param lock a DistributedLock of mode Mutex, which this pod names. It must have {@code holders: 1}.
     * @param key the name of the work, such as {@code migrate-v42} or {@code report-2030-01-31T03:00:00Z}
     * @param keepFor how long the work counts as done, from one second to 24 hours. It must outlast the latest call for
     *     the same key.
     * @return whether this call has run the work
     * @throws LeaseLostException if the key was lost before the work had ended
     * @throws HoldfastException if the sidecar rejected the call, or did not respond. Also if the lock allows several
     *     holders; the key is then released, and the work has not run.
     * @throws IllegalStateException if this thread already runs work for the key, so that it would wait for itself
     */
    public <E extends Exception> boolean once(String lock, String key, Duration keepFor, Work<E> work)
            throws E, InterruptedException {
        validateKeepFor(keepFor);
        rejectReentrantCall(lock, KeyNames.hashIfTooLong(key));
        while (true) {
            QueuedCall.Result result = newKeyCall(lock, key).acquireInOneAttemptUnlessHolderRenews();
            Optional<Lease> acquired = result.lease();
            if (acquired.isPresent()) {
                try (Lease lease = acquired.get()) {
                    if (lease.allowsSeveralHolders()) {
                        throw new HoldfastException(
                                "once needs a lock with holders: 1, but " + lock + " allows several holders, so the"
                                        + " work could run in several pods; give the work a separate lock",
                                null);
                    }
                    lease.run(work);
                    if (!lease.release(keepFor)) {
                        LOG.log(
                                Level.WARNING,
                                "{0} of {1} is done, but the sidecar did not save that, so it may run again",
                                key,
                                lock);
                    }
                }
                return true;
            }
            KeyQueues.TimestampedRefusal refusal = result.refusal();
            if (refusal != null && refusal.response().isBlockedByKeepFor()) {
                return false;
            }
            Thread.sleep(RETRY_DELAY.toMillis()); // Another process is doing the work, so try again.
        }
    }

    static void validateKeepFor(Duration keepFor) {
        if (keepFor.compareTo(MIN_TIME_LOCKED_AFTER_RELEASE) < 0
                || keepFor.compareTo(MAX_TIME_LOCKED_AFTER_RELEASE) > 0) {
            throw new IllegalArgumentException("keepFor is " + keepFor + "; use one second to 24 hours");
        }
    }

    /**
     * Returns the object with which this process takes part in a lock's leader election.
     *
     * @param lock a DistributedLock of mode Leader, which this pod names
     */
    public Leader leader(String lock) {
        return leadersByLock.computeIfAbsent(lock, name -> new Leader(name, this, sidecar));
    }

    /**
     * Returns the object with which this process runs work for its share of a lock's shards.
     *
     * @param lock a DistributedLock of mode Shards, which this pod names
     */
    public ShardedLock shards(String lock) {
        return shardedLocksByName.computeIfAbsent(lock, name -> new ShardedLock(name, this, sidecar));
    }

    /**
     * Returns the state of each lock of this pod, for monitoring. The HTTP API has the same states: {@code Leading},
     * {@code Following}, {@code Serving}, {@code OtherShardCount}, and {@code NoQuorum} if fewer than a majority of the
     * Redis nodes can grant leases.
     *
     * @throws HoldfastException if the sidecar does not respond within two seconds
     */
    public Map<String, String> states() {
        try {
            return sidecar.lockStates().orTimeout(2, TimeUnit.SECONDS).join();
        } catch (CompletionException e) {
            throw new HoldfastException("the sidecar does not answer: " + e.getCause(), e.getCause());
        }
    }

    /**
     * Returns whether {@link InMemoryLocks} has created this client. In that case every lock exists, and
     * {@link #states} is empty.
     */
    public boolean isInMemory() {
        return !(sidecar instanceof HttpSidecar);
    }

    /** Adds a listener for all keys that this client acquires from now on. */
    public void addKeyListener(KeyListener listener) {
        keyListeners.add(listener);
    }

    void notifyKeyListeners(Lease lease) {
        if (!keyListeners.isEmpty()) {
            lease.setBeforeReleaseAction(() -> keyListeners.forEach(listener -> listener.releasing(lease)));
            keyListeners.forEach(listener -> listener.acquired(lease));
        }
    }

    /**
     * Closes the client, and interrupts all work that runs under its leases. Each lease is still renewed until its work
     * has ended, and is then released.
     */
    @Override
    public void close() {
        // Set isClosed first, so that a concurrently acquired lease is also told to stop: it is either in openLeases
        // already, or newLease sees the flag.
        isClosed = true;
        openLeases.forEach(Lease::notifyClientClosed);
        leadersByLock.values().forEach(Leader::wakeWorkerToPollNow);
        shardedLocksByName.values().forEach(ShardedLock::wakeWorkerToPollNow);
        timer.setKeepAliveTime(1, TimeUnit.SECONDS);
        timer.allowCoreThreadTimeOut(true); // The timer's thread exits after the last lease is closed.
        sidecar.close();
    }

    boolean isClosed() {
        return isClosed;
    }

    /**
     * Retries a request until the sidecar responds, without a time limit. It logs a warning about every ten seconds.
     */
    TimestampedResponse sendUntilResponse(String lock, Supplier<CompletableFuture<Response>> request)
            throws InterruptedException {
        while (true) {
            try {
                return sendWithRetries(lock, request);
            } catch (HoldfastException e) {
                if (!(e.getCause() instanceof IOException)) {
                    throw e;
                }
                LOG.log(Level.WARNING, "{0}: {1}", lock, e.getMessage());
            }
        }
    }

    /** Retries a request until the sidecar responds, for ten seconds at most. */
    TimestampedResponse sendWithRetries(String lock, Supplier<CompletableFuture<Response>> request)
            throws InterruptedException {
        return sendWithRetries(lock, request, DEFAULT_RETRY_TIMEOUT, () -> RETRY_DELAY, CompletableFuture::get);
    }

    /** A strategy for blocking until the response to one request has arrived. */
    interface ResponseAwaiter {
        Response await(CompletableFuture<Response> call) throws InterruptedException, ExecutionException;
    }

    /**
     * Sends a request, and retries it after each {@link IOException}.
     *
     * @param retryTimeout how long to retry. Even after this timeout, a failure within the first {@link #RETRY_DELAY}
     *     is retried, because the sidecar may only have closed an idle connection.
     * @param retryDelay supplies the delay before each retry
     * @throws HoldfastException if a retry cannot help, if the time is over, or if the client is closed
     */
    TimestampedResponse sendWithRetries(
            String lock,
            Supplier<CompletableFuture<Response>> request,
            Duration retryTimeout,
            Supplier<Duration> retryDelay,
            ResponseAwaiter awaiter)
            throws InterruptedException {
        if (lock.isEmpty()) {
            throw new HoldfastException("the name of the lock is empty; name a DistributedLock of this pod", null);
        }
        long startedAtNanos = clock.nanoTime();
        while (true) {
            if (isClosed()) {
                throw new HoldfastException("this client was closed", null);
            }
            long sentAtNanos = clock.nanoTime();
            CompletableFuture<Response> call = request.get();
            try {
                return new TimestampedResponse(awaiter.await(call), sentAtNanos);
            } catch (InterruptedException e) {
                call.cancel(true);
                // If a grant arrived before the cancellation, release it, because the caller will never see it.
                call.thenAccept(answer -> {
                    if (answer instanceof Held held) {
                        sidecar.release(lock, held, Duration.ZERO);
                    }
                });
                throw e;
            } catch (ExecutionException e) {
                Throwable cause = Objects.requireNonNull(e.getCause());
                Duration elapsed = Duration.ofNanos(clock.nanoTime() - startedAtNanos);
                boolean isRetryable = cause instanceof IOException;
                if (!isRetryable || (elapsed.compareTo(retryTimeout) > 0 && elapsed.compareTo(RETRY_DELAY) > 0)) {
                    throw new HoldfastException(String.valueOf(cause.getMessage()), cause);
                }
            }
            clock.sleep(retryDelay.get());
        }
    }

    /** Creates the lease of one or several keys, and starts to renew it. */
    Lease newRenewingLease(String lock, String name, Held held, long sentAtNanos) {
        Lease lease = newLease(name, held, sentAtNanos, keepFor -> sidecar.release(lock, held, keepFor));
        lease.startRenewing(sidecar, lock);
        return lease;
    }

    /**
     * Creates a lease without starting renewals. The lease of a leadership or a shard needs none, because each poll of
     * the lock extends it.
     */
    Lease newLease(String name, Held held, long sentAtNanos, Function<Duration, CompletableFuture<Response>> releaser) {
        Lease lease = new Lease(name, held, sentAtNanos, releaser, timer, openLeases);
        if (isClosed) {
            lease.notifyClientClosed();
        }
        return lease;
    }

    /**
     * A response of the sidecar, with the time of its request.
     *
     * @param sentAtNanos the {@link System#nanoTime} just before the request was sent, from which a granted validity counts
     */
    record TimestampedResponse(Response response, long sentAtNanos) {}
}
