package dev.holdfast.operator.webhook;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.Orphans;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.webhook.InjectionDecision.Deny.Reason;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Volume;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The checks and error messages with which the webhook rejects pods. A pod without the {@code holdfast.dev/inject}
 * label never reaches the webhook. If such a pod needs the label, the chart's admission policy {@code
 * holdfast-pod-mistakes} rejects it instead.
 */
final class PodRejections {
    private static final String OPT_OUT_HINT =
            ", or set the label holdfast.dev/inject to \"false\" to run without a lock";

    private static final Pattern LOCK_NAME_PATTERN = Pattern.compile("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?");
    /** The length of the longest valid lock list, at 63 characters and a comma for each lock. */
    private static final int MAX_LOCK_LIST_CHARS = PodContract.MAX_LOCKS * 64;
    /** The length at which an invalid value is truncated in error messages. */
    private static final int MAX_QUOTED_VALUE_CHARS = 80;

    /**
     * The owner kinds for which a rejection message suggests {@code kubectl rollout restart}. Their controllers back
     * off after each rejected pod, but retry at once after that command.
     */
    private static final List<String> OWNER_KINDS_SUPPORTING_ROLLOUT_RESTART =
            List.of("ReplicaSet", "StatefulSet", "DaemonSet");

    private PodRejections() {}

    // Checks of the pod's annotations.

    /**
     * Parses the {@code holdfast.dev/locks} annotation. It must list at least one lock, with valid and distinct names.
     */
    static List<String> parseLockNames(@Nullable String annotation) throws PodRejectedException {
        if (annotation == null || annotation.isBlank()) {
            throw new PodRejectedException(
                    Reason.NO_LOCKS,
                    "the pod has the label holdfast.dev/inject but names no lock; set the annotation"
                            + " holdfast.dev/locks to one or more DistributedLocks of its namespace, such as"
                            + " \"payments\" or \"payments,reports\"");
        }
        // The API server calls webhooks before it validates the length of annotations.
        if (annotation.length() > MAX_LOCK_LIST_CHARS) {
            throw tooManyLocks();
        }
        Set<String> names = new LinkedHashSet<>();
        for (String part : annotation.split(",", -1)) {
            String name = part.strip();
            if (!LOCK_NAME_PATTERN.matcher(name).matches()) {
                throw new PodRejectedException(
                        Reason.BAD_LOCK_NAME,
                        "the annotation holdfast.dev/locks lists \"" + truncate(name)
                                + "\", which is not a valid lock name;"
                                + " separate names by single commas, each of at most 63 lower-case letters, digits"
                                + " and '-'");
            }
            if (!names.add(name)) {
                throw new PodRejectedException(
                        Reason.DUPLICATE_LOCK,
                        "the annotation holdfast.dev/locks lists \"" + name + "\" twice; list each lock once");
            }
        }
        if (names.size() > PodContract.MAX_LOCKS) {
            throw tooManyLocks();
        }
        return List.copyOf(names);
    }

    private static PodRejectedException tooManyLocks() {
        return new PodRejectedException(
                Reason.TOO_MANY_LOCKS,
                "the annotation holdfast.dev/locks is too long: a pod takes part in at most " + PodContract.MAX_LOCKS
                        + " locks, in at most " + MAX_LOCK_LIST_CHARS + " characters; name fewer");
    }

    /**
     * Parses the {@code holdfast.dev/start} annotation, and checks that it is compatible with the modes of the locks.
     */
    static Start parseStartMode(String annotationValue, List<RequestedLock> locks) throws PodRejectedException {
        Start start = Start.parse(annotationValue)
                .orElseThrow(() -> new PodRejectedException(
                        Reason.BAD_START,
                        "the annotation holdfast.dev/start is \"" + annotationValue
                                + "\"; write Always, Immediately or WhenHeld, or leave it out"));
        if (start == Start.WhenHeld && locks.stream().anyMatch(RequestedLock::isMutex)) {
            throw new PodRejectedException(
                    Reason.BAD_START,
                    "the annotation holdfast.dev/start is WhenHeld, but a lock of mode Mutex is held on demand only; name"
                            + " locks of mode Leader, or remove the annotation and start the program with holdfast-run --key");
        }
        if (start == Start.WhenHeld && locks.stream().anyMatch(RequestedLock::isSharded)) {
            throw new PodRejectedException(
                    Reason.BAD_START,
                    "the annotation holdfast.dev/start is WhenHeld, but a pod gets shards only after its application has"
                            + " asked for them, so it would never start; remove the annotation, and run the shards"
                            + " with a client, or ask $HOLDFAST_URL/v1/locks/<lock> before each round of work");
        }
        return start;
    }

    /**
     * Creates the rejection for a missing or unusable {@code holdfast.dev/on-lost} annotation. {@link StopOnLoss}
     * supplies the reason.
     */
    static PodRejectedException badOnLostAnnotation(String why, String lock) {
        return new PodRejectedException(
                Reason.BAD_ON_LOST, "the annotation holdfast.dev/on-lost is " + why + holdfastRunHint(lock));
    }

    /**
     * Creates the rejection for a copy of a {@code WhenHeld} pod that has a sidecar but no {@link WaitContainer}. That
     * container cannot be added, because it relies on a variable of the sidecar.
     */
    static PodRejectedException copyWithoutWaitContainer(String lock) {
        return new PodRejectedException(
                Reason.BAD_START,
                "the pod is a copy of a WhenHeld pod without the init container \"holdfast-wait\", so it could start"
                        + " without its lock; remove the init container \"holdfast\" from the copy"
                        + holdfastRunHint(lock));
    }

    private static String holdfastRunHint(String lock) {
        return ". Or remove holdfast.dev/start and holdfast.dev/on-lost, and start the program with: holdfast-run "
                + lock + " -- COMMAND (in a Job: holdfast-run --once " + lock + " -- COMMAND)";
    }

    /** Creates the rejection for an unusable port annotation. {@link SidecarPorts} supplies the reason. */
    static PodRejectedException badPort(SidecarAnnotation sidecarAnnotation, String why) {
        return new PodRejectedException(Reason.BAD_PORT, describeAnnotation(sidecarAnnotation) + why);
    }

    /**
     * Creates the rejection for an unusable request or limit annotation. {@link SidecarResources} supplies the reason.
     */
    static PodRejectedException badResources(SidecarAnnotation sidecarAnnotation, String why) {
        return new PodRejectedException(Reason.BAD_RESOURCES, describeAnnotation(sidecarAnnotation) + why);
    }

    private static String describeAnnotation(SidecarAnnotation sidecarAnnotation) {
        return "the annotation " + sidecarAnnotation.key() + " is \"" + truncate(sidecarAnnotation.value()) + "\", ";
    }

    private static String truncate(String text) {
        return text.length() <= MAX_QUOTED_VALUE_CHARS ? text : text.substring(0, MAX_QUOTED_VALUE_CHARS) + "...";
    }

    // Checks of the pod's spec.

    /**
     * Rejects a pod that cannot run a sidecar for these locks, because of its host network, its OS or a name conflict.
     */
    static void checkPodSpec(PodSpec pod, Set<String> locks) throws PodRejectedException {
        // Different ports would not make hostNetwork safe. The replicas of a workload share the same ports, so one
        // pod's sidecar could pass the startup probe of another, whose application would then run without the lock.
        if (Boolean.TRUE.equals(pod.getHostNetwork())) {
            throw new PodRejectedException(
                    Reason.HOST_NETWORK,
                    "the pod has hostNetwork: true, so every process of the Kubernetes node could use its locks, and the"
                            + " sidecar of another pod could answer for it, whatever the ports are; remove hostNetwork"
                            + OPT_OUT_HINT);
        }
        if (pod.getOs() != null && "windows".equals(pod.getOs().getName())) {
            throw new PodRejectedException(
                    Reason.NOT_LINUX, "the sidecar runs on Linux only; run the pod there" + OPT_OUT_HINT);
        }
        checkContainers(pod);
        checkVolumes(pod, locks);
    }

    private static void checkContainers(PodSpec pod) throws PodRejectedException {
        boolean clash = pod.getContainers().stream().anyMatch(PodRejections::hasSidecarName)
                || pod.getInitContainers().stream()
                        .anyMatch(container ->
                                hasSidecarName(container) && !SidecarContainer.isInjectedSidecar(container));
        if (clash) {
            throw new PodRejectedException(
                    Reason.NAME_CLASH,
                    "the pod has its own container named \"holdfast\", which is the name of the sidecar; rename the"
                            + " container" + OPT_OUT_HINT);
        }
    }

    private static void checkVolumes(PodSpec pod, Set<String> locks) throws PodRejectedException {
        List<Volume> taken = pod.getVolumes().stream()
                .filter(volume -> PodContract.SIDECAR.equals(volume.getName())
                        || SidecarVolumes.LOCKS_VOLUME_NAME.equals(volume.getName()))
                .toList();
        if (taken.isEmpty()) {
            return;
        }
        Set<String> others = taken.stream()
                .filter(volume -> volume.getName().equals(SidecarVolumes.LOCKS_VOLUME_NAME))
                .findAny()
                .map(SidecarVolumes::locksIn)
                .orElse(Set.of());
        if (others.isEmpty() && pod.getInitContainers().stream().anyMatch(PodRejections::hasSidecarName)) {
            // The sidecar of an early version reads its Redis nodes from a ConfigMap that is no longer updated. With
            // outdated nodes, it could become a second holder.
            throw new PodRejectedException(
                    Reason.NAME_CLASH,
                    "the pod is a copy of one with the sidecar of an older version; remove the init container \"holdfast\""
                            + " and the volume \"holdfast\" from the copy, and it gets the current sidecar");
        }
        if (others.isEmpty()) {
            throw new PodRejectedException(
                    Reason.NAME_CLASH,
                    "the pod has its own volume named \"" + taken.getFirst().getName()
                            + "\", which is the name of a volume of the sidecar; rename the volume" + OPT_OUT_HINT);
        }
        if (!others.equals(locks)) {
            throw new PodRejectedException(
                    Reason.OTHER_LOCKS,
                    "the pod is a copy of one that was injected for the locks " + joinSorted(others)
                            + ", but its annotation holdfast.dev/locks names " + joinSorted(locks)
                            + "; remove the init container \"holdfast\" and the volumes \"holdfast\" and \"holdfast-locks\" from the copy");
        }
    }

    private static boolean hasSidecarName(Container container) {
        return PodContract.SIDECAR.equals(container.getName());
    }

    private static String joinSorted(Set<String> names) {
        return String.join(",", names.stream().sorted().toList());
    }

    // Checks of the objects that the pod needs in its namespace.

    static PodRejectedException limitRangeMaxTooLow(
            LimitRangeConstraints limitRangeConstraints, ComputeResource resource) {
        return new PodRejectedException(
                Reason.BAD_RESOURCES,
                limitRangeConstraints.description() + " allows a container at most "
                        + resource.format(limitRangeConstraints.max()) + " of " + resource.resourceName
                        + ", but Holdfast's sidecar needs " + resource.format(resource.minLimit)
                        + "; raise its max to " + resource.format(resource.fallbackLimit));
    }

    static PodRejectedException dedicatedNodeSetMissing(Pod pod, String namespace, RequestedLock lock) {
        return new PodRejectedException(
                Reason.UNKNOWN_NODE_SET,
                "lock \"" + lock.name() + "\" uses the own Redis nodes of namespace \"" + namespace
                        + "\", and the operator has not created their RedisNodeSet yet; if this lasts, kubectl describe dlock "
                        + lock.name() + " says why" + retryHint(pod));
    }

    /**
     * Creates the rejection for a lock that does not exist. The message does not list the existing locks, because any
     * pod in the cluster could call the webhook to learn their names.
     */
    static PodRejectedException unknownLock(Pod pod, String namespace, String name) {
        return new PodRejectedException(
                Reason.UNKNOWN_LOCK,
                "no DistributedLock \"" + name + "\" in namespace \"" + namespace
                        + "\"; apply it, or correct the annotation holdfast.dev/locks (kubectl get distributedlocks"
                        + " lists all locks)" + retryHint(pod));
    }

    static PodRejectedException nodeSetMissing(Pod pod, String namespace, RequestedLock lock, boolean hasClusterRedis) {
        String otherwise = hasClusterRedis
                ? ", or delete the lock and apply it again without nodeSet to use the cluster's Redis"
                : "";
        return new PodRejectedException(
                Reason.UNKNOWN_NODE_SET,
                "lock \"" + lock.name() + "\" uses RedisNodeSet \"" + lock.nodeSet()
                        + "\", which does not exist in namespace \"" + namespace + "\"; apply it" + otherwise
                        + retryHint(pod));
    }

    /**
     * Creates the rejection for a lock or node set with a value that this operator version does not know. The pod would
     * otherwise start with settings that differ from its lock's.
     */
    static PodRejectedException unsupportedSpecValue(Pod pod, String kind, String name, String problem) {
        return new PodRejectedException(Reason.UNKNOWN_VALUE, kind + " \"" + name + "\": " + problem + retryHint(pod));
    }

    /**
     * Creates the rejection for a lock that needs the cluster-wide node set while that is disabled. The pod would otherwise
     * wait forever for the credentials Secret.
     */
    static PodRejectedException clusterNodeSetDisabled(Pod pod, String namespace, RequestedLock lock) {
        return new PodRejectedException(
                Reason.UNKNOWN_NODE_SET,
                "lock \"" + lock.name() + "\" names no nodeSet, and the cluster's Redis is switched off"
                        + " (clusterNodeSet.enabled of the chart); delete the lock, and apply it with a RedisNodeSet of"
                        + " namespace \"" + namespace + "\" as its nodeSet" + retryHint(pod));
    }

    private static String retryHint(Pod pod) {
        return OWNER_KINDS_SUPPORTING_ROLLOUT_RESTART.stream()
                .filter(kind ->
                        pod.getMetadata().getOwnerReferences().stream().anyMatch(owner -> kind.equals(owner.getKind())))
                .map(kind ->
                        "; the " + kind + " tries again within 17 minutes, and at once after kubectl rollout restart")
                .findFirst()
                .orElse("");
    }

    /**
     * Rejects a pod if its lock's Secret was restored from a backup, and the operator has not rewritten it yet. The
     * Secret may name outdated Redis nodes, and a sidecar keeps using the nodes that it started with.
     *
     * <p>A Secret that is still owned by an earlier lock of this namespace does not count as restored. Users often
     * recreate a lock together with its pods, and those pods must be admitted.
     */
    static void checkLockSecretNotRestored(Pod pod, String namespace, String lock, Optional<Secret> lockSecret)
            throws PodRejectedException {
        if (lockSecret
                .filter(secret -> isRestoredFromBackup(secret, namespace, lock))
                .isPresent()) {
            throw new PodRejectedException(
                    Reason.RESTORED_LOCK,
                    "the Secret " + PodContract.lockObject(lock)
                            + " comes from a backup or an earlier lock, and the operator"
                            + " has not rewritten it yet; create the pod again when the lock is Ready (kubectl describe dlock "
                            + lock + " says what it waits for)" + retryHint(pod));
        }
    }

    private static boolean isRestoredFromBackup(Secret secret, String namespace, String lock) {
        boolean isCopy = Json.parseObject(SecretStore.decodedValue(secret, LockFile.name(lock)))
                                .get("namespace")
                        instanceof String original
                && !original.equals(namespace);
        return secret.getMetadata()
                        .getLabels()
                        .entrySet()
                        .containsAll(Labels.ofLock(lock).entrySet())
                && (isCopy || Orphans.isOrphan(secret));
    }

    /**
     * Rejects a pod of a multi-cluster lock whose Secret may come from a backup. The operator keeps a cloned cluster
     * out of a shared lock by withholding this Secret, but a backup contains it.
     *
     * <p>A restored Secret is normally recognized because the restored lock does not own it. Some restore tools rewrite
     * the owner. The Secret therefore also counts as restored while the node set has no status yet or reports {@code
     * ClusterNameTaken}, as a restored node set does.
     */
    static void checkSharedLockSecretNotRestored(DistributedLock lock, RedisNodeSet set, Optional<Secret> lockSecret)
            throws PodRejectedException {
        boolean mayBeTaken = set.getStatus() == null
                || set.getStatus().conditions().stream().anyMatch(it -> "ClusterNameTaken".equals(it.getReason()));
        if (lockSecret
                .filter(secret -> mayBeTaken || !secret.hasOwnerReferenceFor(lock))
                .isPresent()) {
            throw new PodRejectedException(
                    Reason.RESTORED_LOCK,
                    "clusters share the lock \"" + lock.getMetadata().getName() + "\", and its Secret "
                            + PodContract.lockObject(lock.getMetadata().getName())
                            + " comes from a backup or an earlier lock; delete that Secret, and see whether the RedisNodeSet \""
                            + set.getMetadata().getName() + "\" says ClusterNameTaken");
        }
    }
}
