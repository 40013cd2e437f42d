package dev.holdfast.contract;

/** What the kubelet calls on a sidecar's health port. */
public final class ProbePaths {

    /** The sidecar's startup probe. The application's containers start when it passes. */
    public static final String STARTUP = "/startupz";

    /** The sidecar's liveness probe. */
    public static final String LIVE = "/livez";

    /** The sidecar's hook {@code preStop}, from which it learns that its pod ends. */
    public static final String ENDING = "/ending";

    /** The liveness probe of the application's containers, if they must end when the pod loses a lock. */
    public static final String HELD = "/heldz";

    private ProbePaths() {}
}
