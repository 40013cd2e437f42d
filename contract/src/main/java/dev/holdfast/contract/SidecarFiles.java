package dev.holdfast.contract;

/**
 * The paths of the files that the webhook mounts into a sidecar. All paths except {@link #DIRECTORY} itself are
 * relative to that directory.
 */
public final class SidecarFiles {

    /** The directory of the mounted files, unless {@link SidecarVariables#CONFIG} overrides it. */
    public static final String DIRECTORY = "/etc/holdfast";

    /** The file with the pod's service account token. The kubelet rotates it while the sidecar runs. */
    public static final String API_TOKEN = "kubernetes/token";

    /** The file with the API server's CA certificate, in PEM format. */
    public static final String API_AUTHORITY = "kubernetes/ca.crt";

    /** The key of the Redis user name in a credentials Secret, and its file name in {@link #credentials}. */
    public static final String USERNAME = "username";

    /** The key and file name of the Redis password. If the file is missing, the sidecar does not authenticate. */
    public static final String PASSWORD = "password";

    /** The key and file name of the CA certificates for the Redis nodes, in PEM format. */
    public static final String NODE_AUTHORITY = "ca.crt";

    /**
     * The file with the pod's labels from the downward API, with one {@code key="value"} line each. A pod's volumes never
     * change, so a pod that was upgraded in place may lack it.
     */
    public static final String LABELS = "labels";

    private SidecarFiles() {}

    /** Returns the directory with the Redis credentials of a node set. */
    public static String credentials(String nodeSet) {
        return "credentials/" + nodeSet;
    }

    /** Returns the path of the file that contains the value of the pod's {@link PodContract#resignAnnotation}. */
    public static String resignRequest(String lock) {
        return "resign/" + lock;
    }
}
