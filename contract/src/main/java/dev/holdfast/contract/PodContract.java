package dev.holdfast.contract;

import java.util.Optional;

/** The labels, annotations and objects that users, webhook, reconcilers and sidecars share. */
public final class PodContract {

    /** With the value {@code true}, the pod gets a sidecar. With {@code false}, it may name locks and run without. */
    public static final String INJECT_LABEL = "holdfast.dev/inject";

    /** The names of the pod's locks, separated by commas. */
    public static final String LOCKS_ANNOTATION = "holdfast.dev/locks";

    /** The maximum number of locks of a pod. */
    public static final int MOST_LOCKS = 64;

    /** A {@link Start}. */
    public static final String START_ANNOTATION = "holdfast.dev/start";

    /** {@code Stop} if the pod's containers end when it loses a lock, or {@code Continue}. */
    public static final String ON_LOST_ANNOTATION = "holdfast.dev/on-lost";

    /** The value of {@link #ON_LOST_ANNOTATION} that ends the containers. */
    public static final String STOP_ON_LOSS = "Stop";

    /** The port of the sidecar's API on 127.0.0.1, from 1024 to 65535. */
    public static final String PORT_ANNOTATION = "holdfast.dev/sidecar-port";

    /** The port of the sidecar's probes and metrics, from 1024 to 65535. */
    public static final String HEALTH_PORT_ANNOTATION = "holdfast.dev/sidecar-health-port";

    /** The sidecar's request of CPU, as a quantity of Kubernetes. */
    public static final String CPU_REQUEST_ANNOTATION = "holdfast.dev/sidecar-cpu-request";

    /** The sidecar's limit of CPU, as a quantity of Kubernetes. */
    public static final String CPU_LIMIT_ANNOTATION = "holdfast.dev/sidecar-cpu-limit";

    /** The sidecar's request of memory, as a quantity of Kubernetes. */
    public static final String MEMORY_REQUEST_ANNOTATION = "holdfast.dev/sidecar-memory-request";

    /** The sidecar's limit of memory, as a quantity of Kubernetes. */
    public static final String MEMORY_LIMIT_ANNOTATION = "holdfast.dev/sidecar-memory-limit";

    /** The node set of each lock when the pod was created, as {@code lock=set}, separated by commas. */
    public static final String NODE_SETS_ANNOTATION = "holdfast.dev/node-sets";

    /**
     * The number of shards of each Shards lock when the pod was created, as {@code lock=16}, separated by commas. It
     * outlives the lock, which may be applied again with another number or mode.
     */
    public static final String SHARD_COUNTS_ANNOTATION = "holdfast.dev/shard-counts";

    /** The name of the added container and of its volume. */
    public static final String SIDECAR = "holdfast";

    /** The init container of a {@code WhenHeld} pod that exits when the pod holds its locks. */
    public static final String WAIT_CONTAINER = "holdfast-wait";

    /** The argument that makes the sidecar's image the {@link #WAIT_CONTAINER}. */
    public static final String WAIT_ARGUMENT = "--wait-for-locks";

    /** In a pod with a {@link #WAIT_CONTAINER}: {@code true}, or empty while the kubelet must create no container. */
    public static final String MAY_START_ANNOTATION = "holdfast.dev/may-start";

    /** The exit code of a sidecar whose configuration is invalid, or too new for it. */
    public static final int EXIT_BAD_CONFIGURATION = 2;

    /** The RedisNodeSet of the cluster's Redis, which locks without {@code nodeSet} use. */
    public static final String CLUSTER_NODE_SET = "cluster";

    /**
     * With the value {@link #OWN_NODE_SET} on a namespace, its new locks without {@code nodeSet} get that set. The
     * webhook labels each such lock with the set that it got.
     */
    public static final String NODES_LABEL = "holdfast.dev/nodes";

    /** The RedisNodeSet that the operator creates in a namespace with {@link #NODES_LABEL}. */
    public static final String OWN_NODE_SET = "own";

    /** The Secret with which a namespace's sidecars reach the cluster's Redis. */
    public static final String CLUSTER_CREDENTIALS = "holdfast-cluster";

    /** The prefix of {@link #holderLabel}. The lock's name follows. */
    public static final String HOLDER_LABEL_PREFIX = "holder.holdfast.dev/";

    /** The prefix of {@link #resignAnnotation}. The lock's name follows. */
    public static final String RESIGN_ANNOTATION_PREFIX = "resign.holdfast.dev/";

    /** The successor in the {@link ResignRequest} to the holder of a suspended lock. It stands for no pod. */
    public static final String SUSPENDING_SUCCESSOR = "holdfast-suspend";

    /** On a lock: the cluster to which it moves once. Any text may follow after a space, to repeat the request. */
    public static final String HAND_OVER_ANNOTATION = "holdfast.dev/hand-over";

    /** With the value {@code true} on a lock: it needs no {@code nodeSet}, although its namespace has a shared set. */
    public static final String THIS_CLUSTER_ONLY_ANNOTATION = "holdfast.dev/this-cluster-only";

    private PodContract() {}

    /** The type of the pod condition that shows whether the pod holds a lock, and of the readiness gate. */
    public static String conditionType(String lock) {
        return "holdfast.dev/" + lock;
    }

    /** The label of the pod that holds a lock. */
    public static String holderLabel(String lock) {
        return HOLDER_LABEL_PREFIX + lock;
    }

    /** The annotation with a {@link HoldReport}. The holder's sidecar writes it together with the condition. */
    public static String fencingTokenAnnotation(String lock) {
        return "fencing-token.holdfast.dev/" + lock;
    }

    /** The annotation with a {@link ShardReport}. The sidecar writes it together with the condition. */
    public static String shardsAnnotation(String lock) {
        return "shards.holdfast.dev/" + lock;
    }

    /** The annotation with a {@link ResignRequest}. */
    public static String resignAnnotation(String lock) {
        return RESIGN_ANNOTATION_PREFIX + lock;
    }

    /** The annotation with the fencing token for which the operator has requested a hand-over in a rollout. */
    public static String rolloutAnnotation(String lock) {
        return "rollout.holdfast.dev/" + lock;
    }

    /** An annotation that the operator changes, so that the kubelet brings the lock's Secret at once. */
    public static String nudgeAnnotation(String lock) {
        return "nudge.holdfast.dev/" + lock;
    }

    /**
     * The Secret with a lock's configuration, and the RoleBinding of its pods. The configuration names the servers that
     * sidecars send the nodes' password to, so writing it must need the same rights as writing the password.
     */
    public static String lockObject(String lock) {
        return "holdfast-" + lock + "-lock";
    }

    /** The Secret with the credentials for the nodes that the operator created for a node set. */
    public static String credentialsSecret(String nodeSet) {
        return "holdfast-" + nodeSet + "-credentials";
    }

    /** The second Service of a node that the operator runs. Its address outlasts the node's pod, so no DNS cache delays a new pod. */
    public static String clusterIpService(String node) {
        return node + "-ip";
    }

    /** The name of that Service for the name of the node's headless one; empty for any other host. */
    public static Optional<String> clusterIpHost(String host) {
        int dot = host.indexOf('.');
        return host.startsWith("holdfast-") && host.endsWith(".svc")
                ? Optional.of(clusterIpService(host.substring(0, dot)) + host.substring(dot))
                : Optional.empty();
    }

    /** {@link #clusterIpHost}, but only for a node of the cluster's Redis. Sidecars up to 0.0.5 use no others. */
    public static Optional<String> fallbackHost(String host) {
        return clusterIpHost(host).filter(_ -> host.startsWith("holdfast-" + CLUSTER_NODE_SET + '-'));
    }
}
