package dev.holdfast.operator.webhook;

import java.util.List;
import java.util.Locale;

/** The webhook's decision on a pod: inject the sidecar, skip the pod, or deny it. */
sealed interface InjectionDecision {

    /** The decision to admit the pod with this JSON patch, and to return the warnings to its creator. */
    record Inject(List<PatchOperation> patch, List<String> warnings) implements InjectionDecision {
        public Inject {
            patch = List.copyOf(patch);
            warnings = List.copyOf(warnings);
        }
    }

    /** Admit the pod unchanged. */
    record Skip(Skip.Reason reason) implements InjectionDecision {
        enum Reason {
            NOT_A_NEW_POD,
            NOT_OPTED_IN,
            NAMESPACE_NOT_WATCHED,
            MIRROR_POD,
            ALREADY_INJECTED
        }
    }

    /** Reject the pod. The message tells its creator how to fix the problem. */
    record Deny(Deny.Reason reason, String message) implements InjectionDecision {
        enum Reason {
            NO_LOCKS,
            BAD_LOCK_NAME,
            DUPLICATE_LOCK,
            TOO_MANY_LOCKS,
            UNKNOWN_LOCK,
            UNKNOWN_NODE_SET,
            UNKNOWN_VALUE,
            RESTORED_LOCK,
            BAD_START,
            BAD_ON_LOST,
            BAD_PORT,
            BAD_RESOURCES,
            NAME_CLASH,
            OTHER_LOCKS,
            HOST_NETWORK,
            NOT_LINUX,
            /** An internal error or timeout in the webhook. The pod itself may be valid. */
            FAILURE
        }
    }

    /** The name of the decision in metrics, logs and audit annotations. */
    default String decisionName() {
        return switch (this) {
            case Inject _ -> "inject";
            case Skip _ -> "skip";
            case Deny _ -> "deny";
        };
    }

    /** The name of the reason in metrics, logs and audit annotations. */
    default String reasonName() {
        return switch (this) {
            case Inject _ -> "opted-in";
            case Skip skip -> toKebabCase(skip.reason());
            case Deny deny -> toKebabCase(deny.reason());
        };
    }

    private static String toKebabCase(Enum<?> reason) {
        return reason.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /**
     * One operation of a JSON patch (RFC 6902). The webhook never removes anything from a pod. It replaces only values
     * that it would write itself, and the pod-level requests (see {@link PodLevelResources}).
     *
     * @param value a Kubernetes object, a list of objects, or a string
     */
    record PatchOperation(String op, String path, Object value) {
        PatchOperation(String path, Object value) {
            this("add", path, value);
        }

        /** Creates an operation that sets an annotation. The pod must already have an annotations map. */
        static PatchOperation ofAnnotation(String name, String value) {
            return new PatchOperation("/metadata/annotations/" + name.replace("/", "~1"), value);
        }
    }
}
