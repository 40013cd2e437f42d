package dev.holdfast.redlock.internal;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.acquire.Attempt;
import dev.holdfast.redlock.internal.acquire.ContenderContext;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.acquire.LeaseResumption;
import dev.holdfast.redlock.internal.acquire.WaitMode;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.internal.admission.Membership;
import dev.holdfast.redlock.internal.admission.Quarantine;
import dev.holdfast.redlock.internal.lease.ClaimRegistry;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.lease.LeaseState;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.ExternalNode;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.InternalObserver;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.store.EngineLeaseStore;
import dev.holdfast.redlock.internal.store.SavedLeases;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * The implementation of {@link Redlock}, with the controls that only elections and the sidecar use. Thread-safe.
 *
 * <p>This class is only a facade. {@link Attempt} implements the algorithm, and {@link Engine} runs it.
 */
public final class InternalRedlock implements Redlock {

    /** A valid holder name. The length allows for a pod name, a dot and a cluster name. */
    private static final Pattern VALID_HOLDER_NAME = Pattern.compile("[\\x21-\\x7e&&[^@]]{1,317}");

    private static final Pattern VALID_CLUSTER_NAME = Pattern.compile("[a-z0-9][-a-z0-9]{0,62}");

    private final Optional<String> cluster;
    private final Engine engine;
    private final ClaimRegistry claimRegistry;
    private final ContenderContext contenderContext;
    private final QueueReader queueReader;
    private final LockReader lockReader;
    private final Quarantine quarantine;

    /**
     * Creates an engine. It does not end the quarantine of any Redis node until {@link #start}.
     *
     * @param nodes in order; 1, 3, 5, 7 or 9. The rules for external nodes apply if each is an {@link ExternalNode}
     * @param holder this process's holder name, which other processes see
     * @param longestLease the node set's {@code maxLeaseDuration}
     * @throws IllegalArgumentException for another number of nodes, or a name that cannot be stored
     */
    public InternalRedlock(
            List<LockNode> nodes,
            String holder,
            Duration longestLease,
            Environment environment,
            RedlockObserver observer) {
        this(
                nodes,
                holder,
                longestLease,
                environment,
                observer,
                SafetyRules.DEFAULT,
                Membership.CLUSTER_NAMES_OF_UNSHARED_SET);
    }

    /**
     * Creates an engine on external nodes that several clusters share. Its holder name on the nodes is
     * {@code <holder>.<cluster>}. A successor named {@code .<cluster>} means the first waiter of that cluster.
     *
     * @param clusters names without dots and commas, beginning with that of this process. A new set starts only when
     *     each of them has reached the same servers
     * @throws IllegalArgumentException also if there is no cluster
     */
    public static InternalRedlock across(
            List<String> clusters,
            List<LockNode> nodes,
            String holder,
            Duration longestLease,
            Environment environment,
            RedlockObserver observer) {
        if (holder.isEmpty()) {
            throw new IllegalArgumentException("the holder has no name; use the name of its pod or process");
        }
        String name = holder + '.' + validateClusters(clusters).getFirst();
        return new InternalRedlock(nodes, name, longestLease, environment, observer, SafetyRules.DEFAULT, clusters);
    }

    private static List<String> validateClusters(List<String> clusters) {
        if (clusters.isEmpty() || !clusters.stream().allMatch(VALID_CLUSTER_NAME.asMatchPredicate())) {
            throw new IllegalArgumentException("clusters " + clusters
                    + ": name at least one, each with up to 63 lower-case letters, digits and '-'");
        }
        return List.copyOf(clusters);
    }

    /**
     * Creates an engine with these safety rules, which tests can replace.
     *
     * @param clusters the clusters that share external nodes, beginning with that of this process
     */
    InternalRedlock(
            List<LockNode> nodes,
            String holder,
            Duration longestLease,
            Environment environment,
            RedlockObserver observer,
            SafetyRules rules,
            List<String> clusters) {
        if (nodes.size() % 2 == 0 || nodes.size() > 9) {
            throw new IllegalArgumentException(nodes.size() + " Redis nodes; use 1, 3, 5, 7 or 9");
        }
        if (!VALID_HOLDER_NAME.matcher(holder).matches()) {
            throw new IllegalArgumentException(
                    "holder name \"" + holder + "\": use 1 to 317 printable ASCII characters without spaces and @");
        }
        LeaseTiming.of(longestLease, environment.drift());
        Engine.ReplyObserver replyObserver =
                observer instanceof InternalObserver internal ? internal::answered : (_, _, _, _) -> {};
        this.engine = new Engine(nodes, longestLease, environment, rules, replyObserver);
        this.cluster = clusters.equals(Membership.CLUSTER_NAMES_OF_UNSHARED_SET)
                ? Optional.empty()
                : Optional.of(clusters.getFirst());
        this.claimRegistry = new ClaimRegistry(engine, holder, cluster.isPresent());
        this.contenderContext = new ContenderContext(engine, claimRegistry, observer);
        this.queueReader = new QueueReader(engine, claimRegistry, contenderContext.standbyPollThrottle);
        this.lockReader = new LockReader(engine);
        this.quarantine = new Quarantine(engine, clusters, contenderContext::pollNodeForAllWaiters);
        engine.setNodeRecheckHandler(quarantine::recheckStatus);
        engine.setCloseHandler(() -> {
            contenderContext.runCloseHandlers();
            claimRegistry.forceCompleteDrain();
        });
    }

    @Override
    public InternalRedlock start() {
        quarantine.start();
        claimRegistry
                .leaseStore()
                .ifPresent(leases -> engine.run(() -> leases.takeUnfinishedReleases()
                        .forEach(left -> LeaseResumption.finishInterruptedRelease(engine, claimRegistry, left))));
        return this;
    }

    /**
     * Enables persistence: stores the leases that callers {@linkplain InternalLease#save save}, and loads those of an earlier
     * process. Call it once, before {@link #start}. Leases of another node set, another list of nodes or another holder
     * are not resumed.
     *
     * @param saved the store, which the engines of several node sets may share
     * @param nodeSet the set's uid
     */
    public InternalRedlock keepIn(SavedLeases saved, String nodeSet) {
        claimRegistry.setLeaseStore(new EngineLeaseStore(saved, engine, nodeSet, claimRegistry.holderName));
        return this;
    }

    /**
     * Lets the operator shorten quarantines to the leases that are really in use. Call it before {@link #start}. It has
     * no effect on external nodes.
     */
    public InternalRedlock admitEarly(EarlyAdmission early) {
        engine.run(() -> quarantine.enableShortenedQuarantines(early));
        return this;
    }

    /**
     * Lists the leases that an earlier process saved for this node set, and that have not been resumed or dropped yet.
     */
    public List<SavedLeases.Entry> saved() {
        return claimRegistry
                .leaseStore()
                .map(EngineLeaseStore::listResumableLeases)
                .orElse(List.of());
    }

    /**
     * Creates a contender that resumes a {@linkplain #saved saved} lease when it is started. It waits for no node, and
     * works before {@link #start}. Its result is {@link Acquisition.Cancelled} if there is no such lease, or if it has
     * expired.
     *
     * <p>Otherwise the lease continues with its fencing token, its duration and its granted validity, and stays saved
     * with its note. The {@code maxHold} of {@code lock} counts from the original acquisition. If
     * {@link InternalLease#isPromising} is false, a hand-over had begun. In that case, call {@link InternalLease#stopPromising} again,
     * and release the lease as usual.
     *
     * @param slot the saved lease's slot, which {@code lock} may no longer have
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     */
    public InternalContender resume(Lock lock, int slot, Contender.Listener listener) {
        check(lock);
        return new InternalContender(contenderContext, lock, slot, listener);
    }

    /**
     * Erases the saved leases that no contender has begun to resume. They expire on the nodes.
     */
    public void dropSaved() {
        claimRegistry.leaseStore().ifPresent(leases -> engine.run(leases::eraseUnresumed));
    }

    /**
     * Renews each saved lease once, so that the next process has as much time as possible to resume it.
     *
     * @return completes when each renewal has succeeded or failed, within about half a second
     */
    public CompletableFuture<Void> renewAll() {
        return claimRegistry
                .leaseStore()
                .map(EngineLeaseStore::renewAll)
                .orElseGet(() -> CompletableFuture.completedFuture(null));
    }

    @Override
    public Acquisition acquire(Lock lock, Duration wait) throws InterruptedException {
        BlockingQueue<Acquisition> result = new ArrayBlockingQueue<>(1);
        // The listener runs inline, because it only wakes up this thread.
        InternalContender contender = contend(lock, wait, Duration.ZERO, result::add, Runnable::run);
        contender.start();
        try {
            return result.take();
        } catch (InterruptedException e) {
            contender.withdraw();
            throw e;
        }
    }

    @Override
    public InternalContender contend(Lock lock, Duration wait, Contender.Listener listener) {
        return contend(lock, wait, Duration.ZERO, listener);
    }

    /**
     * Creates a contender that continues the wait of an earlier one, and takes that one's place in the lock's queue.
     *
     * @param waitedBefore how long ago the caller began to wait
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     */
    public InternalContender contend(Lock lock, Duration wait, Duration waitedBefore, Contender.Listener listener) {
        return contend(lock, wait, waitedBefore, listener, engine.environment.callbacks());
    }

    private InternalContender contend(
            Lock lock, Duration wait, Duration waitedBefore, Contender.Listener listener, Executor callbacks) {
        check(lock);
        return new InternalContender(contenderContext, lock, WaitMode.of(wait), waitedBefore, listener, callbacks);
    }

    /**
     * Checks whether a quorum of nodes shows a waiter for this slot with a higher priority than the given one. That
     * waiter may be gone, or be backing off. Completes within about half a second, unless the nodes are overloaded.
     */
    public CompletableFuture<Boolean> isBetterWaiting(Lock lock, int slot, CandidatePriority than) {
        return queueReader.hasHigherPriorityWaiter(lock.slotName(slot), than);
    }

    /**
     * Finds the holder name of the first waiter for this slot whose application is requesting the lock, if a quorum of
     * nodes shows one. A queue of a thousand waiters or more is too long to search. The result is then the empty string
     * if any waiter has a higher priority than {@link CandidatePriority#IDLE}, and otherwise absent.
     */
    public CompletableFuture<Optional<String>> findRequestingWaiter(Lock lock, int slot) {
        return queueReader.findWaiterWhoseAppWantsLock(lock.slotName(slot));
    }

    /**
     * Returns the presence list, stored in Redis, of the processes that share a lock's shards.
     */
    public Roster roster(Lock lock) {
        return new Roster(engine, lock.name() + "#pods");
    }

    /**
     * Returns the list in Redis of the locks that this process should hand over, because Kubernetes cannot reach its
     * pod. Only the operator writes to this list.
     */
    public Roster unreachableMarksRoster() {
        return new Roster(engine, Roster.unreachableMarksRosterName(claimRegistry.holderName));
    }

    /**
     * Sets a deadline, this long from now, after which the application may no longer rely on any lock:
     * {@link InternalLease#promise} grants no time beyond it. Use it when the application will have exited by then. Time that
     * was granted earlier stays valid, and renewals continue. A later call can only move the deadline earlier.
     */
    public void promiseNoMoreThan(Duration time) {
        engine.validityLimit.tightenDeadline(now(), NANOSECONDS.convert(time));
    }

    /**
     * Announces that this process may be killed after this time, and shortens its leases in Redis so that the next
     * holder need not wait for a whole lease. Never blocks.
     *
     * <p>Each lease then expires half a second after the later of two times: the announced time, and the end of the
     * validity already granted to the application. A lease that is not released before its expiry counts as lost. Each
     * call writes the remaining time to the nodes again, and can only move the expiry earlier.
     */
    public void expireAfter(Duration time) {
        Tick end = now().plus(Math.min(NANOSECONDS.convert(time), LeaseState.MAX_DURATION_NANOS));
        engine.run(() -> engine.processExitDeadline.announce(end));
    }

    @Override
    public void watch(Lock lock) {
        engine.run(() -> contenderContext.prefetchLockRecord(lock.slotName(0)));
    }

    @Override
    public CompletableFuture<Inspection> inspect(Lock lock, int slot) {
        return lockReader.read(lock.slotName(slot)).thenApply(this::toInspection);
    }

    /**
     * Reads the {@linkplain InternalLease#id id} of the {@linkplain InternalLease#pin pinned} lease that a quorum of nodes shows on a
     * lock with one holder; empty if there is none.
     */
    public CompletableFuture<Optional<String>> findPinnedLease(Lock lock) {
        return lockReader
                .read(lock.name())
                .thenApply(seen -> seen.watch()
                        .holderAttemptId(seen.startedAt())
                        .filter(_ -> seen.watch().isHolderPinned(seen.startedAt())));
    }

    /**
     * Releases another process's {@linkplain InternalLease#pin pinned} lease on each node that responds. That process is not
     * told. If it still runs, it takes the lock back when the lock is free.
     *
     * @return whether any node showed a pinned lease with this id
     */
    public CompletableFuture<Boolean> clearPinnedLease(Lock lock, String leaseId) {
        return lockReader.read(lock.name()).thenApply(seen -> {
            Optional<LockRecord> found = seen.watch().pinnedRecord(leaseId);
            found.ifPresent(record -> engine.run(() -> {
                Request release = new Request.Release(
                        lock.name(), record.attempt(), 0, lock.entryTtlMillis(), Departure.VANISHED, "", 0);
                engine.allNodes().stream().forEach(node -> engine.send(node, release, _ -> {}));
            }));
            return found.isPresent();
        });
    }

    private Inspection toInspection(LockReader.NodeRecords seen) {
        int votes = engine.nodeCount() - seen.faults().size();
        if (votes < engine.quorum) {
            return new Inspection.Unknown(new Acquisition.NoQuorum(votes, engine.quorum, seen.faults()));
        }
        Duration until = Duration.ofNanos(seen.watch().nanosUntilAcquirable("", seen.startedAt(), now()));
        return switch (Attempt.determineRefusal(engine, seen.watch(), seen.startedAt(), until)
                .orElse(null)) {
            case Acquisition.HeldByAnother held -> new Inspection.HeldBy(held.holder());
            case Acquisition.Kept(var left) -> new Inspection.Kept(left);
            case null, default -> new Inspection.Free();
        };
    }

    /**
     * Validates the lock's lease duration against the node set, and returns the timing of its leases.
     *
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set. The message says what to
     *     change
     */
    public LeaseTiming check(Lock lock) {
        return engine.validatedTiming(lock);
    }

    @Override
    public List<NodeStatus> nodeStatus() {
        return quarantine.status();
    }

    /**
     * Returns the failure cause of each unreachable node for which one is known.
     */
    public List<FailureCause> failureCauses() {
        return quarantine.failureCauses();
    }

    @Override
    public Optional<Instant> quorumExpectedAt() {
        return quarantine.quorumExpectedAt();
    }

    @Override
    public void observeNodes(Consumer<List<NodeStatus>> nodeObserver) {
        quarantine.addStatusObserver(nodeObserver);
    }

    @Override
    public int quorum() {
        return engine.quorum;
    }

    @Override
    public String holder() {
        return claimRegistry.holderName;
    }

    @Override
    public Optional<String> cluster() {
        return cluster;
    }

    @Override
    public void shareWith(List<String> clusters) {
        List<String> all = validateClusters(clusters);
        if (!cluster.equals(Optional.of(all.getFirst()))) {
            throw new IllegalArgumentException(
                    "this process cannot move to cluster " + all.getFirst() + "; restart it");
        }
        engine.run(() -> quarantine.setSharingClusters(all));
    }

    /**
     * The current wall time, for display only.
     */
    public Instant wallTime() {
        return Instant.EPOCH.plus(engine.environment.wallMicros(), ChronoUnit.MICROS);
    }

    /**
     * Reads this process's monotonic clocks.
     */
    public Tick now() {
        return engine.now();
    }

    @Override
    public CompletableFuture<Void> drain() {
        return claimRegistry.drain();
    }

    @Override
    public void close() {
        // Closing also erases the saved state of the held leases, unless SavedLeases.close was called first.
        engine.close();
    }

    /** Exposes the engine's internals to the simulation, which runs its checks as engine tasks. */
    ContenderContext contenderContext() {
        return contenderContext;
    }
}
