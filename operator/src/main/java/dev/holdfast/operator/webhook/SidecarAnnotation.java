package dev.holdfast.operator.webhook;

import io.fabric8.kubernetes.api.model.Pod;
import java.util.Optional;

/** A pod annotation that configures the sidecar, with white space stripped from its value. */
record SidecarAnnotation(String key, String value) {

    /**
     * Reads an annotation. Returns empty if it is missing or blank, since templates often write a blank for an unset
     * value.
     */
    static Optional<SidecarAnnotation> of(Pod pod, String key) {
        return Optional.ofNullable(pod.getMetadata().getAnnotations().get(key))
                // Text that is copied from a web page may contain non-breaking spaces.
                .map(value -> value.replace('\u00a0', ' ').strip())
                .filter(value -> !value.isEmpty())
                .map(value -> new SidecarAnnotation(key, value));
    }
}
