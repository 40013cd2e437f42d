package dev.holdfast.operator.access;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SecretStore.NamespaceState;
import dev.holdfast.operator.api.SecretStore.SecretConflictException;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.managed.NodeCertificates;
import dev.holdfast.operator.nodeset.managed.NodeDependentResources;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.NodeFiles.Tls;
import dev.holdfast.operator.nodeset.redis.RedisConfiguration;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.NodeUser;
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
 * Manages the Secrets of node sets, and the ACL users on their Redis nodes. Only one thread at a time may work on the
 * same set.
 */
final class NodeSetSecrets {

    /** The annotation of a node set that requests a password rotation. Each new value is one request. */
    static final String ROTATE_ANNOTATION = "holdfast.dev/rotate-credentials";

    /** The prefix of the Redis user names that namespaces have on the cluster's Redis. */
    static final String NAMESPACE_USER_PREFIX = "ns:";

    private static final Logger log = LoggerFactory.getLogger(NodeSetSecrets.class);

    private final Supplier<Stream<RedisNodeSet>> allNodeSets;
    private final SecretStore store;
    private final NodeClient redisClient;
    private final EventRecorder events;
    private final Clock wallClock;
    private final Duration secretPropagationTimeout;
    /** The files that were last written to the Secret of each node set's Redis nodes, by the set's uid. */
    private final Map<String, NodeFiles> lastFilesBySetUid = new ConcurrentHashMap<>();
    /**
     * The uids of the node sets whose latest ACL users have not yet been accepted by a majority of their Redis nodes.
     */
    private final Set<String> setsWithUnsyncedUsers = ConcurrentHashMap.newKeySet();
    /**
     * Passwords that the Redis nodes accept but that may not be in any Secret yet, by set uid and then user uid. They
     * are reused when the write is retried. Otherwise each reconciliation would generate a new password for as long as
     * the API server rejects a namespace's Secret.
     */
    private final Map<String, Map<String, String>> unwrittenPasswordsBySetAndUser = new ConcurrentHashMap<>();

    /**
     * Creates an instance without any cached state.
     *
     * @param sets supplies all existing node sets
     * @param secretPropagationTimeout how long kubelets may take to propagate a changed Secret to pods
     */
    NodeSetSecrets(
            Supplier<Stream<RedisNodeSet>> sets,
            SecretStore store,
            NodeClient nodes,
            EventRecorder events,
            Clock wallClock,
            Duration secretPropagationTimeout) {
        this.allNodeSets = sets;
        this.store = store;
        this.redisClient = nodes;
        this.events = events;
        this.wallClock = wallClock;
        this.secretPropagationTimeout = secretPropagationTimeout;
    }

    /**
     * Reconciles the users and passwords of a node set. Updates the nodes' Secret, then the running Redis nodes, then
     * the Secrets of the sidecars. The nodes' Secret, which the Redis pods mount, is the source of truth for all users.
     *
     * @param change edits the ACL users and the Redis functions before they are written
     * @param errors collects the sidecar Secrets that the API server rejected
     */
    NodeFiles reconcileUsers(RedisNodeSet set, UnaryOperator<NodeFiles> change, ApplyErrors errors) {
        NodeSetNames names = NodeSetNames.of(set);
        // Bypass the cache. It may lack a user that another replica has just added, and the Redis nodes would then
        // remove that user.
        Optional<Secret> nodeFilesSecret =
                store.readIfManagedByOperator(names.namespace(), names.nodeFilesSecretName());
        Optional<Secret> backup = store.find(names.namespace(), names.backupSecretName());
        Optional<Secret> own = nodeFilesSecret.filter(it -> belongsToSet(set, it));
        Optional<Secret> intact = own.filter(NodeFiles::hasRequiredKeys)
                .or(() -> backup.filter(it -> it.hasOwnerReferenceFor(set)
                        && belongsToSet(set, it)
                        && !lastFilesBySetUid.containsKey(set.getMetadata().getUid())))
                .or(() -> own);
        boolean wereSecretsCopied = nodeFilesSecret.isPresent()
                && intact.isEmpty()
                && !lastFilesBySetUid.containsKey(set.getMetadata().getUid());
        NodeFiles stored = storedOrLastKnownFiles(set, intact);
        NodeFiles wanted = change.apply(stored);
        List<SidecarPassword> before = wanted.users().stream()
                .map(user -> readSidecarPassword(names, user))
                .map(sidecarPassword -> mayHavePasswordOfOtherSet(set, sidecarPassword, wereSecretsCopied)
                        ? sidecarPassword.withoutPassword()
                        : sidecarPassword)
                .toList();
        String request = SecretStore.annotationOrEmpty(set, ROTATE_ANNOTATION);
        Instant now = wallClock.instant();
        List<SidecarPassword> after = before.stream()
                .map(sidecarPassword -> isSecretMissingInUnavailableNamespace(sidecarPassword)
                        ? sidecarPassword
                        : withPasswordFromFailedSecretWrite(set, sidecarPassword, now)
                                .advanceRotation(request, now, secretPropagationTimeout))
                .toList();
        NodeFiles files = new NodeFiles(
                wanted.operatorPassword(),
                after.stream().map(SidecarPassword::user).toList(),
                wanted.functionsFileBase64(),
                NodeSetNames.usesTls(set)
                        ? Optional.of(NodeCertificates.ensureCurrent(
                                set, store, wereSecretsCopied, trustedCaBundles(set, intact, before), now))
                        : Optional.empty());

        String uid = set.getMetadata().getUid();
        unwrittenPasswordsBySetAndUser.put(
                uid,
                after.stream()
                        .filter(sidecarPassword ->
                                sidecarPassword.secret().isEmpty() || sidecarPassword.differsFromSecret())
                        .collect(Collectors.toMap(
                                sidecarPassword -> sidecarPassword.user().uid(), SidecarPassword::password)));
        setsWithUnsyncedUsers.add(uid); // Mark it before the write, whose response may be lost.
        store.write(
                nodeFilesSecret,
                LeaseBoundsStore.copyLeaseBoundsFromPreviousSecret(
                        nodeFilesSecret, withNodeSetAsOwner(set, files.toSecret(set))));
        lastFilesBySetUid.put(uid, files);
        // Write the backup copy of the nodes' Secret before any sidecar learns of a new user. Errors are only logged,
        // because a quota that rejects the copy must not stop the set's reconciliation.
        new ApplyErrors()
                .applyAndRecordFailure(
                        "Secret",
                        () -> store.write(
                                backup,
                                withNodeSetAsOwner(
                                        set,
                                        files.toSecret(set)
                                                .edit()
                                                .editMetadata()
                                                .withName(names.backupSecretName())
                                                .endMetadata()
                                                .build())));
        // Evict the state of deleted sets, because users can create and delete sets without limit.
        Set<String> present =
                allNodeSets.get().map(it -> it.getMetadata().getUid()).collect(Collectors.toSet());
        lastFilesBySetUid.keySet().retainAll(present);
        setsWithUnsyncedUsers.retainAll(present);
        unwrittenPasswordsBySetAndUser.keySet().retainAll(present);
        boolean isMajorityConfigured = sendUsersAndFunctionsToRedisNodes(set, files);
        if (isMajorityConfigured) {
            setsWithUnsyncedUsers.remove(uid);
        }
        for (int i = 0; i < after.size(); i++) {
            SidecarPassword sidecarPassword = after.get(i);
            // Do not replace a password in a Secret with one that most nodes still reject. A new set is exempt, because
            // it has no sidecars yet.
            if (!sidecarPassword.password().isEmpty()
                    && (isMajorityConfigured
                            || !sidecarPassword.differsFromSecret()
                            || !NodeBootstrap.isBootstrapped(set))) {
                String where = namespaceOf(sidecarPassword.user())
                        .map(name -> " in namespace " + name)
                        .orElse("");
                errors.applyAndRecordFailure(
                        "Secret" + where, () -> writeCredentialsSecret(set, sidecarPassword, files));
            }
        }
        recordRotationEvents(set, request, before, after);
        return files;
    }

    /**
     * Whether the Redis nodes' Secret was written for this very node set. False if it was left by a deleted set of the
     * same name, or was restored from a backup together with its set. A restored set must not share the passwords of
     * its original. It also has other Redis nodes, and perhaps longer leases, so its ACL users need new uids.
     */
    private static boolean belongsToSet(RedisNodeSet set, Secret nodeFilesSecret) {
        // The ownership check alone can accept a restored Secret, because some backup tools also restore the set's
        // status, or point the owner reference at the restored set. So also check whether an ACL user in the Secret has
        // the uid of another set.
        boolean hasUserOfAnother = NodeFiles.read(Optional.of(nodeFilesSecret)).users().stream()
                .anyMatch(user -> namespaceOf(user).isEmpty()
                        && !user.uid().isEmpty()
                        && !user.uid().equals(set.getMetadata().getUid()));
        return NodeDependentResources.ownsSecret(set, nodeFilesSecret) && !hasUserOfAnother;
    }

    /**
     * Whether the password in the sidecars' Secret may come from another node set, for example through a restored
     * backup, and so must not be reused. This applies only while the Redis ACL user has no password. The password is
     * then reused only if its Secret has an owner reference to this set, and {@code wereSecretsCopied} is false. So the
     * sidecars keep their password if the Secret of the Redis nodes was merely deleted.
     *
     * @param wereSecretsCopied whether the Secret of the Redis nodes exists, but is incomplete or belongs to another
     *     set, and this replica knows no valid content for it
     */
    private static boolean mayHavePasswordOfOtherSet(
            RedisNodeSet set, SidecarPassword sidecarPassword, boolean wereSecretsCopied) {
        return sidecarPassword.user().passwordHashes().isEmpty()
                && (wereSecretsCopied
                        || sidecarPassword
                                .secret()
                                .filter(it -> it.hasOwnerReferenceFor(set))
                                .isEmpty());
    }

    /** Returns all Secrets that the operator created, including those of locks, from the cache. */
    List<Secret> cachedSecrets() {
        return store.cache().list().toList();
    }

    /** Whether a majority of the Redis nodes has accepted the ACL users that this replica last wrote for the set. */
    boolean areUsersSyncedToMajority(RedisNodeSet set) {
        return !setsWithUnsyncedUsers.contains(set.getMetadata().getUid());
    }

    /** Returns the content of the nodes' Secret, or its last known content if that Secret was deleted or emptied. */
    private NodeFiles storedOrLastKnownFiles(RedisNodeSet set, Optional<Secret> nodeFilesSecret) {
        NodeFiles read = NodeFiles.read(nodeFilesSecret);
        NodeFiles before = lastFilesBySetUid.getOrDefault(set.getMetadata().getUid(), read);
        boolean isLost = nodeFilesSecret.isEmpty()
                || (read.users().isEmpty() && !before.users().isEmpty());
        return isLost ? before : read;
    }

    /**
     * Sends all users and functions to the running Redis nodes, even if nothing has changed. A node may have restarted
     * with old files, because the kubelet takes a while to update them.
     *
     * @return whether most nodes have them now. A node that is down reads them from its files when it starts
     */
    private boolean sendUsersAndFunctionsToRedisNodes(RedisNodeSet set, NodeFiles files) {
        byte[] functions = Base64.getDecoder().decode(files.functionsFileBase64());
        int maxClients = RedisConfiguration.maxClients(set.getSpec());
        List<Outcome<Integer>> outcomes = redisClient.withAdminAccess(
                set, files.credentials(), it -> it.configure(functions, files.allUsers(), maxClients));
        int failures = 0;
        for (int slot = 0; slot < outcomes.size(); slot++) {
            if (outcomes.get(slot) instanceof Outcome.Failed<Integer>(var reason)) {
                failures++;
                log.atDebug()
                        .addKeyValue("namespace", set.getMetadata().getNamespace())
                        .addKeyValue("node", NodeSetNames.of(set).nodeName(slot))
                        .addKeyValue("reason", reason)
                        .log("the Redis node did not accept its users; the operator tries again");
            }
        }
        return failures <= outcomes.size() / 2;
    }

    private SidecarPassword readSidecarPassword(NodeSetNames names, NodeUser user) {
        return SidecarPassword.read(user, findCredentialsSecret(names, user));
    }

    /**
     * If an earlier reconciliation generated a password but could not write it to the Secret, returns a copy with that
     * password. No pod can have it yet, so the wait for it to reach the pods starts now.
     */
    private SidecarPassword withPasswordFromFailedSecretWrite(
            RedisNodeSet set, SidecarPassword sidecarPassword, Instant now) {
        String password = unwrittenPasswordsBySetAndUser
                .getOrDefault(set.getMetadata().getUid(), Map.of())
                .getOrDefault(sidecarPassword.user().uid(), "");
        return password.isEmpty() || password.equals(sidecarPassword.password())
                ? sidecarPassword
                : new SidecarPassword(
                        sidecarPassword.user(),
                        sidecarPassword.secret(),
                        password,
                        SecretStore.annotationOrEmpty(set, ROTATE_ANNOTATION),
                        now);
    }

    private Optional<Secret> findCredentialsSecret(NodeSetNames names, NodeUser user) {
        return namespaceOf(user)
                .map(namespace -> store.find(namespace, PodContract.CLUSTER_CREDENTIALS))
                .orElseGet(() -> store.find(names.namespace(), names.credentialsSecretName()));
    }

    /**
     * Whether the user's Secret is missing and cannot be created, because its namespace is terminating, deleted or no
     * longer watched.
     */
    private boolean isSecretMissingInUnavailableNamespace(SidecarPassword sidecarPassword) {
        return sidecarPassword.secret().isEmpty()
                && namespaceOf(sidecarPassword.user())
                        .filter(name -> store.namespaceState(name) != NamespaceState.ACTIVE)
                        .isPresent();
    }

    /** Returns the state of the namespace that a user on the cluster's Redis belongs to. */
    NamespaceState namespaceState(RedisNodeSet set, NodeUser user) {
        return hasCredentialsSecret(set, user)
                ? NamespaceState.ACTIVE
                : store.namespaceState(namespaceOf(user).orElseThrow());
    }

    /**
     * Whether a password rotation is in progress: for some Redis ACL user, the sidecars' Secret has the new password
     * while the Redis nodes still accept the old one too. A rotation does not count until the new password is in that
     * Secret, because a namespace may reject writes of the Secret forever.
     */
    boolean isRotatingPassword(RedisNodeSet set, NodeFiles files) {
        return files.users().stream()
                .filter(user -> user.passwordHashes().size() > 1)
                .map(user -> readSidecarPassword(NodeSetNames.of(set), user))
                .anyMatch(sidecarPassword -> sidecarPassword
                        .user()
                        .passwordHashes()
                        .getLast()
                        .equals(NodeUser.hash(sidecarPassword.password())));
    }

    /** Whether the credentials Secret for this user's sidecars exists. */
    boolean hasCredentialsSecret(RedisNodeSet set, NodeUser user) {
        return findCredentialsSecret(NodeSetNames.of(set), user).isPresent();
    }

    /** Whether the user's credentials Secret exists, and is not a copy of another namespace's Secret. */
    boolean hasMatchingCredentialsSecret(RedisNodeSet set, NodeUser user) {
        return findCredentialsSecret(NodeSetNames.of(set), user)
                .map(secret -> SecretStore.decodedValue(secret, SidecarFiles.USERNAME))
                .filter(name -> name.equals(user.name()) || !name.startsWith(NAMESPACE_USER_PREFIX))
                .isPresent();
    }

    private void writeCredentialsSecret(RedisNodeSet set, SidecarPassword sidecarPassword, NodeFiles files) {
        NodeSetNames names = NodeSetNames.of(set);
        String authorities = files.tls().map(Tls::caBundle).orElse("");
        Secret wanted = namespaceOf(sidecarPassword.user())
                .map(namespace -> withoutInstanceLabel(sidecarPassword.desiredSecret(
                        names.setName(), namespace, PodContract.CLUSTER_CREDENTIALS, authorities)))
                .orElseGet(() -> withNodeSetAsOwner(
                        set,
                        sidecarPassword.desiredSecret(
                                names.setName(), names.namespace(), names.credentialsSecretName(), authorities)));
        try {
            store.write(sidecarPassword.secret(), wanted);
        } catch (SecretConflictException _) {
            // Ignore the conflict. A namespace that keeps changing its Secret must not block the others.
        }
    }

    /**
     * Returns the namespace that a Redis ACL user of the cluster's Redis belongs to. Empty for the ACL user of a node
     * set that serves only one namespace.
     */
    static Optional<String> namespaceOf(NodeUser user) {
        return user.name().startsWith(NAMESPACE_USER_PREFIX)
                ? Optional.of(user.name().substring(NAMESPACE_USER_PREFIX.length()))
                : Optional.empty();
    }

    private static Secret withNodeSetAsOwner(RedisNodeSet set, Secret secret) {
        secret.addOwnerReference(set);
        return secret;
    }

    /**
     * Prepares a Secret that has no owner, by removing its instance label. Argo CD 2 treats an ownerless object as part
     * of the Application that this label names, and may prune it.
     */
    private static Secret withoutInstanceLabel(Secret secret) {
        secret.getMetadata().getLabels().remove(Labels.INSTANCE);
        return secret;
    }

    /** Returns the CA bundles, as PEM, that sidecars may currently trust. */
    private List<String> trustedCaBundles(
            RedisNodeSet set, Optional<Secret> nodeFilesSecret, List<SidecarPassword> sidecarPasswords) {
        // Ignore the per-namespace Secrets of the cluster's Redis, because anyone who can edit one could add their own
        // CA.
        Stream<Secret> sidecarSecrets = sidecarPasswords.stream()
                .filter(sidecarPassword -> namespaceOf(sidecarPassword.user()).isEmpty()
                        && !sidecarPassword.password().isEmpty())
                .flatMap(sidecarPassword -> sidecarPassword.secret().stream());
        return Stream.concat(
                        Optional.ofNullable(
                                lastFilesBySetUid.get(set.getMetadata().getUid()))
                                .flatMap(NodeFiles::tls)
                                .map(Tls::caBundle)
                                .stream(),
                        Stream.concat(nodeFilesSecret.stream(), sidecarSecrets)
                                .map(known -> SecretStore.decodedValue(known, NodeFiles.CA_FILE)))
                .distinct()
                .toList();
    }

    private void recordRotationEvents(
            RedisNodeSet set, String rotationRequestId, List<SidecarPassword> before, List<SidecarPassword> after) {
        String deduplicationKey = Integer.toHexString(rotationRequestId.hashCode());
        boolean isRotationRequested = before.stream()
                .anyMatch(sidecarPassword -> !sidecarPassword.password().isEmpty()
                        && !sidecarPassword.rotationRequestId().equals(rotationRequestId));
        if (isRotationRequested && !rotationRequestId.isEmpty()) {
            events.normal(
                    set,
                    "PasswordChanging",
                    deduplicationKey,
                    "the Redis nodes accept new passwords, and sidecars get them in their Secret");
        }
        boolean isRotationComplete = after.stream()
                .allMatch(sidecarPassword ->
                        sidecarPassword.user().passwordHashes().size() == 1);
        if (isRotationComplete
                && before.stream()
                        .anyMatch(sidecarPassword ->
                                sidecarPassword.user().passwordHashes().size() > 1)) {
            events.normal(set, "PasswordChanged", deduplicationKey, "the Redis nodes accept the new passwords only");
        }
    }
}
