package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.javaoperatorsdk.operator.processing.event.source.filter.OnUpdateFilter;
import java.util.Objects;

/**
 * An update filter that ignores status-only changes. It accepts changes of the spec, uid, deletion timestamp and
 * annotations. Annotations count because users make requests with them.
 */
public final class SpecChanged implements OnUpdateFilter<HasMetadata> {

    @Override
    public boolean accept(HasMetadata changed, HasMetadata earlier) {
        ObjectMeta now = changed.getMetadata();
        ObjectMeta before = earlier.getMetadata();
        return !Objects.equals(now.getGeneration(), before.getGeneration())
                || !Objects.equals(now.getUid(), before.getUid())
                || !Objects.equals(now.getAnnotations(), before.getAnnotations())
                || !Objects.equals(now.getDeletionTimestamp(), before.getDeletionTimestamp());
    }
}
