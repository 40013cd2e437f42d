package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A hand-over that the operator should request. It builds the pod annotations that make the request.
 *
 * @param failedPod the pod on which to record a {@link PodFailure}: the holder, or the successor of an earlier request
 */
record PlannedHandover(HeldLease heldLease, RankedPod successor, HandoverCause cause, Optional<RankedPod> failedPod) {

    record AnnotationPatch(Pod pod, Map<String, String> annotations) {}

    /**
     * The name of the pod annotation in which the operator keeps a copy of its own hand-over request. The pod's current
     * request came from the operator only if it equals this copy. The fencing token alone cannot show that, because a
     * user may overwrite the request with another successor for the same token.
     */
    private static String annotationNameForCopyOfOperatorRequest(String lock) {
        return "requested.holdfast.dev/" + lock;
    }

    static boolean isFromOperator(String lock, Pod holder, ResignRequest request) {
        return request.text()
                .equals(holder.getMetadata().getAnnotations().get(annotationNameForCopyOfOperatorRequest(lock)));
    }

    ResignRequest resignRequest() {
        return new ResignRequest(heldLease.token(), successor.name());
    }

    /** The failed successor of an earlier request, if this hand-over replaces one. */
    Optional<RankedPod> failedSuccessorOfEarlierRequest() {
        return failedPod.filter(pod -> !pod.isHolderOf(heldLease));
    }

    /**
     * The annotation patches, in the order in which to apply them. The request itself comes last, so that no hand-over
     * happens without its {@link PodFailure} and {@link Nomination} records if the operator stops halfway.
     */
    List<AnnotationPatch> patches(String lock, Instant now) {
        List<AnnotationPatch> patches = new ArrayList<>();
        failedPod.map(RankedPod::pod).ifPresent(pod -> {
            PodFailure failure =
                    PodFailure.next(PodFailure.of(lock, pod), heldLease.token(), now, successor.isCordoned());
            patches.add(new AnnotationPatch(pod, Map.of(PodFailure.annotationName(lock), failure.annotationValue())));
        });
        if (HandoverPolicy.of(cause).backsOffFailedSuccessors() && !successor.isHolderOf(heldLease)) {
            Nomination named = Nomination.next(Nomination.of(lock, successor.pod()), heldLease.token(), now);
            patches.add(new AnnotationPatch(
                    successor.pod(), Map.of(Nomination.annotationName(lock), named.annotationValue())));
        }
        patches.add(new AnnotationPatch(
                heldLease.pod(),
                Map.of(
                        PodContract.resignAnnotation(lock), resignRequest().text(),
                        annotationNameForCopyOfOperatorRequest(lock),
                                resignRequest().text(),
                        PodContract.rolloutAnnotation(lock), cause.annotationValue(heldLease.token()))));
        return patches;
    }
}
