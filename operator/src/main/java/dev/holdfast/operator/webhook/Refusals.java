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
import dev.holdfast.operator.webhook.Injection.Deny.Reason;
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
 * Every refusal of a pod by the webhook. A pod without the label {@code holdfast.dev/inject} never gets here; the chart's
 * policy {@code holdfast-pod-mistakes} refuses those that need it.
 */
final class Refusals {
    private static final String OR_OPT_OUT =
            ", or set the label holdfast.dev/inject to \"false\" to run without a lock";

    private static final Pattern LOCK_NAME = Pattern.compile("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?");
    /** The length of the longest valid list of locks. Each takes 63 characters and a comma. */
    private static final int LONGEST_LIST = PodContract.MOST_LOCKS * 64;
    /** Messages show at most this many characters of a wrong text. */
    private static final int SHOWN = 80;

    /**
     * These controllers wait longer after each refused pod. {@code kubectl rollout restart} makes them try again at
     * once.
     */
    private static final List<String> RESTARTABLE = List.of("ReplicaSet", "StatefulSet", "DaemonSet");

    private Refusals() {}

    // The pod's annotations.

    /** The locks in the annotation {@code holdfast.dev/locks}: at least one, each valid, and none twice. */
    static List<String> checkedLocks(@Nullable String annotation) throws Refusal {
        if (annotation == null || annotation.isBlank()) {
            throw new Refusal(
                    Reason.NO_LOCKS,
                    "the pod has the label holdfast.dev/inject but names no lock; set the annotation"
                            + " holdfast.dev/locks to one or more DistributedLocks of its namespace, such as"
                            + " \"payments\" or \"payments,reports\"");
        }
        // The API server calls webhooks before it checks the length of annotations.
        if (annotation.length() > LONGEST_LIST) {
            throw tooManyLocks();
        }
        Set<String> names = new LinkedHashSet<>();
        for (String part : annotation.split(",", -1)) {
            String name = part.strip();
            if (!LOCK_NAME.matcher(name).matches()) {
                throw new Refusal(
                        Reason.BAD_LOCK_NAME,
                        "the annotation holdfast.dev/locks lists \"" + shown(name)
                                + "\", which is not a valid lock name;"
                                + " separate names by single commas, each of at most 63 lower-case letters, digits"
                                + " and '-'");
            }
            if (!names.add(name)) {
                throw new Refusal(
                        Reason.DUPLICATE_LOCK,
                        "the annotation holdfast.dev/locks lists \"" + name + "\" twice; list each lock once");
            }
        }
        if (names.size() > PodContract.MOST_LOCKS) {
            throw tooManyLocks();
        }
        return List.copyOf(names);
    }

    private static Refusal tooManyLocks() {
        return new Refusal(
                Reason.TOO_MANY_LOCKS,
                "the annotation holdfast.dev/locks is too long: a pod takes part in at most " + PodContract.MOST_LOCKS
                        + " locks, in at most " + LONGEST_LIST + " characters; name fewer");
    }

    /** The value of the annotation {@code holdfast.dev/start}, if it fits the locks. */
    static Start checkedStart(String asked, List<WantedLock> locks) throws Refusal {
        Start start = Start.parse(asked)
                .orElseThrow(() -> new Refusal(
                        Reason.BAD_START,
                        "the annotation holdfast.dev/start is \"" + asked
                                + "\"; write Always, Immediately or WhenHeld, or leave it out"));
        if (start == Start.WhenHeld && locks.stream().anyMatch(WantedLock::isMutex)) {
            throw new Refusal(
                    Reason.BAD_START,
                    "the annotation holdfast.dev/start is WhenHeld, but a lock of mode Mutex is held on demand only; name"
                            + " locks of mode Leader, or remove the annotation and start the program with holdfast-run --key");
        }
        if (start == Start.WhenHeld && locks.stream().anyMatch(WantedLock::isSharded)) {
            throw new Refusal(
                    Reason.BAD_START,
                    "the annotation holdfast.dev/start is WhenHeld, but a pod gets shards only after its application has"
                            + " asked for them, so it would never start; remove the annotation, and run the shards"
                            + " with a client, or ask $HOLDFAST_URL/v1/locks/<lock> before each round of work");
        }
        return start;
    }

    /** {@link StopOnLoss} says why the kubelet would not end the pod's work in time. */
    static Refusal badOnLost(String why) {
        return new Refusal(Reason.BAD_ON_LOST, "the annotation holdfast.dev/on-lost is " + why);
    }

    /** {@link SidecarPorts} says why the sidecar cannot have a port. */
    static Refusal badPort(Setting setting, String why) {
        return new Refusal(Reason.BAD_PORT, quoted(setting) + why);
    }

    /** {@link SidecarResources} says why the sidecar cannot have a request or a limit. */
    static Refusal badResources(Setting setting, String why) {
        return new Refusal(Reason.BAD_RESOURCES, quoted(setting) + why);
    }

    private static String quoted(Setting setting) {
        return "the annotation " + setting.key() + " is \"" + shown(setting.text()) + "\", ";
    }

    private static String shown(String text) {
        return text.length() <= SHOWN ? text : text.substring(0, SHOWN) + "...";
    }

    // The pod's spec.

    /** Refuses a pod that cannot have a sidecar for these locks. */
    static void check(PodSpec pod, Set<String> locks) throws Refusal {
        // Other ports would not help. The replicas of a workload have the same, and the sidecar of one could answer
        // the startup probe of another, whose application would then work without the lock.
        if (Boolean.TRUE.equals(pod.getHostNetwork())) {
            throw new Refusal(
                    Reason.HOST_NETWORK,
                    "the pod has hostNetwork: true, so every process of the Kubernetes node could use its locks, and the"
                            + " sidecar of another pod could answer for it, whatever the ports are; remove hostNetwork"
                            + OR_OPT_OUT);
        }
        if (pod.getOs() != null && "windows".equals(pod.getOs().getName())) {
            throw new Refusal(Reason.NOT_LINUX, "the sidecar runs on Linux only; run the pod there" + OR_OPT_OUT);
        }
        checkContainers(pod);
        checkVolumes(pod, locks);
    }

    private static void checkContainers(PodSpec pod) throws Refusal {
        boolean clash = pod.getContainers().stream().anyMatch(Refusals::hasOurName)
                || pod.getInitContainers().stream()
                        .anyMatch(container -> hasOurName(container) && !SidecarContainer.isOurs(container));
        if (clash) {
            throw new Refusal(
                    Reason.NAME_CLASH,
                    "the pod has its own container named \"holdfast\", which is the name of the sidecar; rename the"
                            + " container" + OR_OPT_OUT);
        }
    }

    private static void checkVolumes(PodSpec pod, Set<String> locks) throws Refusal {
        List<Volume> taken = pod.getVolumes().stream()
                .filter(volume ->
                        PodContract.SIDECAR.equals(volume.getName()) || SidecarVolumes.LOCKS.equals(volume.getName()))
                .toList();
        if (taken.isEmpty()) {
            return;
        }
        Set<String> others = taken.stream()
                .filter(volume -> volume.getName().equals(SidecarVolumes.LOCKS))
                .findAny()
                .map(SidecarVolumes::locksIn)
                .orElse(Set.of());
        if (others.isEmpty() && pod.getInitContainers().stream().anyMatch(Refusals::hasOurName)) {
            // Format 0 reads its nodes from a ConfigMap that no operator updates. On old nodes, it could be a second
            // holder.
            throw new Refusal(
                    Reason.NAME_CLASH,
                    "the pod is a copy of one with the sidecar of an older version; remove the init container \"holdfast\""
                            + " and the volume \"holdfast\" from the copy, and it gets the current sidecar");
        }
        if (others.isEmpty()) {
            throw new Refusal(
                    Reason.NAME_CLASH,
                    "the pod has its own volume named \"" + taken.getFirst().getName()
                            + "\", which is the name of a volume of the sidecar; rename the volume" + OR_OPT_OUT);
        }
        if (!others.equals(locks)) {
            throw new Refusal(
                    Reason.OTHER_LOCKS,
                    "the pod is a copy of one that was injected for the locks " + sorted(others)
                            + ", but its annotation holdfast.dev/locks names " + sorted(locks)
                            + "; remove the init container \"holdfast\" and the volumes \"holdfast\" and \"holdfast-locks\" from the copy");
        }
    }

    private static boolean hasOurName(Container container) {
        return PodContract.SIDECAR.equals(container.getName());
    }

    private static String sorted(Set<String> names) {
        return String.join(",", names.stream().sorted().toList());
    }

    // What the pod needs in its namespace.

    static Refusal tooNarrow(Bounds bounds, ComputeResource resource) {
        return new Refusal(
                Reason.BAD_RESOURCES,
                bounds.source() + " allows a container at most " + resource.format(bounds.max()) + " of " + resource.key
                        + ", but Holdfast's sidecar needs " + resource.format(resource.leastLimit)
                        + "; raise its max to " + resource.format(resource.usualLimit));
    }

    static Refusal withoutOwnNodes(Pod pod, String namespace, WantedLock lock) {
        return new Refusal(
                Reason.UNKNOWN_NODE_SET,
                "lock \"" + lock.name() + "\" uses the own Redis nodes of namespace \"" + namespace
                        + "\", and the operator has not created their RedisNodeSet yet; if this lasts, kubectl describe dlock "
                        + lock.name() + " says why" + andAgain(pod));
    }

    /** Does not list the names of other locks, because any pod in the cluster can call the webhook. */
    static Refusal unknownLock(Pod pod, String namespace, String name) {
        return new Refusal(
                Reason.UNKNOWN_LOCK,
                "no DistributedLock \"" + name + "\" in namespace \"" + namespace
                        + "\"; apply it, or correct the annotation holdfast.dev/locks (kubectl get distributedlocks"
                        + " lists all locks)" + andAgain(pod));
    }

    static Refusal withoutNodeSet(Pod pod, String namespace, WantedLock lock, boolean hasClusterRedis) {
        String otherwise = hasClusterRedis
                ? ", or delete the lock and apply it again without nodeSet to use the cluster's Redis"
                : "";
        return new Refusal(
                Reason.UNKNOWN_NODE_SET,
                "lock \"" + lock.name() + "\" uses RedisNodeSet \"" + lock.nodeSet()
                        + "\", which does not exist in namespace \"" + namespace + "\"; apply it" + otherwise
                        + andAgain(pod));
    }

    /** Otherwise the pod would start with other settings than its lock has. */
    static Refusal withUnknownValue(Pod pod, String kind, String name, String problem) {
        return new Refusal(Reason.UNKNOWN_VALUE, kind + " \"" + name + "\": " + problem + andAgain(pod));
    }

    /** Without this denial, the pod would wait forever for the Secret of the cluster's Redis. */
    static Refusal withoutClusterRedis(Pod pod, String namespace, WantedLock lock) {
        return new Refusal(
                Reason.UNKNOWN_NODE_SET,
                "lock \"" + lock.name() + "\" names no nodeSet, and the cluster's Redis is switched off"
                        + " (clusterNodeSet.enabled of the chart); delete the lock, and apply it with a RedisNodeSet of"
                        + " namespace \"" + namespace + "\" as its nodeSet" + andAgain(pod));
    }

    private static String andAgain(Pod pod) {
        return RESTARTABLE.stream()
                .filter(kind ->
                        pod.getMetadata().getOwnerReferences().stream().anyMatch(owner -> kind.equals(owner.getKind())))
                .map(kind ->
                        "; the " + kind + " tries again within 17 minutes, and at once after kubectl rollout restart")
                .findFirst()
                .orElse("");
    }

    /**
     * A sidecar keeps the nodes that it started with, so no pod may start with a Secret from a backup. One whose owner is an
     * earlier lock of this namespace passes, because users apply a lock again together with its pods.
     */
    static void checkRewritten(Pod pod, String namespace, String lock, Optional<Secret> configuration) throws Refusal {
        if (configuration.filter(secret -> isRestored(secret, namespace, lock)).isPresent()) {
            throw new Refusal(
                    Reason.RESTORED_LOCK,
                    "the Secret " + PodContract.lockObject(lock)
                            + " comes from a backup or an earlier lock, and the operator"
                            + " has not rewritten it yet; create the pod again when the lock is Ready (kubectl describe dlock "
                            + lock + " says what it waits for)" + andAgain(pod));
        }
    }

    private static boolean isRestored(Secret secret, String namespace, String lock) {
        boolean isCopy =
                Json.fieldsOf(SecretStore.value(secret, LockFile.name(lock))).get("namespace")
                                instanceof String original
                        && !original.equals(namespace);
        return secret.getMetadata()
                        .getLabels()
                        .entrySet()
                        .containsAll(Labels.ofLock(lock).entrySet())
                && (isCopy || Orphans.isOrphan(secret));
    }

    /**
     * The operator keeps a copy of a cluster from a shared lock by withholding its Secret, but a backup has that Secret. Such a Secret does
     * not belong to the restored lock, unless the tool has changed its owner. Then the set has no status at first.
     */
    static void checkNotRestored(DistributedLock lock, RedisNodeSet set, Optional<Secret> configuration)
            throws Refusal {
        boolean mayBeTaken = set.getStatus() == null
                || set.getStatus().conditions().stream().anyMatch(it -> "ClusterNameTaken".equals(it.getReason()));
        if (configuration
                .filter(secret -> mayBeTaken || !secret.hasOwnerReferenceFor(lock))
                .isPresent()) {
            throw new Refusal(
                    Reason.RESTORED_LOCK,
                    "clusters share the lock \"" + lock.getMetadata().getName() + "\", and its Secret "
                            + PodContract.lockObject(lock.getMetadata().getName())
                            + " comes from a backup or an earlier lock; delete that Secret, and see whether the RedisNodeSet \""
                            + set.getMetadata().getName() + "\" says ClusterNameTaken");
        }
    }
}
