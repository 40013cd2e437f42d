package dev.holdfast.operator.webhook;

import java.util.List;
import java.util.Locale;

/** The decision about a pod. */
sealed interface Injection {

    /** The pod gets the additions, and its creator gets the warnings. */
    record Inject(List<Addition> patch, List<String> warnings) implements Injection {
        public Inject {
            patch = List.copyOf(patch);
            warnings = List.copyOf(warnings);
        }
    }

    /** The pod is created without a change. */
    record Skip(Skip.Reason reason) implements Injection {
        enum Reason {
            NOT_A_NEW_POD,
            NOT_OPTED_IN,
            NAMESPACE_NOT_WATCHED,
            MIRROR_POD,
            ALREADY_INJECTED
        }
    }

    /** The pod is not created. The message says what its creator can do. */
    record Deny(Deny.Reason reason, String message) implements Injection {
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
            /** The webhook could not decide. The pod may be fine. */
            FAILURE
        }
    }

    /** The name of the decision in metrics, logs and audit annotations. */
    default String decision() {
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
            case Skip skip -> kebab(skip.reason());
            case Deny deny -> kebab(deny.reason());
        };
    }

    private static String kebab(Enum<?> reason) {
        return reason.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /**
     * One operation of a JSON patch (RFC 6902). A pod keeps everything that it has. The only values that may be
     * replaced are those that the webhook would write, and the requests of a {@link PodBudget}.
     *
     * @param value a Kubernetes object, a list of objects, or a string
     */
    record Addition(String op, String path, Object value) {
        Addition(String path, Object value) {
            this("add", path, value);
        }

        /** For a pod that has annotations. */
        static Addition ofAnnotation(String name, String value) {
            return new Addition("/metadata/annotations/" + name.replace("/", "~1"), value);
        }
    }
}
