package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.lock.LockHolders.Hold;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.OwnerReference;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.ReplicaSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Moves an exposed lock in a rollout. It requests that holders of an older revision hand over to pods of the newest
 * revision. With the readiness gate, the rollout could not complete otherwise. With a Service, the lock moves only
 * once, and while both pods run.
 */
final class Handover {

    private static final String REVISION = "deployment.kubernetes.io/revision";
    private static final String REVISION_HASH = "controller-revision-hash";

    private final KubernetesClient client;
    private final PodPatches patches;
    private final EventRecorder events;

    Handover(KubernetesClient client, PodPatches patches, EventRecorder events) {
        this.client = client;
        this.patches = patches;
        this.events = events;
    }

    /**
     * Requests one hand-over from each old holder, if another pod can take over. Blocks for round trips during a
     * rollout.
     */
    void request(DistributedLock lock, LockHolders lockHolders) {
        Exposure exposure = lock.getSpec().exposure();
        boolean isExposed = exposure.readinessGate() != ReadinessGate.Off || exposure.service() != null;
        if (!isExposed || lock.getSpec().suspends() || lockHolders.holds().isEmpty() || !isRollout(lockHolders)) {
            return;
        }
        List<Member> members = members(lockHolders.living());
        Set<String> named = new HashSet<>();
        for (Hold hold : lockHolders.holds()) {
            if (hold.pod().getMetadata().getDeletionTimestamp() == null) {
                successor(lockHolders, members, hold, named).ifPresent(successor -> {
                    named.add(successor);
                    request(lock, lockHolders.lock(), hold, successor);
                });
            }
        }
    }

    /** Whether the pods may have several revisions. Otherwise, no call to the API server is needed. */
    private static boolean isRollout(LockHolders lockHolders) {
        return lockHolders.living().stream().map(Handover::template).distinct().count() > 1;
    }

    private void request(DistributedLock lock, String name, Hold hold, String successor) {
        String annotation = PodContract.resignAnnotation(name);
        // The second annotation tells the lock's history that no person has asked.
        Map<String, String> request = Map.of(
                annotation, text(hold, successor), PodContract.rolloutAnnotation(name), Long.toString(hold.token()));
        if (!annotation(hold.pod(), annotation).equals(text(hold, successor))
                && patches.annotate(hold.pod(), request)) {
            events.normal(
                    lock,
                    "HandOverRequested",
                    Long.toString(hold.token()),
                    hold.pod().getMetadata().getName() + " has an older revision; the operator requests a hand-over to "
                            + successor);
        }
    }

    /** The value of the annotation. It contains the token to release and the pod that takes over. */
    private static String text(Hold hold, String successor) {
        return new ResignRequest(hold.token(), successor).text();
    }

    /**
     * A pod of the newest revision that can take over, if the holder has an older revision.
     *
     * @param named the pods that other holders hand over to
     */
    private static Optional<String> successor(
            LockHolders lockHolders, List<Member> members, Hold hold, Set<String> named) {
        Optional<Member> holder =
                members.stream().filter(member -> member.pod.equals(hold.pod())).findAny();
        if (holder.isEmpty()) {
            return Optional.empty();
        }
        List<Member> workload = members.stream()
                .filter(member -> member.workload.equals(holder.get().workload))
                .toList();
        long newest = workload.stream().mapToLong(Member::revision).max().orElseThrow();
        if (holder.get().revision == newest) {
            return Optional.empty();
        }
        return workload.stream()
                .filter(member -> member.revision == newest)
                .map(Member::pod)
                .filter(pod -> lockHolders.isCampaigning(pod) && isReadyButForGates(pod))
                .map(pod -> pod.getMetadata().getName())
                .filter(pod -> !named.contains(pod) && !wasNamed(lockHolders, pod, hold))
                .min(Comparator.naturalOrder());
    }

    /** With {@code WhenHeld}, the application cannot be ready before its pod holds the lock. */
    private static boolean isReadyButForGates(Pod pod) {
        return annotation(pod, PodContract.START_ANNOTATION).equals(Start.WhenHeld.name())
                || pod.getStatus().getConditions().stream()
                        .anyMatch(condition -> condition.getType().equals("ContainersReady")
                                && condition.getStatus().equals("True"));
    }

    /**
     * Whether an earlier request named this pod. It is not named again, because two pods of the old revision could
     * otherwise take turns.
     */
    private static boolean wasNamed(LockHolders lockHolders, String pod, Hold now) {
        return lockHolders.living().stream()
                .map(other -> annotation(other, PodContract.resignAnnotation(lockHolders.lock())))
                .anyMatch(named -> named.endsWith(' ' + pod) && !named.equals(text(now, pod)));
    }

    /**
     * A pod that a controller replaces in rollouts.
     *
     * @param workload the uid of its Deployment or StatefulSet
     * @param revision greater for a newer template
     */
    private record Member(Pod pod, String workload, long revision) {}

    /** Reads the owners from the API server each time, so that the operator need not watch all workloads. */
    private List<Member> members(List<Pod> pods) {
        Map<OwnerReference, Optional<HasMetadata>> owners = new HashMap<>();
        return pods.stream()
                .flatMap(pod -> controller(pod)
                        .flatMap(reference -> owners.computeIfAbsent(
                                reference,
                                _ -> find(reference, pod.getMetadata().getNamespace())))
                        .flatMap(owner -> member(pod, owner))
                        .stream())
                .toList();
    }

    private Optional<HasMetadata> find(OwnerReference reference, String namespace) {
        return switch (reference.getKind()) {
            case "ReplicaSet" -> find(ReplicaSet.class, reference, namespace);
            case "StatefulSet" -> find(StatefulSet.class, reference, namespace);
            default -> Optional.empty(); // Hand-overs work for Deployments and StatefulSets only.
        };
    }

    /** Compares the uid, because another object may have the owner's name now. */
    private Optional<HasMetadata> find(Class<? extends HasMetadata> type, OwnerReference reference, String namespace) {
        HasMetadata found = client.resources(type)
                .inNamespace(namespace)
                .withName(reference.getName())
                .get();
        return Optional.ofNullable(found)
                .filter(owner -> owner.getMetadata().getUid().equals(reference.getUid()));
    }

    private static Optional<Member> member(Pod pod, HasMetadata owner) {
        if (owner instanceof StatefulSet set) {
            boolean isNewest = set.getStatus() != null
                    && revisionHash(pod).equals(set.getStatus().getUpdateRevision());
            return Optional.of(new Member(pod, set.getMetadata().getUid(), isNewest ? 1 : 0));
        }
        String revision = annotation(owner, REVISION);
        return controller(owner)
                .filter(_ -> !revision.isEmpty())
                .map(deployment -> new Member(pod, deployment.getUid(), Long.parseLong(revision)));
    }

    /**
     * Identifies the pod's template. It is the same for all pods of a ReplicaSet, or of one revision of a StatefulSet.
     */
    private static List<String> template(Pod pod) {
        return List.of(controller(pod).map(OwnerReference::getUid).orElse(""), revisionHash(pod));
    }

    private static String revisionHash(Pod pod) {
        return pod.getMetadata().getLabels().getOrDefault(REVISION_HASH, "");
    }

    private static Optional<OwnerReference> controller(HasMetadata resource) {
        return resource.getMetadata().getOwnerReferences().stream()
                .filter(owner -> Boolean.TRUE.equals(owner.getController()))
                .findAny();
    }

    private static String annotation(HasMetadata resource, String name) {
        return resource.getMetadata().getAnnotations().getOrDefault(name, "");
    }
}
