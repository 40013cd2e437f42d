package dev.holdfast.operator.access;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SecretStore.ChangedMeanwhile;
import dev.holdfast.operator.api.SecretStore.Place;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.managed.NodeCertificates;
import dev.holdfast.operator.nodeset.managed.NodeObjects;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.NodeFiles.Tls;
import dev.holdfast.operator.nodeset.redis.RedisConfiguration;
import dev.holdfast.redlock.redis.NodeUser;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the Secrets of node sets and the users on their nodes. Only one thread at a time may work on the same set.
 */
final class NodeSetSecrets {

    /** An annotation of a node set. A new value requests new passwords. */
    static final String ROTATE = "holdfast.dev/rotate-credentials";

    /** The prefix of the users that namespaces have on the cluster's Redis. */
    static final String NAMESPACE = "ns:";

    private static final Logger log = LoggerFactory.getLogger(NodeSetSecrets.class);

    private final Supplier<Stream<RedisNodeSet>> sets;
    private final SecretStore store;
    private final NodeClient nodes;
    private final EventRecorder events;
    private final Clock wallClock;
    private final Duration propagation;
    /** By the uids of the sets. */
    private final Map<String, NodeFiles> latest = new ConcurrentHashMap<>();
    /** The uids of sets whose nodes have not accepted their latest users. */
    private final Set<String> outdated = ConcurrentHashMap.newKeySet();
    /**
     * Passwords that nodes accept but that may be in no Secret yet, by the uids of the sets and of the users. Otherwise
     * a namespace that refuses its Secret would get a new password again and again.
     */
    private final Map<String, Map<String, String>> undelivered = new ConcurrentHashMap<>();

    /**
     * Knows no set yet.
     *
     * @param sets all present node sets
     * @param propagation how long kubelets may take to bring a changed Secret to pods
     */
    NodeSetSecrets(
            Supplier<Stream<RedisNodeSet>> sets,
            SecretStore store,
            NodeClient nodes,
            EventRecorder events,
            Clock wallClock,
            Duration propagation) {
        this.sets = sets;
        this.store = store;
        this.nodes = nodes;
        this.events = events;
        this.wallClock = wallClock;
        this.propagation = propagation;
    }

    /**
     * Updates the nodes' Secret, then the running nodes, then the Secrets of sidecars. The nodes' Secret is the record
     * of all users.
     *
     * @param change edits the users and functions in the record
     * @param errors collects the Secrets of sidecars that the API server refused
     */
    NodeFiles keep(RedisNodeSet set, UnaryOperator<NodeFiles> change, ApplyErrors errors) {
        NodeSetNames names = NodeSetNames.of(set);
        // The cache may not have a user that another replica has just added, and nodes would remove that user.
        Optional<Secret> record = store.read(names.namespace(), names.nodeFiles());
        Optional<Secret> backup = store.find(names.namespace(), names.backup());
        Optional<Secret> own = record.filter(it -> isRecordOf(set, it));
        Optional<Secret> intact = own.filter(NodeFiles::isIntact)
                .or(() -> backup.filter(it -> it.hasOwnerReferenceFor(set)
                        && isRecordOf(set, it)
                        && !latest.containsKey(set.getMetadata().getUid())))
                .or(() -> own);
        boolean isCopy = record.isPresent()
                && intact.isEmpty()
                && !latest.containsKey(set.getMetadata().getUid());
        NodeFiles stored = stored(set, intact);
        NodeFiles wanted = change.apply(stored);
        List<SidecarPassword> before = wanted.users().stream()
                .map(user -> login(names, user))
                .map(login -> isInherited(set, login, isCopy) ? login.withoutPassword() : login)
                .toList();
        String request = SecretStore.annotation(set, ROTATE);
        Instant now = wallClock.instant();
        List<SidecarPassword> after = before.stream()
                .map(login -> isLeaving(login) ? login : known(set, login, now).next(request, now, propagation))
                .toList();
        NodeFiles files = new NodeFiles(
                wanted.password(),
                after.stream().map(SidecarPassword::user).toList(),
                wanted.functions(),
                NodeSetNames.usesTls(set)
                        ? Optional.of(NodeCertificates.current(set, store, isCopy, trusted(set, intact, before), now))
                        : Optional.empty());

        String uid = set.getMetadata().getUid();
        undelivered.put(
                uid,
                after.stream()
                        .filter(login -> login.secret().isEmpty() || login.isNew())
                        .collect(Collectors.toMap(login -> login.user().uid(), SidecarPassword::password)));
        outdated.add(uid); // Before the write, because its answer may be lost.
        store.write(record, LeaseBoundsStore.carryOver(record, owned(set, files.nodes(set))));
        latest.put(uid, files);
        // Before any sidecar learns of a new user. A quota that refuses the copy must not stop the set.
        new ApplyErrors()
                .collect(
                        "Secret",
                        () -> store.write(
                                backup,
                                owned(
                                        set,
                                        files.nodes(set)
                                                .edit()
                                                .editMetadata()
                                                .withName(names.backup())
                                                .endMetadata()
                                                .build())));
        // Users can create and delete sets again and again.
        Set<String> present = sets.get().map(it -> it.getMetadata().getUid()).collect(Collectors.toSet());
        latest.keySet().retainAll(present);
        outdated.retainAll(present);
        undelivered.keySet().retainAll(present);
        boolean isTold = configure(set, files);
        if (isTold) {
            outdated.remove(uid);
        }
        for (int i = 0; i < after.size(); i++) {
            SidecarPassword login = after.get(i);
            // Do not replace a password in a Secret with one that most nodes refuse. A new set has no sidecars yet.
            if (!login.password().isEmpty() && (isTold || !login.isNew() || !NodeBootstrap.isAdmitted(set))) {
                String where = namespace(login.user())
                        .map(name -> " in namespace " + name)
                        .orElse("");
                errors.collect("Secret" + where, () -> write(set, login, files));
            }
        }
        announce(set, request, before, after);
        return files;
    }

    /**
     * False for the record of a deleted set of the same name, or for one that was restored with its set. A copy must not
     * have the passwords of its original. It also has other nodes, and perhaps longer leases, so it needs other uids.
     */
    private static boolean isRecordOf(RedisNodeSet set, Secret record) {
        // Some tools restore the status of a set, or give its objects the new owner.
        boolean hasUserOfAnother = NodeFiles.read(Optional.of(record)).users().stream()
                .anyMatch(user -> namespace(user).isEmpty()
                        && !user.uid().isEmpty()
                        && !user.uid().equals(set.getMetadata().getUid()));
        return NodeObjects.isOf(set, record) && !hasUserOfAnother;
    }

    /**
     * Whether the Secret of a user without a password was there before the user, and so may have the password of an
     * original. Only a set that has lost its record keeps the password that its sidecars have.
     */
    private static boolean isInherited(RedisNodeSet set, SidecarPassword login, boolean isCopy) {
        return login.user().passwordHashes().isEmpty()
                && (isCopy
                        || login.secret()
                                .filter(it -> it.hasOwnerReferenceFor(set))
                                .isEmpty());
    }

    /** All Secrets that the operator created, also those of locks. */
    List<Secret> cached() {
        return store.cache().list().toList();
    }

    /** Whether most nodes have accepted the users of the last {@link #keep}. */
    boolean areUsersKnown(RedisNodeSet set) {
        return !outdated.contains(set.getMetadata().getUid());
    }

    /** The users in the record. If the record was deleted or emptied, the last known users. */
    private NodeFiles stored(RedisNodeSet set, Optional<Secret> record) {
        NodeFiles read = NodeFiles.read(record);
        NodeFiles before = latest.getOrDefault(set.getMetadata().getUid(), read);
        boolean isLost =
                record.isEmpty() || (read.users().isEmpty() && !before.users().isEmpty());
        return isLost ? before : read;
    }

    /**
     * Sends all users and functions to the running nodes, even if nothing has changed. A node may have restarted with
     * old files, because the kubelet takes a while to update them.
     *
     * @return whether most nodes have them now. A node that is down reads them from its files when it starts
     */
    private boolean configure(RedisNodeSet set, NodeFiles files) {
        byte[] functions = Base64.getDecoder().decode(files.functions());
        int maxClients = RedisConfiguration.maxClients(set.getSpec());
        List<Outcome<Integer>> outcomes =
                nodes.shared(set, files.credentials(), it -> it.configure(functions, files.allUsers(), maxClients));
        int failures = 0;
        for (int slot = 0; slot < outcomes.size(); slot++) {
            if (outcomes.get(slot) instanceof Outcome.Failed<Integer>(var reason)) {
                failures++;
                log.atDebug()
                        .addKeyValue("namespace", set.getMetadata().getNamespace())
                        .addKeyValue("node", NodeSetNames.of(set).node(slot))
                        .addKeyValue("reason", reason)
                        .log("the Redis node did not accept its users; the operator tries again");
            }
        }
        return failures <= outcomes.size() / 2;
    }

    private SidecarPassword login(NodeSetNames names, NodeUser user) {
        return SidecarPassword.read(user, credentials(names, user));
    }

    /** The same login, with its latest password if that is not in the Secret yet. Then no pod has the password either. */
    private SidecarPassword known(RedisNodeSet set, SidecarPassword login, Instant now) {
        String password = undelivered
                .getOrDefault(set.getMetadata().getUid(), Map.of())
                .getOrDefault(login.user().uid(), "");
        return password.isEmpty() || password.equals(login.password())
                ? login
                : new SidecarPassword(login.user(), login.secret(), password, SecretStore.annotation(set, ROTATE), now);
    }

    private Optional<Secret> credentials(NodeSetNames names, NodeUser user) {
        return namespace(user)
                .map(namespace -> store.find(namespace, PodContract.CLUSTER_CREDENTIALS))
                .orElseGet(() -> store.find(names.namespace(), names.credentials()));
    }

    /** Whether the user's namespace can no longer have a Secret. */
    private boolean isLeaving(SidecarPassword login) {
        return login.secret().isEmpty()
                && namespace(login.user())
                        .filter(name -> store.place(name) != Place.OPEN)
                        .isPresent();
    }

    /** The state of the namespace of a user on the cluster's Redis. */
    Place place(RedisNodeSet set, NodeUser user) {
        return hasCredentials(set, user)
                ? Place.OPEN
                : store.place(namespace(user).orElseThrow());
    }

    /**
     * Whether nodes still accept the old password of a user whose sidecars have a new one. Ignores passwords that are in
     * no Secret, because a namespace may refuse its Secret forever.
     */
    boolean isPasswordChanging(RedisNodeSet set, NodeFiles files) {
        return files.users().stream()
                .filter(user -> user.passwordHashes().size() > 1)
                .map(user -> login(NodeSetNames.of(set), user))
                .anyMatch(login -> login.user().passwordHashes().getLast().equals(NodeUser.hash(login.password())));
    }

    /** Whether the sidecars of a user have their Secret. */
    boolean hasCredentials(RedisNodeSet set, NodeUser user) {
        return credentials(NodeSetNames.of(set), user).isPresent();
    }

    /** The same, but false while the Secret is a copy of another namespace's. */
    boolean hasOwnCredentials(RedisNodeSet set, NodeUser user) {
        return credentials(NodeSetNames.of(set), user)
                .map(secret -> SecretStore.value(secret, SidecarFiles.USERNAME))
                .filter(name -> name.equals(user.name()) || !name.startsWith(NAMESPACE))
                .isPresent();
    }

    private void write(RedisNodeSet set, SidecarPassword login, NodeFiles files) {
        NodeSetNames names = NodeSetNames.of(set);
        String authorities = files.tls().map(Tls::authorities).orElse("");
        Secret wanted = namespace(login.user())
                .map(namespace ->
                        unowned(login.wanted(names.set(), namespace, PodContract.CLUSTER_CREDENTIALS, authorities)))
                .orElseGet(() ->
                        owned(set, login.wanted(names.set(), names.namespace(), names.credentials(), authorities)));
        try {
            store.write(login.secret(), wanted);
        } catch (ChangedMeanwhile _) {
            // A namespace that changes its Secret again and again must not block the others.
        }
    }

    /** The namespace of a user on the cluster's Redis. Empty for the user of a set that belongs to one namespace. */
    static Optional<String> namespace(NodeUser user) {
        return user.name().startsWith(NAMESPACE)
                ? Optional.of(user.name().substring(NAMESPACE.length()))
                : Optional.empty();
    }

    private static Secret owned(RedisNodeSet set, Secret secret) {
        secret.addOwnerReference(set);
        return secret;
    }

    /** Argo CD 2 takes an object without an owner for part of the Application that this label names, and may prune it. */
    private static Secret unowned(Secret secret) {
        secret.getMetadata().getLabels().remove(Labels.INSTANCE);
        return secret;
    }

    /** The CAs that sidecars may have now. */
    private List<String> trusted(RedisNodeSet set, Optional<Secret> record, List<SidecarPassword> logins) {
        // Ignore the Secrets of namespaces that share the nodes, because their users could add a CA there.
        Stream<Secret> told = logins.stream()
                .filter(login ->
                        namespace(login.user()).isEmpty() && !login.password().isEmpty())
                .flatMap(login -> login.secret().stream());
        return Stream.concat(
                        Optional.ofNullable(latest.get(set.getMetadata().getUid()))
                                .flatMap(NodeFiles::tls)
                                .map(Tls::authorities)
                                .stream(),
                        Stream.concat(record.stream(), told)
                                .map(known -> SecretStore.value(known, NodeFiles.AUTHORITIES)))
                .distinct()
                .toList();
    }

    private void announce(RedisNodeSet set, String request, List<SidecarPassword> before, List<SidecarPassword> after) {
        String occasion = Integer.toHexString(request.hashCode());
        boolean isAsked = before.stream()
                .anyMatch(
                        login -> !login.password().isEmpty() && !login.request().equals(request));
        if (isAsked && !request.isEmpty()) {
            events.normal(
                    set,
                    "PasswordChanging",
                    occasion,
                    "the Redis nodes accept new passwords, and sidecars get them in their Secret");
        }
        boolean isOver =
                after.stream().allMatch(login -> login.user().passwordHashes().size() == 1);
        if (isOver
                && before.stream()
                        .anyMatch(login -> login.user().passwordHashes().size() > 1)) {
            events.normal(set, "PasswordChanged", occasion, "the Redis nodes accept the new passwords only");
        }
    }
}
