package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Status;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.api.reconciler.UpdateControl;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Recognizes API errors that are caused by the deletion of a resource or its namespace, and so are not failures. */
public final class DeletionErrors {

    /** Status codes of a write whose object was deleted, or was replaced by another object of the same name. */
    private static final Set<Integer> STATUS_CODES_AFTER_DELETION = Set.of(404, 409, 422);

    /** Delay before the reconciliation is retried. Usually the resource is deleted sooner, which cancels the retry. */
    private static final Duration RETRY_DELAY = Duration.ofSeconds(10);

    private DeletionErrors() {}

    /**
     * Runs a reconciliation, and suppresses an exception that is caused by the concurrent deletion of the resource or
     * its namespace, so that the SDK neither logs nor counts a failure.
     */
    public static <R extends HasMetadata> UpdateControl<R> runIgnoringDeletion(
            KubernetesClient client, R resource, Supplier<UpdateControl<R>> reconciliation) {
        try {
            return reconciliation.get();
        } catch (RuntimeException failure) {
            if (apiError(failure)
                    .filter(e -> isNamespaceTerminating(e)
                            || (STATUS_CODES_AFTER_DELETION.contains(e.getCode()) && isDeleted(client, resource)))
                    .isEmpty()) {
                throw failure;
            }
            return UpdateControl.<R>noUpdate().rescheduleAfter(RETRY_DELAY);
        }
    }

    /** Whether the API server refused to create an object because its namespace is being deleted. */
    static boolean isNamespaceTerminating(KubernetesClientException e) {
        return Stream.ofNullable(e.getStatus())
                .map(Status::getDetails)
                .flatMap(Stream::ofNullable)
                .flatMap(details -> details.getCauses().stream())
                .anyMatch(cause -> "NamespaceTerminating".equals(cause.getReason()));
    }

    private static Optional<KubernetesClientException> apiError(RuntimeException failure) {
        return Stream.of(failure, failure.getCause())
                .filter(KubernetesClientException.class::isInstance)
                .map(KubernetesClientException.class::cast)
                .findFirst();
    }

    /**
     * Whether the resource was deleted or recreated. Queries the API server, because the cache may not show the
     * deletion yet. False if that request fails.
     */
    private static boolean isDeleted(KubernetesClient client, HasMetadata resource) {
        try {
            HasMetadata present = client.resource(resource).get();
            return present == null
                    || !present.getMetadata()
                            .getUid()
                            .equals(resource.getMetadata().getUid());
        } catch (KubernetesClientException _) {
            return false;
        }
    }
}
