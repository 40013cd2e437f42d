package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.EventBuilder;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ObjectReference;
import io.fabric8.kubernetes.api.model.ObjectReferenceBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Clock;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records state transitions as Kubernetes Events and log lines. Events are deduplicated by their name, because a
 * reconciliation may see an old state again. If an Event cannot be written, the reconciliation continues.
 */
public final class EventRecorder {

    private static final int UID_PREFIX_LENGTH = 8;
    private static final int HTTP_CONFLICT = 409;

    private final Logger log = LoggerFactory.getLogger(EventRecorder.class);
    private final KubernetesClient client;
    private final Clock wallClock;

    public EventRecorder(KubernetesClient client, Clock wallClock) {
        this.client = client;
        this.wallClock = wallClock;
    }

    /**
     * Records an Event of type Normal, for an expected transition.
     *
     * @param deduplicationKey distinguishes this transition from others with the same reason; letters, digits and '-'
     */
    public void normal(HasMetadata involvedObject, String reason, String deduplicationKey, String message) {
        createEvent(involvedObject, "Normal", reason, deduplicationKey, message);
    }

    /**
     * Records an Event of type Warning, for a transition that needs attention.
     *
     * @param deduplicationKey distinguishes this transition from others with the same reason; letters, digits and '-'
     */
    public void warning(HasMetadata involvedObject, String reason, String deduplicationKey, String message) {
        createEvent(involvedObject, "Warning", reason, deduplicationKey, message);
    }

    private static ObjectReference reference(HasMetadata object) {
        return new ObjectReferenceBuilder()
                .withApiVersion(object.getApiVersion())
                .withKind(object.getKind())
                .withName(object.getMetadata().getName())
                .withNamespace(object.getMetadata().getNamespace())
                .withUid(object.getMetadata().getUid())
                .build();
    }

    private void createEvent(
            HasMetadata involvedObject, String type, String reason, String deduplicationKey, String message) {
        String name = involvedObject.getMetadata().getName()
                + '.'
                + involvedObject.getMetadata().getUid().substring(0, UID_PREFIX_LENGTH)
                + '.'
                + reason.toLowerCase(Locale.ROOT)
                + (deduplicationKey.isEmpty() ? "" : '-' + deduplicationKey);
        String now = wallClock.instant().truncatedTo(ChronoUnit.SECONDS).toString();
        try {
            client.resource(new EventBuilder()
                            .withNewMetadata()
                            .withName(name)
                            .withNamespace(involvedObject.getMetadata().getNamespace())
                            .endMetadata()
                            .withInvolvedObject(reference(involvedObject))
                            .withType(type)
                            .withReason(reason)
                            .withMessage(message)
                            .withNewSource()
                            .withComponent("holdfast-operator")
                            .endSource()
                            .withFirstTimestamp(now)
                            .withLastTimestamp(now)
                            .withCount(1)
                            .build())
                    .create();
            log.atInfo()
                    .addKeyValue("kind", involvedObject.getKind())
                    .addKeyValue("namespace", involvedObject.getMetadata().getNamespace())
                    .addKeyValue("name", involvedObject.getMetadata().getName())
                    .addKeyValue("reason", reason)
                    .log(message);
        } catch (KubernetesClientException e) {
            if (e.getCode() == HTTP_CONFLICT || DeletionErrors.isNamespaceTerminating(e)) {
                return;
            }
            log.atWarn()
                    .addKeyValue("reason", reason)
                    .addKeyValue("status", e.getCode())
                    .log("event cannot be written");
        }
    }
}
