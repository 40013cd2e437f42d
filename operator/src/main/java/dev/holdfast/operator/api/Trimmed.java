package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;

/** Marks an object that was too large to keep all that the operator compares. The mark exists only in memory. */
public final class Trimmed {

    public static final String ANNOTATION = "holdfast.dev/too-large";

    /** An annotation of each trimmed pod, which has no containers any more. It also exists only in memory. */
    public static final String SIDECAR_IMAGE = "holdfast.dev/image-of-sidecar";

    private Trimmed() {}

    public static boolean isIncomplete(HasMetadata object) {
        return object.getMetadata().getAnnotations().containsKey(ANNOTATION);
    }
}
