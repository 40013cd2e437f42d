package dev.holdfast.contract;

/** The HTTP paths that the kubelet requests on a sidecar's health port. */
public final class ProbePaths {

    /** The path of the sidecar's startup probe. The application's containers start when it passes. */
    public static final String STARTUP = "/startupz";

    /** The path of the sidecar's liveness probe. */
    public static final String LIVE = "/livez";

    /** The path of the sidecar's {@code preStop} hook, from which it learns that its pod is terminating. */
    public static final String ENDING = "/ending";

    /** The path of the liveness probe for application containers that must stop when the pod loses a lock. */
    public static final String HELD = "/heldz";

    private ProbePaths() {}
}
