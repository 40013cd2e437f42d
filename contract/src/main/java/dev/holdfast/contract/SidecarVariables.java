package dev.holdfast.contract;

/**
 * The names of the sidecar's environment variables. The webhook sets them, or on a developer's machine the command
 * {@code ./holdfast local}.
 */
public final class SidecarVariables {

    /** The variable with the pod's name, which other pods see as the holder's name. */
    public static final String POD = "HOLDFAST_POD";

    /** The variable with the pod's namespace. */
    public static final String NAMESPACE = "HOLDFAST_NAMESPACE";

    /** The variable with the name of the pod's Kubernetes node. Only a sidecar with a Shards lock needs it. */
    public static final String MACHINE = "HOLDFAST_MACHINE";

    /** The variable with the pod's uid, which distinguishes it from another pod with the same name. */
    public static final String POD_UID = "HOLDFAST_POD_UID";

    /** The variable with the value of {@link PodContract#INJECT_LABEL}. A pod that was upgraded in place may lack it. */
    public static final String INJECT_LABEL = "HOLDFAST_INJECT_LABEL";

    /** The variable with the port of the sidecar's API on 127.0.0.1. */
    public static final String PORT = "HOLDFAST_PORT";

    /** The default port of the sidecar's API, if {@link #PORT} is not set. */
    public static final int USUAL_PORT = 4040;

    /** The variable with the port for probes and metrics. The default is the API port plus one. */
    public static final String HEALTH_PORT = "HOLDFAST_HEALTH_PORT";

    /** The variable with the bind address for probes and metrics. The default is all addresses. */
    public static final String HEALTH_ADDRESS = "HOLDFAST_HEALTH_ADDRESS";

    /**
     * The variable with an additional bind address for the API, for containers on a developer's machine. A sidecar in a
     * pod rejects it.
     */
    public static final String LOCAL_ADDRESS = "HOLDFAST_LOCAL_ADDRESS";

    /** The variable with the directory that contains the {@link SidecarFiles}. */
    public static final String CONFIG = "HOLDFAST_CONFIG";

    /** The variable with the directory that contains one {@link LockFile} for each lock. */
    public static final String LOCKS = "HOLDFAST_LOCKS";

    /**
     * The variable with a directory private to the sidecar, in which it saves leases across restarts. The webhook does not
     * set it, but a pod that was upgraded in place may have it, with its saved leases.
     */
    public static final String STATE = "HOLDFAST_STATE";

    /**
     * The variable with a directory, such as {@code /dev/shm}, in which the sidecar saves leases across its restarts.
     * The application's containers can use that directory too. It applies only if {@link #STATE} is not set.
     */
    public static final String SHARED_MEMORY = "HOLDFAST_SHARED_MEMORY";

    /**
     * The variable that sets when the application's containers start. Its value is a start policy, see {@link Start}.
     */
    public static final String START = "HOLDFAST_START";

    /**
     * The variable with the value that {@link PodContract#MAY_START_ANNOTATION} had when the kubelet created the
     * container. An empty value tells a restarted sidecar that the application's containers were blocked from starting
     * at that time.
     */
    public static final String MAY_START = "HOLDFAST_MAY_START";

    /**
     * The variable with the longest time that the kubelet needs to kill the application's containers, counted from
     * their last successful liveness probe, such as {@code 15s}. It is set for pods that must stop when they lose a
     * lock.
     */
    public static final String STOP_WITHIN = "HOLDFAST_STOP_WITHIN";

    private SidecarVariables() {}
}
