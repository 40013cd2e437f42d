package dev.holdfast.operator.access;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.nodeset.CapacityCondition;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.PermitReleaser;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.internal.redis.Functions;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Manages the logical node sets on the cluster's Redis. A logical set is one namespace's share of those Redis nodes: a
 * separate key space with its own random uid, quorum and ACL user. The ACL users in the Redis nodes' Secret are the
 * only stored list of these sets. Thread-safe. Calls may block on the network.
 */
public final class NamespaceNodeSets {

    /**
     * How long a rolling update waits for a restarted Redis node to rejoin the quorum of one namespace's logical set. A
     * namespace can corrupt its own keys, and that must not block the update forever.
     */
    private static final Duration MAX_REJOIN_WAIT = Duration.ofMinutes(15);

    private static final Duration FIRST_SNAPSHOT_TIMEOUT = Duration.ofSeconds(10);

    private static final String ACL_SECRET_FULL_MESSAGE =
            "the cluster's Redis has no room for another namespace, because one Secret has"
                    + " the users of all namespaces; give this namespace Redis nodes of its own, then delete the lock and apply it again";

    private final NodeClient redisClient;
    private final PermitReleaser permitReleaser;
    private final Quarantines quarantines;
    private final LongSupplier nanoClock;
    /** Serializes changes to the Redis users. */
    private final ReentrantLock userChangeLock = new ReentrantLock();
    /**
     * Namespaces that wait for a logical set. The first thread that gets {@link #userChangeLock} creates all their sets
     * in one batch.
     */
    private final Set<String> namespacesAwaitingLogicalSet = ConcurrentHashMap.newKeySet();

    private final RedisLoadMonitor loadMonitor = new RedisLoadMonitor();
    private final CountDownLatch firstSnapshotLatch = new CountDownLatch(1);
    /** The state of the cluster's Redis at the last inspection. Null before the first one. */
    private volatile @Nullable RedisSnapshot latestSnapshot;

    private final NamespaceCleanup cleanup;

    /** When each logical set that lacks a quorum is expected to regain it, by the set's uid. */
    private volatile Map<String, Instant> expectedQuorumTimeBySetUid = Map.of();

    /**
     * For each logical set's uid, since when a reachable Redis node has been excluded from that set's quorum. The
     * values are monotonic nanoseconds.
     */
    private final Map<String, Long> nodeNonVotingSinceNanosBySetUid = new HashMap<>();

    /**
     * Creates the manager. It knows no Redis nodes until the cluster's RedisNodeSet is first reconciled.
     *
     * @param nodes connects to the Redis nodes
     * @param permitReleaser lets other reconciliations run while one blocks in this class
     * @param nanoClock monotonic, in nanoseconds
     */
    public NamespaceNodeSets(
            NodeClient nodes, PermitReleaser permitReleaser, Quarantines quarantines, LongSupplier nanoClock) {
        this.quarantines = quarantines;
        this.redisClient = nodes;
        this.permitReleaser = permitReleaser;
        this.nanoClock = nanoClock;
        this.cleanup = new NamespaceCleanup(nanoClock, this::deleteLogicalSetKeys);
    }

    /**
     * A snapshot of the cluster's Redis at one inspection.
     *
     * @param isBootstrapped whether the node set is bootstrapped, so that namespaces can have logical sets on its nodes
     */
    private record RedisSnapshot(
            RedisNodeSet set, boolean isBootstrapped, NodeSetSecrets secrets, NodeFiles files, NamespaceVotes votes) {

        Optional<NodeUser> user(String namespace) {
            String name = NodeSetSecrets.NAMESPACE_USER_PREFIX + namespace;
            return files.users().stream()
                    .filter(user -> user.name().equals(name))
                    .findAny();
        }

        boolean hasRoomFor(String namespace) {
            return user(namespace).isPresent()
                    || !AclCapacity.namespacesThatFit(files, List.of(namespace)).isEmpty();
        }

        /** Whether the namespace has a Redis user with a password, and a credentials Secret for that user. */
        boolean hasUserAndCredentialsSecret(String namespace) {
            return user(namespace)
                    .filter(user -> !user.passwordHashes().isEmpty() && secrets.hasMatchingCredentialsSecret(set, user))
                    .isPresent();
        }

        /** Returns the names of the namespaces, by the uids of their logical sets. */
        Map<String, String> namespacesBySetUid() {
            Map<String, String> namespaces = new HashMap<>();
            files.users()
                    .forEach(user ->
                            NodeSetSecrets.namespaceOf(user).ifPresent(name -> namespaces.put(user.uid(), name)));
            return namespaces;
        }

        /** Returns the uids of the logical sets that pods can use, which are those whose user has a password. */
        List<String> setUidsOfUsersWithPassword() {
            return files.users().stream()
                    .filter(user -> !user.passwordHashes().isEmpty())
                    .map(NodeUser::uid)
                    .toList();
        }
    }

    /**
     * Returns the Redis nodes for a namespace's locks, or the reason why they must wait. Creates the namespace's
     * logical set if there is none. Idempotent.
     */
    public NodeSetResolution getOrCreateLogicalSet(String namespace) {
        RedisSnapshot redisSnapshot = awaitFirstSnapshot();
        if (redisSnapshot == null || !redisSnapshot.isBootstrapped) {
            return new Waiting("NodeSetStarting", "the cluster's Redis is starting");
        }
        if (!redisSnapshot.hasUserAndCredentialsSecret(namespace) && redisSnapshot.hasRoomFor(namespace)) {
            redisSnapshot = createLogicalSet(namespace);
        }
        if (!redisSnapshot.hasRoomFor(namespace)) {
            return new Waiting("ObjectRefused", ACL_SECRET_FULL_MESSAGE);
        }
        Optional<NodeUser> user = redisSnapshot.user(namespace);
        if (user.isEmpty()) {
            return new Waiting("NoQuorum", "too few nodes of the cluster's Redis answer; the operator tries again");
        }
        if (!redisSnapshot.hasUserAndCredentialsSecret(namespace)) {
            return new Waiting(
                    "ObjectRefused",
                    "the operator cannot write Secret \"" + PodContract.CLUSTER_CREDENTIALS + "\"; see its log");
        }
        String uid = user.get().uid();
        NodeSetResolution.Ready ready = NodeSetResolution.ready(
                        redisSnapshot.set, uid, true, redisSnapshot.votes.countVotingNodes(uid))
                .withQuorumExpectedAt(expectedQuorumTimeBySetUid.get(uid));
        return loadMonitor
                .shortage()
                .map(it -> it.applyToNodeSetResolution(ready, namespace))
                .orElse(ready);
    }

    /**
     * Raises a namespace's lease bound if necessary, so that a restarted Redis node stays in quarantine until all
     * leases of this lock have expired. Call it before writing the lock's configuration Secret.
     *
     * @param lockConfigSecrets the current and the desired version of that Secret
     * @throws io.fabric8.kubernetes.client.KubernetesClientException if the bound could not be read or raised, so that
     *     the Secret must not change
     */
    public void ensureLeaseBoundCovers(String uid, List<Secret> lockConfigSecrets) {
        RedisNodeSet set = Objects.requireNonNull(latestSnapshot).set;
        PublishedLockFiles files = new PublishedLockFiles(lockConfigSecrets);
        if (quarantines.isLeaseBoundTooLow(set, uid, files)) {
            withUserChangeLock(() -> {
                quarantines.raiseLeaseBound(set, uid, files);
                return files;
            });
        }
    }

    /**
     * Returns the latest snapshot, and waits for the first one after the operator has started. Otherwise each lock
     * would briefly report that it is not ready. Null if that wait times out.
     */
    private @Nullable RedisSnapshot awaitFirstSnapshot() {
        if (latestSnapshot == null) {
            permitReleaser.callWithoutConcurrencyPermit(() -> {
                try {
                    return firstSnapshotLatch.await(FIRST_SNAPSHOT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
                } catch (InterruptedException _) {
                    Thread.currentThread().interrupt();
                    return false;
                }
            });
        }
        return latestSnapshot;
    }

    private RedisSnapshot createLogicalSet(String namespace) {
        namespacesAwaitingLogicalSet.add(namespace);
        return withUserChangeLock(() -> {
            RedisSnapshot redisSnapshot = Objects.requireNonNull(latestSnapshot);
            if (!namespacesAwaitingLogicalSet.contains(namespace)) {
                return redisSnapshot; // Another thread has created it.
            }
            List<String> all = List.copyOf(namespacesAwaitingLogicalSet);
            List<NodeUser> fresh = bootstrapNewLogicalSets(redisSnapshot, all);
            quarantines.initializeLeaseBounds(
                    redisSnapshot.set, fresh.stream().map(NodeUser::uid).toList());
            RedisSnapshot created =
                    reconcileUsers(redisSnapshot.set, redisSnapshot.secrets, users -> withNewUsersAdded(users, fresh));
            namespacesAwaitingLogicalSet.removeAll(all);
            return created;
        });
    }

    /**
     * Appends the new users, except those whose name already exists. Another replica may have created a namespace's
     * logical set since the last inspection, and that set is kept.
     */
    private static List<NodeUser> withNewUsersAdded(List<NodeUser> users, List<NodeUser> newUsers) {
        Set<String> names = users.stream().map(NodeUser::name).collect(Collectors.toSet());
        return Stream.concat(users.stream(), newUsers.stream().filter(user -> !names.contains(user.name())))
                .toList();
    }

    /**
     * Runs a task while holding {@link #userChangeLock}. The calling reconciliation gives up its concurrency permit
     * while it waits for the lock. Otherwise waiting threads could use up all permits, and deadlock with the lock's
     * holder, which needs one after each call to Redis.
     */
    private <T> T withUserChangeLock(Supplier<T> change) {
        permitReleaser.callWithoutConcurrencyPermit(() -> {
            userChangeLock.lock();
            return userChangeLock;
        });
        try {
            return change.get();
        } finally {
            userChangeLock.unlock();
        }
    }

    /**
     * Creates a logical node set for each of these namespaces that has none, and returns the new ACL users. The Redis
     * nodes join the quorum of a new set without a quarantine, because its random uid is new and so has no leases. The
     * caller stores that uid only after this call. If the operator exits before that, the set is abandoned, and the
     * next attempt uses another uid.
     */
    private List<NodeUser> bootstrapNewLogicalSets(RedisSnapshot redisSnapshot, List<String> namespaces) {
        List<String> without = namespaces.stream()
                .filter(namespace -> redisSnapshot.user(namespace).isEmpty())
                .toList();
        Map<String, String> fresh = AclCapacity.namespacesThatFit(redisSnapshot.files, without).stream()
                .collect(Collectors.toMap(_ -> UUID.randomUUID().toString(), Function.identity()));
        if (fresh.isEmpty()) {
            return List.of();
        }
        return redisClient
                .withAdminAccess(redisSnapshot.set, redisSnapshot.files.credentials(), it -> it.admit(fresh.keySet()))
                .stream()
                .map(uid -> new NodeUser(
                        NodeSetSecrets.NAMESPACE_USER_PREFIX + fresh.get(uid), Rights.FUNCTIONS, uid, List.of()))
                .toList();
    }

    /** Reconciles the Redis users and the lease bounds of all namespaces. */
    NodeFiles reconcileUsers(RedisNodeSet set, NodeSetSecrets secrets) {
        return withUserChangeLock(() -> {
            RedisSnapshot redisSnapshot =
                    reconcileUsers(set, secrets, users -> cleanup.withoutDeletedNamespaces(set, secrets, users));
            if (redisSnapshot.isBootstrapped) {
                quarantines.syncLeaseBoundsVersionWithRedis(
                        version -> callAllNodes(it -> it.raiseVersion(version)),
                        redisSnapshot.votes.areAllNodesReachable());
            }
            quarantines.reconcileLeaseBounds(set, redisSnapshot.namespacesBySetUid(), secrets.cachedSecrets());
            return redisSnapshot.files;
        });
    }

    private RedisSnapshot reconcileUsers(
            RedisNodeSet set, NodeSetSecrets secrets, UnaryOperator<List<NodeUser>> change) {
        assert userChangeLock.isHeldByCurrentThread();
        // The collected errors are discarded. The API server may reject one namespace's Secret forever, and that must
        // not show in the status of a node set that all namespaces share.
        NodeFiles files = secrets.reconcileUsers(
                set,
                record -> record.withUsersAndFunctions(
                        change.apply(record.users()), addRedisFunctionsOfThisVersion(record.functionsFileBase64())),
                new ApplyErrors());
        RedisSnapshot before = latestSnapshot;
        // The cached status may not show yet that the bootstrap is complete, so also trust the previous snapshot of the
        // same set.
        boolean isBootstrapped = NodeBootstrap.isBootstrapped(set)
                || (before != null
                        && before.isBootstrapped
                        && before.set
                                .getMetadata()
                                .getUid()
                                .equals(set.getMetadata().getUid()));
        return refreshVotingNodesPerNamespace(
                new RedisSnapshot(set, isBootstrapped, secrets, files, NamespaceVotes.UNKNOWN));
    }

    /**
     * Adds this version's Redis functions to a Base64-encoded functions file. The libraries that are there stay, because
     * running sidecars call them.
     */
    private static String addRedisFunctionsOfThisVersion(String functionsFileBase64) {
        return Base64.getEncoder()
                .encodeToString(Functions.file(Base64.getDecoder().decode(functionsFileBase64)));
    }

    /** Whether no namespace is being deleted, and the cleanup after all deleted ones is complete. */
    boolean isNamespaceCleanupComplete() {
        return cleanup.isComplete();
    }

    /** Deletes the keys of a logical set. Returns whether this succeeded on all nodes. */
    private boolean deleteLogicalSetKeys(NodeUser user) {
        return callAllNodes(it -> it.delete(user.uid())).stream()
                .allMatch(outcome -> outcome instanceof Outcome.Done<Long>);
    }

    private <T> List<Outcome<T>> callAllNodes(Function<MultiTenantNodes, List<Outcome<T>>> work) {
        RedisSnapshot redisSnapshot = Objects.requireNonNull(latestSnapshot);
        return redisClient.withAdminAccess(redisSnapshot.set, redisSnapshot.files.credentials(), work);
    }

    private RedisSnapshot refreshVotingNodesPerNamespace(RedisSnapshot redisSnapshot) {
        assert userChangeLock.isHeldByCurrentThread();
        List<String> uids = redisSnapshot.setUidsOfUsersWithPassword();
        NamespaceVotes votes =
                uids.isEmpty() || !redisSnapshot.isBootstrapped
                        ? NamespaceVotes.UNKNOWN
                        : new NamespaceVotes(redisClient
                                .withAdminAccess(
                                        redisSnapshot.set, redisSnapshot.files.credentials(), it -> it.voting(uids))
                                .stream()
                                .map(outcome -> outcome instanceof Outcome.Done(var sets)
                                        ? Optional.of(sets)
                                        : Optional.<Set<String>>empty())
                                .toList());
        RedisSnapshot seen = new RedisSnapshot(
                redisSnapshot.set, redisSnapshot.isBootstrapped, redisSnapshot.secrets, redisSnapshot.files, votes);
        latestSnapshot = seen;
        firstSnapshotLatch.countDown();
        return seen;
    }

    /**
     * Reads whether each Redis node counts toward the quorum ("votes") on each namespace's logical set, and merges that
     * into the node states. A node that lost its data is reported as voting only when it votes on all those sets again.
     * Call this only after the bootstrap.
     *
     * @param ready the names of the nodes whose pods are Ready, and which therefore have lost no data. They need not
     *     vote on every namespace's set. A missing vote then only means that the namespace is new or has changed its
     *     own Redis keys, which must not affect other namespaces
     */
    List<Node> refreshVotingNodesPerNamespace(List<Node> seen, Set<String> ready) {
        return withUserChangeLock(() -> {
            RedisSnapshot known = Objects.requireNonNull(latestSnapshot);
            RedisSnapshot redisSnapshot = refreshVotingNodesPerNamespace(
                    new RedisSnapshot(known.set, true, known.secrets, known.files, known.votes));
            Set<String> missing =
                    redisSnapshot.votes.setUidsWithNonVotingNodes(redisSnapshot.setUidsOfUsersWithPassword());
            long now = nanoClock.getAsLong();
            nodeNonVotingSinceNanosBySetUid.keySet().retainAll(missing);
            missing.forEach(uid -> nodeNonVotingSinceNanosBySetUid.putIfAbsent(uid, now));
            Set<String> awaited = new HashSet<>(missing);
            awaited.removeIf(
                    uid -> now - nodeNonVotingSinceNanosBySetUid.getOrDefault(uid, now) >= MAX_REJOIN_WAIT.toNanos());
            return redisSnapshot.votes.markQuarantinedUnlessVotingOnSets(
                    seen, node -> ready.contains(node) ? Set.of() : awaited);
        });
    }

    /** Returns the uids of the namespaces' logical sets whose quorum excludes at least one reachable Redis node. */
    Set<String> setUidsWithNonVotingNodes() {
        RedisSnapshot redisSnapshot = Objects.requireNonNull(latestSnapshot);
        return redisSnapshot.votes.setUidsWithNonVotingNodes(redisSnapshot.setUidsOfUsersWithPassword());
    }

    /**
     * Returns a function that maps a set's uid to the policy for ending a Redis node's quarantine early. It accepts the
     * uid of a namespace's logical set, or of the node set itself.
     */
    Function<String, Optional<EarlyAdmission>> earlyQuarantineEndPolicies() {
        RedisSnapshot redisSnapshot = Objects.requireNonNull(latestSnapshot);
        Map<String, String> namespaces = redisSnapshot.namespacesBySetUid();
        MultiTenantNodes shared =
                redisClient.withAdminAccess(redisSnapshot.set, redisSnapshot.files.credentials(), Function.identity());
        return uid -> Optional.of(quarantines.earlyQuarantineEndPolicyFor(redisSnapshot.set, uid, namespaces, shared));
    }

    void recordExpectedQuorumTimes(Map<String, Instant> byUid) {
        expectedQuorumTimeBySetUid = Map.copyOf(byUid);
    }

    /**
     * Returns the number of connections of the busiest Redis node, which approximates the number of pods that use it.
     */
    int maxConnectionsPerNode() {
        return callAllNodes(MultiTenantNodes::connections).stream()
                .mapToInt(outcome -> outcome instanceof Outcome.Done(var connections) ? connections : 0)
                .max()
                .orElse(0);
    }

    /**
     * Starts or updates the load monitoring of the Redis nodes. Returns their current shortage of memory or
     * connections, if any, and runs {@code onChange} whenever that changes.
     */
    Optional<CapacityCondition> monitorRedisLoadAndGetCapacityCondition(Runnable onChange) {
        RedisSnapshot redisSnapshot = Objects.requireNonNull(latestSnapshot);
        MultiTenantNodes shared =
                redisClient.withAdminAccess(redisSnapshot.set, redisSnapshot.files.credentials(), Function.identity());
        loadMonitor.startMonitoring(
                shared.set(redisSnapshot.set.getMetadata().getUid()),
                shared.resolver(),
                redisSnapshot.files.users(),
                onChange);
        return loadMonitor.shortage().map(ResourceShortage::condition);
    }

    /** Stops the load monitoring, and closes its connections to the Redis nodes. */
    public void stop() {
        loadMonitor.close();
    }
}
