package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import java.util.HashMap;
import java.util.Map;

/** The labels that the operator puts on the Kubernetes objects that it creates. */
public final class Labels {

    public static final String MANAGED_BY = "app.kubernetes.io/managed-by";
    public static final String MANAGED_BY_VALUE = "holdfast";
    /** The label selector for all objects that the operator created. */
    public static final String MANAGED_BY_SELECTOR = MANAGED_BY + '=' + MANAGED_BY_VALUE;

    public static final String NODE_SET = "holdfast.dev/node-set";
    /** The label with the index of a Redis node within its node set. */
    public static final String REDIS_NODE_INDEX = "holdfast.dev/slot";

    public static final String INSTANCE = "app.kubernetes.io/instance";

    public static final String NAME = "app.kubernetes.io/name";

    /** The value of the label {@link #NAME} on the objects of a lock. */
    public static final String LOCK_APP_NAME = "holdfast-lock";

    /** The value of the label {@link #NAME} on the objects of a node set. */
    public static final String NODE_SET_APP_NAME = "holdfast-redis";

    /** The label that makes Velero exclude an object from backups if it is {@code true}. Never use it in a selector. */
    public static final String EXCLUDE_FROM_BACKUP = "velero.io/exclude-from-backup";

    private Labels() {}

    public static Map<String, String> ofNodeSet(String set) {
        return Map.of(MANAGED_BY, MANAGED_BY_VALUE, NAME, NODE_SET_APP_NAME, INSTANCE, set, NODE_SET, set);
    }

    public static Map<String, String> ofNode(String set, int nodeIndex) {
        return Map.of(
                MANAGED_BY,
                MANAGED_BY_VALUE,
                NAME,
                NODE_SET_APP_NAME,
                INSTANCE,
                set,
                NODE_SET,
                set,
                REDIS_NODE_INDEX,
                Integer.toString(nodeIndex));
    }

    public static Map<String, String> ofLock(String lock) {
        return Map.of(MANAGED_BY, MANAGED_BY_VALUE, NAME, LOCK_APP_NAME, INSTANCE, lock);
    }

    public static boolean isExcludedFromBackups(HasMetadata object) {
        return "true".equals(object.getMetadata().getLabels().get(EXCLUDE_FROM_BACKUP));
    }

    /** Adds {@link #EXCLUDE_FROM_BACKUP} to an object that is about to be written. */
    static void excludeFromBackups(HasMetadata object) {
        Map<String, String> labels = new HashMap<>(object.getMetadata().getLabels());
        labels.put(EXCLUDE_FROM_BACKUP, "true");
        object.getMetadata().setLabels(labels);
    }
}
