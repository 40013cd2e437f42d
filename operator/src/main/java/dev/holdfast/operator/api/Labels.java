package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import java.util.HashMap;
import java.util.Map;

/** The labels of all objects that the operator creates. */
public final class Labels {

    public static final String MANAGED_BY = "app.kubernetes.io/managed-by";
    public static final String HOLDFAST = "holdfast";
    /** The label selector for all objects that the operator created. */
    public static final String SELECTOR = MANAGED_BY + '=' + HOLDFAST;

    public static final String NODE_SET = "holdfast.dev/node-set";
    /** The label with the index of a Redis node within its node set. */
    public static final String SLOT = "holdfast.dev/slot";

    public static final String INSTANCE = "app.kubernetes.io/instance";

    public static final String NAME = "app.kubernetes.io/name";

    /** The value of the label {@link #NAME} on the objects of a lock. */
    public static final String OF_A_LOCK = "holdfast-lock";

    /** The value of the label {@link #NAME} on the objects of a node set. */
    public static final String OF_A_NODE_SET = "holdfast-redis";

    /** The label that makes Velero exclude an object from backups if it is {@code true}. Never use it in a selector. */
    public static final String NO_BACKUP = "velero.io/exclude-from-backup";

    private Labels() {}

    public static Map<String, String> ofNodeSet(String set) {
        return Map.of(MANAGED_BY, HOLDFAST, NAME, OF_A_NODE_SET, INSTANCE, set, NODE_SET, set);
    }

    public static Map<String, String> ofNode(String set, int slot) {
        return Map.of(
                MANAGED_BY, HOLDFAST, NAME, OF_A_NODE_SET, INSTANCE, set, NODE_SET, set, SLOT, Integer.toString(slot));
    }

    public static Map<String, String> ofLock(String lock) {
        return Map.of(MANAGED_BY, HOLDFAST, NAME, OF_A_LOCK, INSTANCE, lock);
    }

    public static boolean isExcludedFromBackups(HasMetadata object) {
        return "true".equals(object.getMetadata().getLabels().get(NO_BACKUP));
    }

    /** Adds {@link #NO_BACKUP} to an object that is about to be written. */
    static void excludeFromBackups(HasMetadata object) {
        Map<String, String> labels = new HashMap<>(object.getMetadata().getLabels());
        labels.put(NO_BACKUP, "true");
        object.getMetadata().setLabels(labels);
    }
}
