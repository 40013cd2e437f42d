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
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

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
    private static final int MAX_KEYS_PER_CALL = 16;

    final TimeSource clock;
    final KeyQueues keyQueues;
    final PodKeyLimiter podKeyLimiter;
    private final Sidecar sidecar;
    private final ScheduledThreadPoolExecutor timer;
    private final Map<String, Leader> leadersByLock;
    private final Map<String, ShardedLock> shardedLocksByName;
    private final Set<Lease> openLeases;
    private final Set<CompletableFuture<Response>> requestsToCancelOnClose;
    private final AtomicReference<@Nullable ThreadTransactions> threadTransactions;
    private final AtomicBoolean isClosed;
    private final AtomicBoolean exitsOnOverrun;

    /** The only state that a view from {@link #guardsRows} does not share. */
    private final boolean guardsRows;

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
        leadersByLock = new ConcurrentHashMap<>();
        shardedLocksByName = new ConcurrentHashMap<>();
        openLeases = ConcurrentHashMap.newKeySet();
        requestsToCancelOnClose = ConcurrentHashMap.newKeySet();
        threadTransactions = new AtomicReference<>();
        isClosed = new AtomicBoolean();
        exitsOnOverrun = new AtomicBoolean(true);
        guardsRows = true;
    }

    private Holdfast(Holdfast client, boolean guardsRows) {
        sidecar = client.sidecar;
        clock = client.clock;
        keyQueues = client.keyQueues;
        podKeyLimiter = client.podKeyLimiter;
        timer = client.timer;
        leadersByLock = client.leadersByLock;
        shardedLocksByName = client.shardedLocksByName;
        openLeases = client.openLeases;
        requestsToCancelOnClose = client.requestsToCancelOnClose;
        threadTransactions = client.threadTransactions;
        isClosed = client.isClosed;
        exitsOnOverrun = client.exitsOnOverrun;
        this.guardsRows = guardsRows;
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
        exitsOnOverrun.set(exits);
        return this;
    }

    boolean exitsOnOverrun() {
        return exitsOnOverrun.get() && !isInMemory();
    }

    /**
     * Returns a view of this client, for calls whose keys do or do not guard database rows. By default they do, so with
     * Spring Boot's starter, a key cannot end before the transaction of its thread. With false, the calls ignore
     * transactions and JPA sessions. This client is unchanged, but closing the view closes it.
     */
    public Holdfast guardsRows(boolean guardsRows) {
        return new Holdfast(this, guardsRows);
    }

    /**
     * Runs work while this process holds a key, and releases the key afterwards. The client renews the key until the
     * work ends. If the key is lost, the client interrupts the thread before another process can hold the key.
     *
     * <p>Begin and commit transactions inside the work, because one that began earlier commits after the release. With
     * Spring Boot's starter, this refuses to run in a writable transaction; see {@link #guardsRows}.
     *
     * @param lock a DistributedLock of mode Mutex, which this pod names
     * @param key any text that is not empty, such as the id of an order. If it is too long for the sidecar, the client
     *     uses {@code sha256:} and the SHA-256 of its UTF-8 bytes in hex.
     * @param wait how long to wait for a live holder. If the holder's renewal is overdue by then, the call waits for up
     *     to one more lease and the lock's {@code lockDelay}, and takes the key. With zero, this returns when that process
     *     renews the key, which takes up to a third of its lease. If that process releases the key or has crashed, this
     *     call takes it. So it does not skip a job that runs elsewhere; {@link #tryWithKey} and {@link #once} do.
     * @return whether the work has run; false if another process held the key the whole time
     * @throws LeaseLostException if the key was lost before the work had ended
     * @throws HoldfastException if the sidecar rejected the call, or did not respond
     * @throws IllegalStateException if this thread already runs work for the key, even on a lock with several holders, or
     *     is in a writable transaction
     */
    public <E extends Exception> boolean withKey(String lock, String key, Duration wait, Work<E> work)
            throws E, InterruptedException {
        return runIfAcquired(acquire(newCallForWork(lock, key), lock, key, wait), work);
    }

    /**
     * Like {@link #withKey}, but returns false at once if another process holds the key. It never waits for a live
     * holder to release the key. If the holder has not renewed for a whole lease, and so has probably crashed, this
     * waits for up to one more lease, and then acquires the key.
     */
    public <E extends Exception> boolean tryWithKey(String lock, String key, Work<E> work)
            throws E, InterruptedException {
        return runIfAcquired(newCallForWork(lock, key).tryAcquire(), work);
    }

    /**
     * Like {@link #withKey}, but with a hard timeout, which also applies while the sidecar is unavailable, while it takes over
     * from a crashed holder, and during {@code lockDelay}. So false does not prove that the holder is alive. The sidecar
     * completes the takeover in the background, which frees the key for a later call. It can take 2.5 seconds to detect a
     * frozen sidecar.
     *
     * @param timeout with zero, this waits only for a holder that has crashed, like {@link #tryWithKey(String, String,
     *     Work)}
     */
    public <E extends Exception> boolean tryWithKey(String lock, String key, Duration timeout, Work<E> work)
            throws E, InterruptedException {
        return runIfAcquired(newCallForWork(lock, key).tryAcquire(timeout), work);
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
     * @param wait the total wait for live holders of the keys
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
        if (normalized.isEmpty() || normalized.size() > MAX_KEYS_PER_CALL) {
            throw new HoldfastException(
                    "the request names " + normalized.size() + " keys; allowed: 1 to " + MAX_KEYS_PER_CALL + " (lock "
                            + Quoting.quote(lock) + ")",
                    null);
        }
        normalized.forEach(key -> rejectNestedCall(lock, key));
        rejectOpenTransaction(lock, normalized);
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
            keys.forEach(key -> leases.put(key, all.newSingleKeyLease(lock, KeyNames.hashIfTooLong(key))));
            all.run(held -> work.run(leases));
        }
        return true;
    }

    /**
     * Refuses a call that would certainly wait for its own thread. A lease without a callback is no such evidence,
     * because the thread may have passed it on.
     */
    private void rejectNestedCall(String lock, String key) {
        for (Lease lease : openLeases) {
            boolean awaitsCommit = lease.awaitsCommitOfCurrentThread();
            if ((awaitsCommit || lease.workRunner().isWorkOnCurrentThread())
                    && lease.hasKey(KeyNames.fenceName(lock, key))) {
                throw new IllegalStateException("this thread already holds " + Quoting.describeKeys(lock, List.of(key))
                        + (awaitsCommit
                                ? " until its transaction ends; acquire the key once, before the transaction begins"
                                : ", and a nested call would wait for itself; pass the lease to the inner work"));
            }
        }
    }

    private void rejectOpenTransaction(String lock, List<String> keys) throws InterruptedException {
        ThreadTransactions transactions = threadTransactions.get();
        if (guardsRows && transactions != null && transactions.isOpen() && !allowsSeveralHolders(lock, keys.get(0))) {
            throw new IllegalStateException(Quoting.describeKeys(lock, keys)
                    + " would be released before the open transaction commits, so an update could be lost; begin the"
                    + " transaction inside the work, or write @Locked on the @Transactional method. If the key guards no"
                    + " rows, make the call on holdfast.guardsRows(false)");
        }
    }

    /**
     * Queries the sidecar whether a key can have several holders.
     *
     * @throws HoldfastException if the sidecar rejected the query, or did not respond
     * @hidden Only for Holdfast's starter for Spring Boot.
     */
    public boolean allowsSeveralHolders(String lock, String key) throws InterruptedException {
        String normalized = KeyNames.hashIfTooLong(key);
        try {
            return sendWithRetries(
                            lock,
                            () -> sidecar.inspectKey(lock, normalized),
                            DEFAULT_RETRY_TIMEOUT,
                            () -> RETRY_DELAY,
                            CompletableFuture::get,
                            this::isClosedForCurrentThread)
                    .response()
                    .equals(new Response.KeyState(true));
        } catch (HoldfastException e) {
            throw e.about(Quoting.describeKeys(lock, List.of(normalized)));
        }
    }

    /**
     * Returns whether any thread holds a key through this client.
     *
     * @hidden Only for Holdfast's starter for Spring Boot.
     */
    public boolean holds(String lock, String key) {
        String name = KeyNames.fenceName(lock, KeyNames.hashIfTooLong(key));
        return openLeases.stream().anyMatch(lease -> lease.hasKey(name));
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
     * @throws IllegalStateException if this thread runs work for the key, as in {@link #withKey}
     */
    public Optional<Lease> acquire(String lock, String key, Duration wait) throws InterruptedException {
        return forgetWhenLost(acquire(newKeyCall(lock, key), lock, key, wait));
    }

    private Optional<Lease> acquire(KeyCall call, String lock, String key, Duration wait) throws InterruptedException {
        Optional<Lease> acquired = wait.isZero() ? call.acquireUnlessHolderRenews() : call.acquire(wait);
        if (acquired.isEmpty()) {
            String normalized = KeyNames.hashIfTooLong(key);
            String name = KeyNames.fenceName(lock, normalized);
            if (openLeases.stream().anyMatch(lease -> lease.isKeyHeldByCurrentThread() && lease.hasKey(name))) {
                LOG.log(
                        Level.WARNING,
                        "{0} is held by a lease that this thread has acquired; if this call is nested, it has waited for itself",
                        Quoting.describeKeys(lock, List.of(normalized)));
            }
        }
        return acquired;
    }

    /** Stops tracking a lease without a callback once it is lost, because the application may never close it. */
    private Optional<Lease> forgetWhenLost(Optional<Lease> acquired) {
        acquired.ifPresent(lease -> lease.runWhenClosedOrLost(() -> openLeases.remove(lease)));
        return acquired;
    }

    /** Like {@link #acquire}, but waits as {@link #tryWithKey(String, String, Work)} does. */
    public Optional<Lease> tryAcquire(String lock, String key) throws InterruptedException {
        return forgetWhenLost(newKeyCall(lock, key).tryAcquire());
    }

    /** Like {@link #acquire}, but waits as {@link #tryWithKey(String, String, Duration, Work)} does. */
    public Optional<Lease> tryAcquire(String lock, String key, Duration timeout) throws InterruptedException {
        return forgetWhenLost(newKeyCall(lock, key).tryAcquire(timeout));
    }

    /**
     * Acquires and pins a key, unless another holder has it. The limits of the times are those of
     * {@link PinnedKey#extend}.
     *
     * @throws HoldfastException if the sidecar is unavailable or too old, or the lock allows several holders
     * @hidden Only for Holdfast's provider for ShedLock.
     */
    public Optional<PinnedKey> tryPin(String lock, String key, Duration atMost, Duration atLeast)
            throws InterruptedException {
        String normalized = KeyNames.hashIfTooLong(key);
        Sidecar.PinTimes times = new Sidecar.PinTimes(atMost, atLeast);
        return newKeyCall(lock, normalized, options -> sidecar.acquirePinned(lock, normalized, options, times))
                .tryAcquireGrant()
                .map(grant -> new PinnedKey(this, sidecar, lock, normalized, grant, times));
    }

    /** Creates a call whose key is released when its work returns, and so before any transaction that is open now. */
    private KeyCall newCallForWork(String lock, String key) throws InterruptedException {
        KeyCall call = newKeyCall(lock, key);
        rejectOpenTransaction(lock, List.of(KeyNames.hashIfTooLong(key)));
        return call;
    }

    private KeyCall newKeyCall(String lock, String key) {
        String normalized = KeyNames.hashIfTooLong(key);
        rejectNestedCall(lock, normalized);
        return newKeyCall(lock, normalized, options -> sidecar.acquire(lock, normalized, options));
    }

    private KeyCall newKeyCall(
            String lock, String normalizedKey, Function<Sidecar.WaitOptions, CompletableFuture<Response>> sender) {
        return new KeyCall(
                this, sidecar, lock, KeyNames.fenceName(lock, normalizedKey), List.of(normalizedKey), sender);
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
        KeyCall call = newCallForWork(lock, key);
        while (true) {
            QueuedCall.Result result = call.acquireInOneAttemptUnlessHolderRenews();
            Optional<Lease> acquired = result.lease();
            if (acquired.isPresent()) {
                try (Lease lease = acquired.get()) {
                    if (lease.allowsSeveralHolders()) {
                        throw new HoldfastException(
                                        "once needs a lock with holders: 1, but " + lock
                                                + " allows several holders, so the"
                                                + " work could run in several pods; give the work a separate lock",
                                        null)
                                .about(Quoting.describeKeys(lock, List.of(key)));
                    }
                    lease.run(work);
                    if (!lease.release(keepFor)) {
                        LOG.log(
                                Level.WARNING,
                                "{0} is done, but the sidecar did not save that, so it may run again",
                                Quoting.describeKeys(lock, List.of(key)));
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

    /**
     * Lets this client see the transactions of the threads that call it.
     *
     * @hidden Only for Holdfast's starter for Spring Boot.
     */
    public void setThreadTransactions(ThreadTransactions transactions) {
        threadTransactions.set(transactions);
    }

    /** Runs the action when this thread's writable transaction has ended, or at once if it has none. */
    void runAfterThreadTransaction(Runnable action) {
        ThreadTransactions transactions = threadTransactions.get();
        if (guardsRows && transactions != null && transactions.isOpen()) {
            transactions.runAfterCompletion(action);
        } else {
            action.run();
        }
    }

    void joinThreadTransactions(Lease lease) {
        ThreadTransactions transactions = threadTransactions.get();
        if (transactions == null || !guardsRows || lease.allowsSeveralHolders()) {
            return;
        }
        try {
            transactions.keyAcquired(lease);
        } catch (RuntimeException | Error e) {
            lease.close();
            throw e;
        }
        lease.delayReleaseUntilCommitIn(transactions);
    }

    /**
     * Returns a stage that completes when the callbacks that other threads now run under keys have ended, and their keys
     * are released.
     *
     * @hidden Only for Holdfast's starter for Spring Boot.
     */
    public CompletionStage<Void> whenWorkUnderKeysHasEnded() {
        return CompletableFuture.allOf(openLeases.stream()
                .filter(lease -> lease.isKey() && lease.workRunner().isWorkOnOtherThread())
                .map(Lease::releaseEnded)
                .toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Closes the client, and returns without waiting. The work of leaders and shards is interrupted, and keeps its lock
     * until it has ended. Work that holds a key continues: the key is renewed until it is released, and the thread that
     * has acquired it can acquire other keys. All other calls for keys, also waiting ones, throw
     * {@link HoldfastException}.
     */
    @Override
    public void close() {
        // Set isClosed first, so that a concurrent lease or request is also ended: it is either in its set already, or
        // sees the flag after it was added.
        isClosed.set(true);
        requestsToCancelOnClose.forEach(request -> request.cancel(true));
        openLeases.forEach(Lease::notifyClientClosed);
        leadersByLock.values().forEach(Leader::wakeWorkerToPollNow);
        shardedLocksByName.values().forEach(ShardedLock::wakeWorkerToPollNow);
        timer.setKeepAliveTime(1, TimeUnit.SECONDS);
        timer.allowCoreThreadTimeOut(true); // The timer's thread exits after the last lease is closed.
        sidecar.close();
    }

    boolean isClosed() {
        return isClosed.get();
    }

    /** Returns whether this thread may no longer acquire keys. A thread that holds one may, to finish its work. */
    boolean isClosedForCurrentThread() {
        return isClosed() && !currentThreadHoldsAnyKey();
    }

    /** Lets {@link #close} cancel an acquire request of this thread, unless the thread holds a key. */
    @SuppressWarnings("UndefinedEquals") // The set compares the requests by identity, as intended.
    CompletableFuture<Response> cancelOnClose(CompletableFuture<Response> request) {
        if (!currentThreadHoldsAnyKey()) {
            requestsToCancelOnClose.add(request);
            request.whenComplete((response, failure) -> requestsToCancelOnClose.remove(request));
            if (isClosed()) {
                request.cancel(true);
            }
        }
        return request;
    }

    static HoldfastException closedError() {
        return new HoldfastException("this client was closed", null);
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
        return sendWithRetries(
                lock, request, DEFAULT_RETRY_TIMEOUT, () -> RETRY_DELAY, CompletableFuture::get, this::isClosed);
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
            ResponseAwaiter awaiter,
            BooleanSupplier isClosedForCaller)
            throws InterruptedException {
        if (lock.isEmpty()) {
            throw new HoldfastException("the name of the lock is empty; name a DistributedLock of this pod", null);
        }
        long startedAtNanos = clock.nanoTime();
        while (true) {
            if (isClosedForCaller.getAsBoolean()) {
                throw closedError();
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
                if (cause instanceof CancellationException cancelled) {
                    throw cancelled;
                }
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
    Lease newRenewingLease(String lock, String name, String description, Held held, long sentAtNanos) {
        Lease lease = new Lease(
                name,
                description,
                held,
                sentAtNanos,
                keepFor -> sidecar.release(lock, held, keepFor),
                timer,
                openLeases);
        lease.startRenewing(sidecar, lock);
        return lease;
    }

    /**
     * Creates a lease without starting renewals. The lease of a leadership or a shard needs none, because each poll of
     * the lock extends it.
     */
    Lease newLease(String name, Held held, long sentAtNanos, Function<Duration, CompletableFuture<Response>> releaser) {
        Lease lease = new Lease(name, name, held, sentAtNanos, releaser, timer, openLeases);
        if (isClosed()) {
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
