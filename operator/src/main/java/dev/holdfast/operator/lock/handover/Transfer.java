package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A hand-over that the operator should request, and the annotations that do so.
 *
 * @param failed the pod that gets a {@link PodFailure}: the holder, or the successor of an earlier request
 */
record Transfer(Hold hold, RankedPod successor, HandoverCause cause, Optional<RankedPod> failed) {

    record Patch(Pod pod, Map<String, String> annotations) {}

    /** The operator keeps a copy of its request, because a person may name another pod for the same token. */
    private static String copyAnnotation(String lock) {
        return "requested.holdfast.dev/" + lock;
    }

    static boolean isFromOperator(String lock, Pod holder, ResignRequest request) {
        return request.text().equals(holder.getMetadata().getAnnotations().get(copyAnnotation(lock)));
    }

    ResignRequest request() {
        return new ResignRequest(hold.token(), successor.name());
    }

    /** The successor of an earlier request, which has failed since. */
    Optional<RankedPod> replaced() {
        return failed.filter(pod -> !pod.has(hold));
    }

    /** The request comes last, so that no attempt goes uncounted. */
    List<Patch> patches(String lock, Instant now) {
        List<Patch> patches = new ArrayList<>();
        failed.map(RankedPod::pod).ifPresent(pod -> {
            PodFailure failure = PodFailure.next(PodFailure.of(lock, pod), hold.token(), now, successor.isCordoned());
            patches.add(new Patch(pod, Map.of(PodFailure.annotation(lock), failure.text())));
        });
        if (HandoverPolicy.of(cause).tracksNominations() && !successor.has(hold)) {
            Nomination named = Nomination.next(Nomination.of(lock, successor.pod()), hold.token(), now);
            patches.add(new Patch(successor.pod(), Map.of(Nomination.annotation(lock), named.text())));
        }
        patches.add(new Patch(
                hold.pod(),
                Map.of(
                        PodContract.resignAnnotation(lock), request().text(),
                        copyAnnotation(lock), request().text(),
                        PodContract.rolloutAnnotation(lock), cause.note(hold.token()))));
        return patches;
    }
}
