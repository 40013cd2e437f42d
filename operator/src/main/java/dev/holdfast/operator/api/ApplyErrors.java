package dev.holdfast.operator.api;

import io.fabric8.kubernetes.client.KubernetesClientException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Collects the errors from applying a resource's objects, so that one rejected object does not block the others. */
public final class ApplyErrors {

    /** The status reason with which the API server reports a name that is already taken. */
    static final String ALREADY_EXISTS_REASON = "AlreadyExists";

    private static final Logger log = LoggerFactory.getLogger(ApplyErrors.class);
    private static final int MAX_MESSAGE_CHARS = 500;
    /** Maximum number of collected messages. A lock can have many pods, and the same policy may reject each of them. */
    private static final int MAX_MESSAGES = 5;

    /**
     * Status codes of transient failures: the API server did not respond (-1), or was overloaded. Code 500 is not
     * included, because it can also mean that another admission webhook fails, which may persist.
     */
    private static final Set<Integer> TRANSIENT_STATUS_CODES = Set.of(-1, 408, 429, 502, 503, 504);

    private static final String NAME_TAKEN_MESSAGE =
            "another object has this name, and Holdfast did not create it; delete it, or choose another name: ";

    private final List<String> messages = new ArrayList<>(0);
    private boolean lacksAdoptionPermission;

    /**
     * Applies an object that the rest of the reconciliation does not need, and records a failure instead of throwing.
     */
    public void applyAndRecordFailure(String kind, Runnable operation) {
        try {
            operation.run();
        } catch (KubernetesClientException e) {
            recordRefusal(kind, e);
        } catch (IllegalArgumentException e) {
            recordInvalidSpec(kind, e);
        }
    }

    /**
     * Applies an object that the rest of the reconciliation needs. Records the error and returns empty if the API
     * server rejected it, or if the spec is invalid.
     *
     * @throws KubernetesClientException on a transient failure. The reconciliation is then retried, and the status
     *     stays unchanged
     */
    public <T> Optional<T> applyOrThrowIfTransient(String kind, Supplier<T> operation) {
        try {
            return Optional.of(operation.get());
        } catch (KubernetesClientException e) {
            if (TRANSIENT_STATUS_CODES.contains(e.getCode())) {
                throw e;
            }
            recordRefusal(kind, e);
        } catch (IllegalArgumentException e) {
            recordInvalidSpec(kind, e);
        }
        return Optional.empty();
    }

    /**
     * Runs an operation without a result, and records a rejection by the API server or an invalid spec.
     *
     * @throws KubernetesClientException on a transient failure
     */
    public void runOrThrowIfTransient(String kind, Runnable operation) {
        applyOrThrowIfTransient(kind, () -> {
            operation.run();
            return true;
        });
    }

    /**
     * Records a rejection that another controller received, for example when the StatefulSet controller could not
     * create a pod.
     */
    public void addRejectionFromOtherController(String kind, String serverMessage) {
        add(kind + " refused: " + serverMessage);
    }

    private void recordRefusal(String kind, KubernetesClientException e) {
        String serverMessage =
                e.getStatus() == null ? e.getMessage() : e.getStatus().getMessage();
        // Check the reason, because code 409 is also returned if one of the operator's own objects has changed since it
        // was cached.
        boolean isTaken = e.getStatus() != null
                && ALREADY_EXISTS_REASON.equals(e.getStatus().getReason());
        lacksAdoptionPermission |= AdoptionPermission.isMissingAccordingTo(String.valueOf(serverMessage));
        String message = kind
                + (TRANSIENT_STATUS_CODES.contains(e.getCode())
                        ? " not written, because the API server is busy or does not respond: "
                        : " refused: ")
                + (isTaken ? NAME_TAKEN_MESSAGE : "")
                + serverMessage;
        log.atLevel(DeletionErrors.isNamespaceTerminating(e) ? Level.DEBUG : Level.WARN)
                .addKeyValue("kind", kind)
                .addKeyValue("status", e.getCode())
                .log(message);
        add(message);
    }

    /** Records an invalid value in a spec that the CRD's schema accepted. */
    private void recordInvalidSpec(String kind, IllegalArgumentException e) {
        String message = kind + " cannot be created: " + e.getMessage();
        log.atWarn().addKeyValue("kind", kind).log(message);
        add(message);
    }

    private void add(String message) {
        if (messages.size() < MAX_MESSAGES) {
            messages.add(
                    message.length() > MAX_MESSAGE_CHARS ? message.substring(0, MAX_MESSAGE_CHARS) + '…' : message);
        }
    }

    public boolean isEmpty() {
        return messages.isEmpty();
    }

    /** Returns the first five error messages, joined into one line. */
    public String joinedMessages() {
        return String.join("; ", messages);
    }

    /**
     * Returns the first five error messages, joined into one line. If the operator lacked the RBAC permission to adopt
     * an orphaned object, the kubectl command that grants it is appended.
     */
    public String joinedMessages(Supplier<AdoptionPermission> requiredPermission) {
        return lacksAdoptionPermission
                ? joinedMessages() + "; " + requiredPermission.get().grantInstructions()
                : joinedMessages();
    }
}
