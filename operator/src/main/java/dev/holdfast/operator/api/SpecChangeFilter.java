package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.javaoperatorsdk.operator.processing.event.source.filter.OnUpdateFilter;
import java.util.Objects;

/**
 * An update filter that ignores status-only changes. It accepts changes of the spec, uid, deletion timestamp and
 * annotations. Annotations count because users make requests with them.
 */
public final class SpecChangeFilter implements OnUpdateFilter<HasMetadata> {

    @Override
    public boolean accept(HasMetadata changed, HasMetadata earlier) {
        ObjectMeta current = changed.getMetadata();
        ObjectMeta before = earlier.getMetadata();
        return !Objects.equals(current.getGeneration(), before.getGeneration())
                || !Objects.equals(current.getUid(), before.getUid())
                || !Objects.equals(current.getAnnotations(), before.getAnnotations())
                || !Objects.equals(current.getDeletionTimestamp(), before.getDeletionTimestamp());
    }
}
