package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;

/** Annotations that response trimming adds to objects. They exist only in the operator's memory. */
public final class TrimAnnotations {

    /** Marks an object that was too large to keep all fields that the operator compares. */
    public static final String TRUNCATED = "holdfast.dev/too-large";

    private TrimAnnotations() {}

    public static boolean isTruncated(HasMetadata object) {
        return object.getMetadata().getAnnotations().containsKey(TRUNCATED);
    }
}
