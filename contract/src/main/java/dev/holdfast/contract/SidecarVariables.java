package dev.holdfast.contract;

/** The environment of a sidecar, which the webhook or {@code ./holdfast local} sets. */
public final class SidecarVariables {

    /** The pod's name, which other pods see as the holder. */
    public static final String POD = "HOLDFAST_POD";

    /** The pod's namespace. */
    public static final String NAMESPACE = "HOLDFAST_NAMESPACE";

    /** The machine on which the pod runs. Only a sidecar with a lock of mode Shards needs it. */
    public static final String MACHINE = "HOLDFAST_MACHINE";

    /** Distinguishes the pod from another one with the same name. */
    public static final String POD_UID = "HOLDFAST_POD_UID";

    /** The value of {@link PodContract#INJECT_LABEL}. Older webhooks do not set the variable. */
    public static final String INJECT_LABEL = "HOLDFAST_INJECT_LABEL";

    /** The port of the API, on 127.0.0.1. */
    public static final String PORT = "HOLDFAST_PORT";

    /** The default of {@link #PORT}. */
    public static final int USUAL_PORT = 4040;

    /** The port of probes and metrics. The default is the one after the API's. */
    public static final String HEALTH_PORT = "HOLDFAST_HEALTH_PORT";

    /** The address of probes and metrics. The default is every address. */
    public static final String HEALTH_ADDRESS = "HOLDFAST_HEALTH_ADDRESS";

    /** A second address of the API, for containers on a developer's machine. A sidecar in a pod refuses it. */
    public static final String LOCAL_ADDRESS = "HOLDFAST_LOCAL_ADDRESS";

    /** The directory of the {@link SidecarFiles}. */
    public static final String CONFIG = "HOLDFAST_CONFIG";

    /** The directory with a {@link LockFile} for each lock. */
    public static final String LOCKS = "HOLDFAST_LOCKS";

    /** A directory of the sidecar alone, in which leases outlive its process. Only older webhooks set it. */
    public static final String STATE = "HOLDFAST_STATE";

    /** As {@link #STATE}, but a directory that the application uses too. It counts only without that variable. */
    public static final String SHARED_MEMORY = "HOLDFAST_SHARED_MEMORY";

    /** A {@link Start}. */
    public static final String START = "HOLDFAST_START";

    /** The value of {@link PodContract#MAY_START_ANNOTATION} when the kubelet created the container. */
    public static final String MAY_START = "HOLDFAST_MAY_START";

    /** From the last successful liveness probe until the kubelet has ended the containers, such as {@code 15s}. */
    public static final String STOP_WITHIN = "HOLDFAST_STOP_WITHIN";

    private SidecarVariables() {}
}
