package dev.holdfast.contract;

/** The files that the webhook mounts into a sidecar. All paths but the first are relative to {@link #DIRECTORY}. */
public final class SidecarFiles {

    /** The default of {@link SidecarVariables#CONFIG}. */
    public static final String DIRECTORY = "/etc/holdfast";

    /** The token of the pod's service account. The kubelet replaces it while the sidecar runs. */
    public static final String API_TOKEN = "kubernetes/token";

    /** The API server's CA, as PEM. */
    public static final String API_AUTHORITY = "kubernetes/ca.crt";

    /** A key of a Secret with credentials, and its file in {@link #credentials}. */
    public static final String USERNAME = "username";

    /** As {@link #USERNAME}. Without the file, the sidecar does not log in. */
    public static final String PASSWORD = "password";

    /** As {@link #USERNAME}: the nodes' CAs, as PEM. */
    public static final String NODE_AUTHORITY = "ca.crt";

    /** The pod's labels, as the downward API writes them: a line {@code key="value"} for each. Older pods have none. */
    public static final String LABELS = "labels";

    private SidecarFiles() {}

    /** The folder with the credentials for the nodes of a set. */
    public static String credentials(String nodeSet) {
        return "credentials/" + nodeSet;
    }

    /** The file with the pod's {@link PodContract#resignAnnotation}. */
    public static String resignRequest(String lock) {
        return "resign/" + lock;
    }
}
