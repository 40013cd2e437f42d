package dev.holdfast.operator.access;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.api.SecretStore.Place;
import dev.holdfast.operator.nodeset.Capacity;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.LockNodes.Waiting;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Yielding;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.EarlyAdmission;
import dev.holdfast.redlock.redis.Functions;
import dev.holdfast.redlock.redis.NodeUser;
import dev.holdfast.redlock.redis.NodeUser.Rights;
import dev.holdfast.redlock.redis.SharedNodes;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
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
 * Manages the logical node sets that namespaces have on the cluster's Redis. Each logical set has a random uid and its
 * own Redis ACL user. The users in the nodes' Secret are the only record of these sets. Thread-safe. Calls may block on
 * the network.
 */
public final class NamespaceNodeSets {

    /**
     * How long a missing vote on a logical set may delay the replacement of Redis nodes. A namespace can destroy its
     * own logical set, and that must not block replacements forever.
     */
    private static final Duration PATIENCE = Duration.ofMinutes(15);

    private static final Duration FIRST_LOOK = Duration.ofSeconds(10);

    private static final String NO_ROOM =
            "the cluster's Redis has no room for another namespace, because one Secret has"
                    + " the users of all namespaces; give this namespace Redis nodes of its own, then delete the lock and apply it again";

    private final NodeClient nodes;
    private final Yielding patience;
    private final Quarantines quarantines;
    private final LongSupplier nanoClock;
    /** Serializes changes to the Redis users. */
    private final ReentrantLock changing = new ReentrantLock();
    /**
     * Namespaces that wait for a logical set. The first thread that gets the lock creates all their sets in one batch.
     */
    private final Set<String> wanted = ConcurrentHashMap.newKeySet();

    private final LoadWatch load = new LoadWatch();
    private final CountDownLatch looked = new CountDownLatch(1);
    /** The state of the cluster's Redis at the last inspection. Null before the first one. */
    private volatile @Nullable Cluster latest;

    private volatile boolean isSettled = true;

    /** When each logical set that lacks a quorum is expected to regain it, by the set's uid. */
    private volatile Map<String, Instant> quorumsExpectedAt = Map.of();

    /** Waits for the leases of deleted namespaces to expire, keyed by the uid of the logical set. */
    private final LeaseExpiryWait deleted;
    /**
     * Since when a responding Redis node has had no vote on a logical set, in monotonic nanoseconds, by the set's uid.
     */
    private final Map<String, Long> missingSince = new HashMap<>();

    /**
     * Creates an instance that learns of the Redis nodes when their node set is first reconciled.
     *
     * @param nodes connects to the Redis nodes
     * @param patience lets other reconciliations run while one blocks in this class
     * @param nanoClock monotonic, in nanoseconds
     */
    public NamespaceNodeSets(NodeClient nodes, Yielding patience, Quarantines quarantines, LongSupplier nanoClock) {
        this.quarantines = quarantines;
        this.nodes = nodes;
        this.patience = patience;
        this.nanoClock = nanoClock;
        this.deleted = new LeaseExpiryWait(nanoClock);
    }

    /**
     * A snapshot of the cluster's Redis at one inspection.
     *
     * @param isAdmitted whether its nodes are admitted, so that namespaces can have logical sets on them
     */
    private record Cluster(
            RedisNodeSet set, boolean isAdmitted, NodeSetSecrets secrets, NodeFiles files, NamespaceVotes votes) {

        Optional<NodeUser> user(String namespace) {
            String name = NodeSetSecrets.NAMESPACE + namespace;
            return files.users().stream()
                    .filter(user -> user.name().equals(name))
                    .findAny();
        }

        boolean hasRoomFor(String namespace) {
            return user(namespace).isPresent()
                    || !RoomForUsers.fitting(files, List.of(namespace)).isEmpty();
        }

        /** Whether the namespace has a Redis user with a password, and a credentials Secret for that user. */
        boolean isComplete(String namespace) {
            return user(namespace)
                    .filter(user -> !user.passwordHashes().isEmpty() && secrets.hasOwnCredentials(set, user))
                    .isPresent();
        }

        /** Returns the names of the namespaces, by the uids of their logical sets. */
        Map<String, String> namespaces() {
            Map<String, String> namespaces = new HashMap<>();
            files.users()
                    .forEach(
                            user -> NodeSetSecrets.namespace(user).ifPresent(name -> namespaces.put(user.uid(), name)));
            return namespaces;
        }

        /** Returns the uids of the logical sets that pods can use, which are those whose user has a password. */
        List<String> uids() {
            return files.users().stream()
                    .filter(user -> !user.passwordHashes().isEmpty())
                    .map(NodeUser::uid)
                    .toList();
        }
    }

    /** Returns the Redis nodes for a namespace's locks, and creates its logical set if there is none. Idempotent. */
    public LockNodes provide(String namespace) {
        Cluster cluster = afterFirstLook();
        if (cluster == null || !cluster.isAdmitted) {
            return new Waiting("NodeSetStarting", "the cluster's Redis is starting");
        }
        if (!cluster.isComplete(namespace) && cluster.hasRoomFor(namespace)) {
            cluster = create(namespace);
        }
        if (!cluster.hasRoomFor(namespace)) {
            return new Waiting("ObjectRefused", NO_ROOM);
        }
        Optional<NodeUser> user = cluster.user(namespace);
        if (user.isEmpty()) {
            return new Waiting("NoQuorum", "too few nodes of the cluster's Redis answer; the operator tries again");
        }
        if (!cluster.isComplete(namespace)) {
            return new Waiting(
                    "ObjectRefused",
                    "the operator cannot write Secret \"" + PodContract.CLUSTER_CREDENTIALS + "\"; see its log");
        }
        String uid = user.get().uid();
        LockNodes.Ready ready = LockNodes.ready(cluster.set, uid, true, cluster.votes.on(uid))
                .withQuorumExpectedAt(quorumsExpectedAt.get(uid));
        return load.shortage().map(it -> it.addTo(ready, namespace)).orElse(ready);
    }

    /**
     * Raises the lease bound of a logical set, so that its quarantine covers the leases of a lock. Call it before the
     * lock's Secret changes.
     *
     * @param configurations the current and the desired version of that Secret
     * @throws io.fabric8.kubernetes.client.KubernetesClientException if the bound could not be read or raised, so that
     *     the Secret must not change
     */
    public void cover(String uid, List<Secret> configurations) {
        RedisNodeSet set = Objects.requireNonNull(latest).set;
        PublishedFiles files = new PublishedFiles(configurations);
        if (quarantines.isTooLow(set, uid, files)) {
            inTurn(() -> {
                quarantines.raise(set, uid, files);
                return files;
            });
        }
    }

    /**
     * Returns the latest snapshot, and waits for the first one after the operator has started. Otherwise each lock
     * would briefly report that it is not ready. Null if that wait times out.
     */
    private @Nullable Cluster afterFirstLook() {
        if (latest == null) {
            patience.whileOthersGoOn(() -> {
                try {
                    return looked.await(FIRST_LOOK.toMillis(), TimeUnit.MILLISECONDS);
                } catch (InterruptedException _) {
                    Thread.currentThread().interrupt();
                    return false;
                }
            });
        }
        return latest;
    }

    private Cluster create(String namespace) {
        wanted.add(namespace);
        return inTurn(() -> {
            Cluster cluster = Objects.requireNonNull(latest);
            if (!wanted.contains(namespace)) {
                return cluster; // Another thread has created it.
            }
            List<String> all = List.copyOf(wanted);
            List<NodeUser> fresh = admit(cluster, all);
            quarantines.begin(cluster.set, fresh.stream().map(NodeUser::uid).toList());
            Cluster created = keep(cluster.set, cluster.secrets, users -> withMissing(users, fresh));
            wanted.removeAll(all);
            return created;
        });
    }

    /**
     * Appends the new users, except those whose name already exists. Another replica may have created a namespace's
     * logical set since the last inspection, and that set is kept.
     */
    private static List<NodeUser> withMissing(List<NodeUser> users, List<NodeUser> fresh) {
        Set<String> names = users.stream().map(NodeUser::name).collect(Collectors.toSet());
        return Stream.concat(users.stream(), fresh.stream().filter(user -> !names.contains(user.name())))
                .toList();
    }

    /**
     * Runs a change under the lock that serializes changes. The reconciliation gives up its permit while it waits for
     * the lock. Otherwise the thread that holds the lock could get no permit back after its calls to Redis.
     */
    private <T> T inTurn(Supplier<T> change) {
        patience.whileOthersGoOn(() -> {
            changing.lock();
            return changing;
        });
        try {
            return change.get();
        } finally {
            changing.unlock();
        }
    }

    /**
     * Creates a logical set for each of these namespaces that has none, admits the Redis nodes to it, and returns the
     * new users. A uid is stored only after that. If the operator exits in between, the uid is never used.
     */
    private List<NodeUser> admit(Cluster cluster, List<String> namespaces) {
        List<String> without = namespaces.stream()
                .filter(namespace -> cluster.user(namespace).isEmpty())
                .toList();
        Map<String, String> fresh = RoomForUsers.fitting(cluster.files, without).stream()
                .collect(Collectors.toMap(_ -> UUID.randomUUID().toString(), Function.identity()));
        if (fresh.isEmpty()) {
            return List.of();
        }
        return nodes.shared(cluster.set, cluster.files.credentials(), it -> it.admit(fresh.keySet())).stream()
                .map(uid -> new NodeUser(NodeSetSecrets.NAMESPACE + fresh.get(uid), Rights.FUNCTIONS, uid, List.of()))
                .toList();
    }

    /** Reconciles the Redis users and the lease bounds of all namespaces. */
    NodeFiles keep(RedisNodeSet set, NodeSetSecrets secrets) {
        return inTurn(() -> {
            Cluster cluster = keep(set, secrets, users -> withoutGone(set, secrets, users));
            if (cluster.isAdmitted) {
                quarantines.compareVersions(
                        version -> each(it -> it.raiseVersion(version)), cluster.votes.doAllRespond());
            }
            quarantines.review(set, cluster.namespaces(), secrets.cached());
            return cluster.files;
        });
    }

    private Cluster keep(RedisNodeSet set, NodeSetSecrets secrets, UnaryOperator<List<NodeUser>> change) {
        assert changing.isHeldByCurrentThread();
        NodeFiles files = secrets.keep(
                set,
                record -> record.with(change.apply(record.users()), functions(record.functions())),
                new ApplyErrors()); // Discarded: one namespace may reject its Secret forever.
        Cluster before = latest;
        // The status may lag behind the admission, so also trust the previous snapshot of the same set.
        boolean isAdmitted = NodeBootstrap.isAdmitted(set)
                || (before != null
                        && before.isAdmitted
                        && before.set
                                .getMetadata()
                                .getUid()
                                .equals(set.getMetadata().getUid()));
        return inspect(new Cluster(set, isAdmitted, secrets, files, NamespaceVotes.UNKNOWN));
    }

    /**
     * Adds this version's Redis functions to a Base64-encoded functions file. Those of older versions stay, because
     * running sidecars call them.
     */
    private static String functions(String present) {
        return Base64.getEncoder()
                .encodeToString(Functions.file(Base64.getDecoder().decode(present)));
    }

    /**
     * Returns the users without those of deleted namespaces, which are removed in stages. Such a namespace may be
     * recreated while one of its old pods is partitioned and still holds a lock. So its user can log in for one more
     * {@code maxLeaseDuration}, and its keys stay for the same time again.
     */
    private List<NodeUser> withoutGone(RedisNodeSet set, NodeSetSecrets secrets, List<NodeUser> users) {
        List<NodeUser> staying = new ArrayList<>();
        boolean isAnyLeaving = false;
        for (NodeUser user : users) {
            Place place = secrets.place(set, user);
            isAnyLeaving |= place == Place.ENDING || place == Place.GONE;
            if (place == Place.GONE) {
                afterwards(set, secrets, user).ifPresent(staying::add);
            } else {
                deleted.end(user.uid());
                staying.add(user);
            }
        }
        isSettled = !isAnyLeaving;
        return staying;
    }

    /**
     * Advances the removal of a deleted namespace's user: first its passwords, then its keys, each after a wait for
     * leases to expire. Returns the user to keep, or empty once it is fully removed.
     */
    private Optional<NodeUser> afterwards(RedisNodeSet set, NodeSetSecrets secrets, NodeUser user) {
        assert changing.isHeldByCurrentThread();
        boolean mayLogIn = !user.passwordHashes().isEmpty();
        if (!mayLogIn && !secrets.areUsersKnown(set)) {
            deleted.end(user.uid()); // Restart the wait: most nodes may still accept the old password.
            return Optional.of(user);
        }
        if (!deleted.isOver(user.uid(), set.getSpec().maxLeaseDuration())) {
            return Optional.of(user);
        }
        if (mayLogIn) {
            deleted.end(user.uid()); // The second wait starts once the nodes reject the password.
            return Optional.of(new NodeUser(user.name(), user.rights(), user.uid(), List.of()));
        }
        if (!delete(user)) {
            return Optional.of(user);
        }
        deleted.end(user.uid());
        return Optional.empty();
    }

    /** Whether no namespace is being deleted, and the cleanup after all deleted ones is complete. */
    boolean isSettled() {
        return isSettled;
    }

    /** Deletes the keys of a logical set. Returns whether this succeeded on all nodes. */
    private boolean delete(NodeUser user) {
        return each(it -> it.delete(user.uid())).stream().allMatch(outcome -> outcome instanceof Outcome.Done<Long>);
    }

    private <T> List<Outcome<T>> each(Function<SharedNodes, List<Outcome<T>>> work) {
        Cluster cluster = Objects.requireNonNull(latest);
        return nodes.shared(cluster.set, cluster.files.credentials(), work);
    }

    private Cluster inspect(Cluster cluster) {
        assert changing.isHeldByCurrentThread();
        List<String> uids = cluster.uids();
        NamespaceVotes votes = uids.isEmpty() || !cluster.isAdmitted
                ? NamespaceVotes.UNKNOWN
                : new NamespaceVotes(
                        nodes.shared(cluster.set, cluster.files.credentials(), it -> it.voting(uids)).stream()
                                .map(outcome -> outcome instanceof Outcome.Done(var sets)
                                        ? Optional.of(sets)
                                        : Optional.<Set<String>>empty())
                                .toList());
        Cluster seen = new Cluster(cluster.set, cluster.isAdmitted, cluster.secrets, cluster.files, votes);
        latest = seen;
        looked.countDown();
        return seen;
    }

    /**
     * Reads the votes on the logical sets, and merges them into the states of the Redis nodes. A node that lost its
     * data counts as voting again only when it votes on all logical sets. Call this only after the nodes are admitted.
     *
     * @param ready the nodes whose pods are Ready, and so have lost no data. If one has no vote on a namespace's set,
     *     that namespace is new or has removed the vote itself, which must not affect other namespaces
     */
    List<Node> inspect(List<Node> seen, Set<String> ready) {
        return inTurn(() -> {
            Cluster known = Objects.requireNonNull(latest);
            Cluster cluster = inspect(new Cluster(known.set, true, known.secrets, known.files, known.votes));
            Set<String> missing = cluster.votes.incomplete(cluster.uids());
            long now = nanoClock.getAsLong();
            missingSince.keySet().retainAll(missing);
            missing.forEach(uid -> missingSince.putIfAbsent(uid, now));
            Set<String> awaited = new HashSet<>(missing);
            awaited.removeIf(uid -> now - missingSince.getOrDefault(uid, now) >= PATIENCE.toNanos());
            return cluster.votes.addTo(seen, node -> ready.contains(node) ? Set.of() : awaited);
        });
    }

    /** Returns the uids of the logical sets on which some responding Redis node has no vote. */
    Set<String> withoutAllVotes() {
        Cluster cluster = Objects.requireNonNull(latest);
        return cluster.votes.incomplete(cluster.uids());
    }

    /**
     * Returns a lookup of the callbacks that end a quarantine early, by the uid of a logical set or the node set
     * itself.
     */
    Function<String, Optional<EarlyAdmission>> earlyAdmissions() {
        Cluster cluster = Objects.requireNonNull(latest);
        Map<String, String> namespaces = cluster.namespaces();
        SharedNodes shared = nodes.shared(cluster.set, cluster.files.credentials(), Function.identity());
        return uid -> Optional.of(quarantines.of(cluster.set, uid, namespaces, shared));
    }

    void expectQuorums(Map<String, Instant> byUid) {
        quorumsExpectedAt = Map.copyOf(byUid);
    }

    /**
     * Returns the number of connections of the busiest Redis node, which approximates the number of pods that use it.
     */
    int connections() {
        return each(SharedNodes::connections).stream()
                .mapToInt(outcome -> outcome instanceof Outcome.Done(var connections) ? connections : 0)
                .max()
                .orElse(0);
    }

    /**
     * Starts or updates the load monitoring of the Redis nodes. Returns their current shortage of memory or
     * connections, if any, and runs {@code onChange} whenever that changes.
     */
    Optional<Capacity> watchLoad(Runnable onChange) {
        Cluster cluster = Objects.requireNonNull(latest);
        SharedNodes shared = nodes.shared(cluster.set, cluster.files.credentials(), Function.identity());
        load.watch(shared.set(cluster.set.getMetadata().getUid()), shared.resolver(), cluster.files.users(), onChange);
        return load.shortage().map(Shortage::condition);
    }

    /** Stops the load monitoring, and closes its connections to the Redis nodes. */
    public void stop() {
        load.close();
    }
}
