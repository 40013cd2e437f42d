package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.webhook.Injection.Deny;
import dev.holdfast.operator.webhook.Injection.Deny.Reason;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Volume;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds reasons to refuse a pod. */
final class PodValidation {
    private static final String OR_OPT_OUT =
            ", or set the label holdfast.dev/inject to \"false\" to run without a lock";

    private PodValidation() {}

    static Optional<Deny> check(PodSpec pod, Set<String> locks) {
        // Other ports would not help. The replicas of a workload have the same, and the sidecar of one could answer
        // the startup probe of another, whose application would then work without the lock.
        if (Boolean.TRUE.equals(pod.getHostNetwork())) {
            return deny(
                    Reason.HOST_NETWORK,
                    "the pod has hostNetwork: true, so every process of the machine could use its locks, and the"
                            + " sidecar of another pod could answer for it, whatever the ports are; remove hostNetwork"
                            + OR_OPT_OUT);
        }
        if (pod.getOs() != null && "windows".equals(pod.getOs().getName())) {
            return deny(Reason.NOT_LINUX, "the sidecar runs on Linux only; run the pod there" + OR_OPT_OUT);
        }
        return containers(pod).or(() -> volumes(pod, locks));
    }

    private static Optional<Deny> containers(PodSpec pod) {
        boolean clash = pod.getContainers().stream().anyMatch(PodValidation::hasOurName)
                || pod.getInitContainers().stream()
                        .anyMatch(container -> hasOurName(container) && !SidecarContainer.isOurs(container));
        return clash
                ? deny(
                        Reason.NAME_CLASH,
                        "the pod has its own container named \"holdfast\", which is the name of the sidecar; rename the"
                                + " container" + OR_OPT_OUT)
                : Optional.empty();
    }

    private static Optional<Deny> volumes(PodSpec pod, Set<String> locks) {
        List<Volume> taken = pod.getVolumes().stream()
                .filter(volume ->
                        PodContract.SIDECAR.equals(volume.getName()) || SidecarVolumes.LOCKS.equals(volume.getName()))
                .toList();
        if (taken.isEmpty()) {
            return Optional.empty();
        }
        Set<String> others = taken.stream()
                .filter(volume -> volume.getName().equals(SidecarVolumes.LOCKS))
                .findAny()
                .map(SidecarVolumes::locksIn)
                .orElse(Set.of());
        if (others.isEmpty() && pod.getInitContainers().stream().anyMatch(PodValidation::hasOurName)) {
            // Format 0 reads its nodes from a ConfigMap that no operator updates. On old nodes, it could be a second
            // holder.
            return deny(
                    Reason.NAME_CLASH,
                    "the pod is a copy of one with the sidecar of an older version; remove the init container \"holdfast\""
                            + " and the volume \"holdfast\" from the copy, and it gets the current sidecar");
        }
        if (others.isEmpty()) {
            return deny(
                    Reason.NAME_CLASH,
                    "the pod has its own volume named \"" + taken.getFirst().getName()
                            + "\", which is the name of a volume of the sidecar; rename the volume" + OR_OPT_OUT);
        }
        if (!others.equals(locks)) {
            return deny(
                    Reason.OTHER_LOCKS,
                    "the pod is a copy of one that was injected for the locks " + sorted(others)
                            + ", but its annotation holdfast.dev/locks names " + sorted(locks)
                            + "; remove the init container \"holdfast\" and the volumes \"holdfast\" and \"holdfast-locks\" from the copy");
        }
        return Optional.empty();
    }

    private static boolean hasOurName(Container container) {
        return PodContract.SIDECAR.equals(container.getName());
    }

    private static String sorted(Set<String> names) {
        return String.join(",", names.stream().sorted().toList());
    }

    private static Optional<Deny> deny(Reason reason, String message) {
        return Optional.of(new Deny(reason, message));
    }

    static boolean isOwnedBy(Pod pod, String kind) {
        return pod.getMetadata().getOwnerReferences().stream().anyMatch(owner -> kind.equals(owner.getKind()));
    }

    /** The parsed annotation {@code holdfast.dev/locks} of a pod. */
    sealed interface LockNames {

        /** At least one name. Each name is valid, and none occurs twice. */
        record Valid(List<String> names) implements LockNames {}

        record Invalid(Deny denial) implements LockNames {}

        Pattern NAME = Pattern.compile("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?");
        /** The length of the longest valid annotation. Each lock takes 63 characters and a comma. */
        int LONGEST = PodContract.MOST_LOCKS * 64;
        /** Messages show at most this many characters of a wrong name. */
        int SHOWN = 80;

        static LockNames parse(@Nullable String annotation) {
            if (annotation == null || annotation.isBlank()) {
                return invalid(
                        Reason.NO_LOCKS,
                        "the pod has the label holdfast.dev/inject but names no lock; set the annotation"
                                + " holdfast.dev/locks to one or more DistributedLocks of its namespace, such as"
                                + " \"payments\" or \"payments,reports\"");
            }
            // The API server calls webhooks before it checks the length of annotations.
            if (annotation.length() > LONGEST) {
                return tooMany();
            }
            Set<String> names = new LinkedHashSet<>();
            for (String part : annotation.split(",", -1)) {
                String name = part.strip();
                if (!NAME.matcher(name).matches()) {
                    return invalid(
                            Reason.BAD_LOCK_NAME,
                            "the annotation holdfast.dev/locks lists \"" + shown(name)
                                    + "\", which is not a valid lock name;"
                                    + " separate names by single commas, each of at most 63 lower-case letters, digits"
                                    + " and '-'");
                }
                if (!names.add(name)) {
                    return invalid(
                            Reason.DUPLICATE_LOCK,
                            "the annotation holdfast.dev/locks lists \"" + name + "\" twice; list each lock once");
                }
            }
            return names.size() > PodContract.MOST_LOCKS ? tooMany() : new Valid(List.copyOf(names));
        }

        private static LockNames tooMany() {
            return invalid(
                    Reason.TOO_MANY_LOCKS,
                    "the annotation holdfast.dev/locks is too long: a pod takes part in at most "
                            + PodContract.MOST_LOCKS + " locks, in at most " + LONGEST + " characters; name fewer");
        }

        private static LockNames invalid(Reason reason, String message) {
            return new Invalid(new Deny(reason, message));
        }

        private static String shown(String name) {
            return name.length() <= SHOWN ? name : name.substring(0, SHOWN) + "...";
        }
    }
}
