package dev.holdfast.operator.webhook;

import io.fabric8.kubernetes.api.model.Pod;
import java.util.Optional;

/** An annotation with which a pod adjusts its sidecar. The text has no spaces around it. */
record Setting(String key, String text) {

    /** Empty also for an empty annotation, which templates write for a value that is not set. */
    static Optional<Setting> of(Pod pod, String key) {
        return Optional.ofNullable(pod.getMetadata().getAnnotations().get(key))
                // Text that is copied from a web page may have spaces that do not break.
                .map(text -> text.replace('\u00a0', ' ').strip())
                .filter(text -> !text.isEmpty())
                .map(text -> new Setting(key, text));
    }
}
