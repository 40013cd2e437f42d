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

/** Collects what the API server refused. One bad object must not stop the other objects of a resource. */
public final class ApplyErrors {

    /** The API server's reason for a name that is taken. */
    static final String ALREADY_EXISTS = "AlreadyExists";

    private static final Logger log = LoggerFactory.getLogger(ApplyErrors.class);
    private static final int LONGEST = 500;
    /** A lock can have many pods, and the same policy may refuse each of them. */
    private static final int MOST = 5;

    /**
     * The API server did not answer (-1), or was too busy. Code 500 is not among them, because it also means that
     * another webhook fails, and that may last.
     */
    private static final Set<Integer> PASSING = Set.of(-1, 408, 429, 502, 503, 504);

    private static final String TAKEN =
            "another object has this name, and Holdfast did not create it; delete it, or choose another name: ";

    private final List<String> messages = new ArrayList<>(0);
    private boolean lacksAdoptionRight;

    /** Applies an object that the rest of the reconciliation does not need. */
    public void collect(String kind, Runnable reconciliation) {
        try {
            reconciliation.run();
        } catch (KubernetesClientException e) {
            refused(kind, e);
        } catch (IllegalArgumentException e) {
            invalid(kind, e);
        }
    }

    /**
     * Applies an object that the rest of the reconciliation needs. Empty if the API server refused it, or if the spec is
     * invalid.
     *
     * @throws KubernetesClientException if the same request may succeed soon. The reconciliation starts again then, and
     *     the status stays as it is
     */
    public <T> Optional<T> attempt(String kind, Supplier<T> reconciliation) {
        try {
            return Optional.of(reconciliation.get());
        } catch (KubernetesClientException e) {
            if (PASSING.contains(e.getCode())) {
                throw e;
            }
            refused(kind, e);
        } catch (IllegalArgumentException e) {
            invalid(kind, e);
        }
        return Optional.empty();
    }

    /**
     * Applies an object without a result, as {@link #attempt} does.
     *
     * @throws KubernetesClientException if the same request may succeed soon
     */
    public void applyOrThrow(String kind, Runnable reconciliation) {
        attempt(kind, () -> {
            reconciliation.run();
            return true;
        });
    }

    /** Adds what the API server has told another controller. */
    public void addRefusal(String kind, String said) {
        add(kind + " refused: " + said);
    }

    private void refused(String kind, KubernetesClientException e) {
        String said = e.getStatus() == null ? e.getMessage() : e.getStatus().getMessage();
        // The same code 409 comes if one of the operator's own objects has changed since it was cached.
        boolean isTaken =
                e.getStatus() != null && ALREADY_EXISTS.equals(e.getStatus().getReason());
        lacksAdoptionRight |= AdoptionRight.isMissingIn(String.valueOf(said));
        String message = kind
                + (PASSING.contains(e.getCode())
                        ? " not written, because the API server is busy or does not respond: "
                        : " refused: ")
                + (isTaken ? TAKEN : "")
                + said;
        log.atLevel(Deletions.isNamespaceTerminating(e) ? Level.DEBUG : Level.WARN)
                .addKeyValue("kind", kind)
                .addKeyValue("status", e.getCode())
                .log(message);
        add(message);
    }

    /** The definition accepts this spec, but a value in it is invalid. */
    private void invalid(String kind, IllegalArgumentException e) {
        String message = kind + " cannot be created: " + e.getMessage();
        log.atWarn().addKeyValue("kind", kind).log(message);
        add(message);
    }

    private void add(String message) {
        if (messages.size() < MOST) {
            messages.add(message.length() > LONGEST ? message.substring(0, LONGEST) + '…' : message);
        }
    }

    public boolean isEmpty() {
        return messages.isEmpty();
    }

    /** All messages in one line. */
    public String text() {
        return String.join("; ", messages);
    }

    /** The same, followed by the command that grants this right if it was missing. */
    public String text(Supplier<AdoptionRight> right) {
        return lacksAdoptionRight ? text() + "; " + right.get().advice() : text();
    }
}
