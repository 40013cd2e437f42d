package dev.holdfast.contract;

import java.util.Optional;

/**
 * The names of the labels, annotations and Kubernetes objects that users, the webhook, the reconcilers and the sidecars
 * share.
 */
public final class PodContract {

    /**
     * The number of this release's formats, which each release raises. Every build has the same version, so only this
     * number tells releases apart. A sidecar reports it in its {@link ConditionMessage}.
     */
    public static final int FORMAT = 8;

    /**
     * The pod label that enables sidecar injection with the value {@code true}. With {@code false}, a pod may name
     * locks and still run without a sidecar.
     */
    public static final String INJECT_LABEL = "holdfast.dev/inject";

    /** The pod annotation that lists the names of the pod's locks, separated by commas. */
    public static final String LOCKS_ANNOTATION = "holdfast.dev/locks";

    /** The maximum number of locks per pod. */
    public static final int MAX_LOCKS = 64;

    /** The pod annotation that sets when the application's containers start. Its value is a {@link Start}. */
    public static final String START_ANNOTATION = "holdfast.dev/start";

    /**
     * The pod annotation that sets what happens to the containers when the pod loses a lock: {@code Stop} or
     * {@code Continue}.
     */
    public static final String ON_LOST_ANNOTATION = "holdfast.dev/on-lost";

    /** The value of {@link #ON_LOST_ANNOTATION} that stops the containers when a lock is lost. */
    public static final String STOP_ON_LOSS = "Stop";

    /** The pod annotation that sets the port of the sidecar's API on 127.0.0.1, from 1024 to 65535. */
    public static final String PORT_ANNOTATION = "holdfast.dev/sidecar-port";

    /** The pod annotation that sets the port of the sidecar's probes and metrics, from 1024 to 65535. */
    public static final String HEALTH_PORT_ANNOTATION = "holdfast.dev/sidecar-health-port";

    /** The pod annotation that sets the sidecar's CPU request, as a Kubernetes quantity. */
    public static final String CPU_REQUEST_ANNOTATION = "holdfast.dev/sidecar-cpu-request";

    /** The pod annotation that sets the sidecar's CPU limit, as a Kubernetes quantity. */
    public static final String CPU_LIMIT_ANNOTATION = "holdfast.dev/sidecar-cpu-limit";

    /** The pod annotation that sets the sidecar's memory request, as a Kubernetes quantity. */
    public static final String MEMORY_REQUEST_ANNOTATION = "holdfast.dev/sidecar-memory-request";

    /** The pod annotation that sets the sidecar's memory limit, as a Kubernetes quantity. */
    public static final String MEMORY_LIMIT_ANNOTATION = "holdfast.dev/sidecar-memory-limit";

    /**
     * The pod annotation that records each lock's node set at pod creation, as comma-separated {@code lock=set} pairs.
     */
    public static final String NODE_SETS_ANNOTATION = "holdfast.dev/node-sets";

    /**
     * The pod annotation that records each Shards lock's shard count at pod creation, as comma-separated pairs such as
     * {@code lock=16}. It outlives the lock, which may be recreated with a different count or mode.
     */
    public static final String SHARD_COUNTS_ANNOTATION = "holdfast.dev/shard-counts";

    /** The name of the injected sidecar container, and of its volume. */
    public static final String SIDECAR = "holdfast";

    /**
     * The name of the init container that waits until the pod holds its locks, and then exits. It is for pods with the
     * start policy {@code WhenHeld}.
     */
    public static final String WAIT_CONTAINER = "holdfast-wait";

    /** The command-line argument that makes the sidecar's image run as the {@link #WAIT_CONTAINER}. */
    public static final String WAIT_ARGUMENT = "--wait-for-locks";

    /**
     * The pod annotation that controls whether the kubelet may create containers, in a pod with a
     * {@link #WAIT_CONTAINER}. The value {@code true} allows it, and an empty value prevents it.
     */
    public static final String MAY_START_ANNOTATION = "holdfast.dev/may-start";

    /** The exit code of a sidecar whose configuration is invalid, or needs a newer sidecar version. */
    public static final int EXIT_BAD_CONFIGURATION = 2;

    /** The name of the default RedisNodeSet (the cluster's Redis), which locks without {@code nodeSet} use. */
    public static final String CLUSTER_NODE_SET = "cluster";

    /**
     * The namespace label that selects the default node set. With the value {@link #OWN_NODE_SET}, new locks without
     * {@code nodeSet} use the namespace's own Redis nodes instead of the cluster's Redis. The webhook also puts this
     * label on each such lock, to record which set the lock was given.
     */
    public static final String NODES_LABEL = "holdfast.dev/nodes";

    /** The name of the RedisNodeSet that the operator creates in a namespace with {@link #NODES_LABEL}. */
    public static final String OWN_NODE_SET = "own";

    /** The name of the Secret with the credentials that a namespace's sidecars use for the cluster's Redis. */
    public static final String CLUSTER_CREDENTIALS = "holdfast-cluster";

    /** The prefix of {@link #holderLabel}. The lock's name follows. */
    public static final String HOLDER_LABEL_PREFIX = "holder.holdfast.dev/";

    /** The prefix of {@link #resignAnnotation}. The lock's name follows. */
    public static final String RESIGN_ANNOTATION_PREFIX = "resign.holdfast.dev/";

    /**
     * The placeholder that a {@link ResignRequest} names as the successor when the lock is being suspended. The holder
     * must then release the lock, and no real pod should take over.
     */
    public static final String SUSPENDING_SUCCESSOR = "holdfast-suspend";

    /**
     * The lock annotation that requests a one-time hand-over to the named cluster. Any text may follow after a space;
     * changing it repeats the request.
     */
    public static final String HAND_OVER_ANNOTATION = "holdfast.dev/hand-over";

    /**
     * The lock annotation that declares, with the value {@code true}, that only this Kubernetes cluster uses the lock.
     * If a namespace has a node set that several clusters share, the operator otherwise holds back a new lock that does
     * not name that set, because each cluster could then have its own holder.
     */
    public static final String THIS_CLUSTER_ONLY_ANNOTATION = "holdfast.dev/this-cluster-only";

    private PodContract() {}

    /**
     * Returns the type of the pod condition that shows whether the pod holds the lock. The readiness gate uses the same
     * type.
     */
    public static String conditionType(String lock) {
        return "holdfast.dev/" + lock;
    }

    /** Returns the name of the label that marks the pod that holds the lock. */
    public static String holderLabel(String lock) {
        return HOLDER_LABEL_PREFIX + lock;
    }

    /**
     * Returns the name of the pod annotation that contains a {@link HoldReport}. The holder's sidecar writes it
     * together with the condition.
     */
    public static String fencingTokenAnnotation(String lock) {
        return "fencing-token.holdfast.dev/" + lock;
    }

    /**
     * Returns the name of the pod annotation that contains a {@link ShardReport}. The sidecar writes it together with
     * the condition.
     */
    public static String shardsAnnotation(String lock) {
        return "shards.holdfast.dev/" + lock;
    }

    /** Returns the name of the pod annotation that contains a {@link ResignRequest}. */
    public static String resignAnnotation(String lock) {
        return RESIGN_ANNOTATION_PREFIX + lock;
    }

    /**
     * Returns the name of the pod annotation in which the operator records that it has asked this pod to hand the lock
     * over. The value is the pod's fencing token. Despite its name, the annotation is not only for rollouts. Any other
     * cause is appended to the token, as in {@code 42 cordon}.
     */
    public static String rolloutAnnotation(String lock) {
        return "rollout.holdfast.dev/" + lock;
    }

    /**
     * Returns the name of a pod annotation that the operator changes to make the kubelet refresh the lock's mounted
     * Secret and hand-over request immediately.
     */
    public static String nudgeAnnotation(String lock) {
        return "nudge.holdfast.dev/" + lock;
    }

    /**
     * Returns the name of the Secret with a lock's configuration, which is also the name of the RoleBinding for its
     * pods. It is a Secret because it lists the servers to which sidecars send the Redis password. Anyone who can
     * change that list could obtain the password.
     */
    public static String lockObject(String lock) {
        return "holdfast-" + lock + "-lock";
    }

    /** Returns the name of the Secret with the credentials for a node set whose Redis nodes the operator manages. */
    public static String credentialsSecret(String nodeSet) {
        return "holdfast-" + nodeSet + "-credentials";
    }

    /**
     * Returns the name of the ClusterIP Service that a managed Redis node has in addition to its headless one. Its
     * address outlives the node's pod, so stale DNS caches do not delay connections to a new pod.
     */
    public static String clusterIpService(String node) {
        return node + "-ip";
    }

    /**
     * Maps the host name of a Redis node's headless Service to that of its ClusterIP Service. Returns empty for any
     * other host.
     */
    public static Optional<String> clusterIpHost(String host) {
        int dot = host.indexOf('.');
        return host.startsWith("holdfast-") && host.endsWith(".svc")
                ? Optional.of(clusterIpService(host.substring(0, dot)) + host.substring(dot))
                : Optional.empty();
    }
}
