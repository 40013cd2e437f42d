package dev.holdfast.crds;

/**
 * A compatibility alias of {@link dev.holdfast.contract.PodContract}, which has the documentation of the declarations
 * here. New declarations are added only there.
 */
public final class PodContract {

    public static final String INJECT_LABEL = dev.holdfast.contract.PodContract.INJECT_LABEL;
    public static final String LOCKS_ANNOTATION = dev.holdfast.contract.PodContract.LOCKS_ANNOTATION;
    public static final int MOST_LOCKS = dev.holdfast.contract.PodContract.MOST_LOCKS;
    public static final String START_ANNOTATION = dev.holdfast.contract.PodContract.START_ANNOTATION;
    public static final String ON_LOST_ANNOTATION = dev.holdfast.contract.PodContract.ON_LOST_ANNOTATION;
    public static final String PORT_ANNOTATION = dev.holdfast.contract.PodContract.PORT_ANNOTATION;
    public static final String HEALTH_PORT_ANNOTATION = dev.holdfast.contract.PodContract.HEALTH_PORT_ANNOTATION;
    public static final String CPU_REQUEST_ANNOTATION = dev.holdfast.contract.PodContract.CPU_REQUEST_ANNOTATION;
    public static final String CPU_LIMIT_ANNOTATION = dev.holdfast.contract.PodContract.CPU_LIMIT_ANNOTATION;
    public static final String MEMORY_REQUEST_ANNOTATION = dev.holdfast.contract.PodContract.MEMORY_REQUEST_ANNOTATION;
    public static final String MEMORY_LIMIT_ANNOTATION = dev.holdfast.contract.PodContract.MEMORY_LIMIT_ANNOTATION;
    public static final String NODE_SETS_ANNOTATION = dev.holdfast.contract.PodContract.NODE_SETS_ANNOTATION;
    public static final String SIDECAR = dev.holdfast.contract.PodContract.SIDECAR;
    public static final String CLUSTER_NODE_SET = dev.holdfast.contract.PodContract.CLUSTER_NODE_SET;
    public static final String NODES_LABEL = dev.holdfast.contract.PodContract.NODES_LABEL;
    public static final String OWN_NODE_SET = dev.holdfast.contract.PodContract.OWN_NODE_SET;
    public static final String CLUSTER_CREDENTIALS = dev.holdfast.contract.PodContract.CLUSTER_CREDENTIALS;
    public static final String HOLDER_LABEL_PREFIX = dev.holdfast.contract.PodContract.HOLDER_LABEL_PREFIX;
    public static final String RESIGN_ANNOTATION_PREFIX = dev.holdfast.contract.PodContract.RESIGN_ANNOTATION_PREFIX;

    private PodContract() {}

    public static String conditionType(String lock) {
        return dev.holdfast.contract.PodContract.conditionType(lock);
    }

    public static String holderLabel(String lock) {
        return dev.holdfast.contract.PodContract.holderLabel(lock);
    }

    public static String fencingTokenAnnotation(String lock) {
        return dev.holdfast.contract.PodContract.fencingTokenAnnotation(lock);
    }

    public static String resignAnnotation(String lock) {
        return dev.holdfast.contract.PodContract.resignAnnotation(lock);
    }

    public static String lockObject(String lock) {
        return dev.holdfast.contract.PodContract.lockObject(lock);
    }

    public static String credentialsSecret(String nodeSet) {
        return dev.holdfast.contract.PodContract.credentialsSecret(nodeSet);
    }
}
