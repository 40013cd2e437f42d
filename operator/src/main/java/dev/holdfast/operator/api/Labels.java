package dev.holdfast.operator.api;

import java.util.Map;

/** The labels of all objects that the operator creates. */
public final class Labels {

    public static final String MANAGED_BY = "app.kubernetes.io/managed-by";
    public static final String HOLDFAST = "holdfast";
    /** Selects the objects that the operator created. */
    public static final String SELECTOR = MANAGED_BY + '=' + HOLDFAST;

    public static final String NODE_SET = "holdfast.dev/node-set";
    public static final String SLOT = "holdfast.dev/slot";

    public static final String INSTANCE = "app.kubernetes.io/instance";

    private static final String NAME = "app.kubernetes.io/name";

    private Labels() {}

    public static Map<String, String> ofNodeSet(String set) {
        return Map.of(MANAGED_BY, HOLDFAST, NAME, "holdfast-redis", INSTANCE, set, NODE_SET, set);
    }

    public static Map<String, String> ofNode(String set, int slot) {
        return Map.of(
                MANAGED_BY,
                HOLDFAST,
                NAME,
                "holdfast-redis",
                INSTANCE,
                set,
                NODE_SET,
                set,
                SLOT,
                Integer.toString(slot));
    }

    public static Map<String, String> ofLock(String lock) {
        return Map.of(MANAGED_BY, HOLDFAST, NAME, "holdfast-lock", INSTANCE, lock);
    }
}
