package dev.holdfast.operator.lock.clusters;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.HandOverRequest;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.clusters.ClusterLockReport.MoveRequest;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.clusters.SharedLock.ActiveLease;
import io.fabric8.kubernetes.api.model.Condition;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The progress of a hand-over to another cluster, which a user requests with the lock's annotation
 * {@code holdfast.dev/hand-over}.
 *
 * <p>The operator that sees the annotation binds the request to the current holder's fencing token, and records that in
 * the status and in its {@link ClusterLockReport}. The operator of the holder's cluster then passes the request to the pod. A
 * request therefore works from any cluster, and takes effect only once, even if the annotation stays in Git.
 */
public record ClusterHandover(HandOverRequest request, String reason, String message) {

    static final String TYPE = "HandedOver";

    private static final String REASON_REQUESTED = "HandOverRequested";
    private static final String REASON_FAILED = "HandOverFailed";
    private static final String RETRY_ADVICE =
            "; to ask again, change the annotation, for example by a word after the name";

    private static final int MAX_ANNOTATION_VALUE_CHARS = 300;

    boolean hasSucceeded() {
        return reason.equals(TYPE);
    }

    /** Whether a hand-over is now requested, and the lock's status has not recorded that yet. */
    public boolean isRequestedButNotYetInStatus(DistributedLock lock) {
        return reason.equals(REASON_REQUESTED) && !fromStatus(lock).equals(Optional.of(this));
    }

    /**
     * Computes the state for the lock's next status. Empty if the lock does not have the annotation.
     *
     * @param isShared whether clusters share the lock's node set
     */
    static Optional<ClusterHandover> next(DistributedLock lock, boolean isShared, Optional<SharedLock> sharedLock) {
        String text = lock.getMetadata()
                .getAnnotations()
                .getOrDefault(PodContract.HAND_OVER_ANNOTATION, "")
                .strip();
        if (text.isEmpty()) {
            return Optional.empty();
        }
        String requestText = text.substring(
                0,
                text.offsetByCodePoints(
                        0, Math.min(text.codePointCount(0, text.length()), MAX_ANNOTATION_VALUE_CHARS)));
        Optional<ClusterHandover> before =
                fromStatus(lock).filter(it -> it.request.request().equals(requestText));
        if (before.filter(it -> it.hasSucceeded() || it.reason.equals(REASON_FAILED))
                .isPresent()) {
            return before;
        }
        if (!isShared || lock.getSpec().mode() != Mode.Leader) {
            return Optional.of(of(
                    requestText,
                    null,
                    "NotAcrossClusters",
                    "only a lock of mode Leader on a set with"
                            + " external.clusters can move to a cluster; remove the annotation"));
        }
        Optional<Long> token = before.map(it -> it.request.fencingToken());
        return sharedLock
                .flatMap(it -> advance(requestText, token, it))
                .or(() -> before.filter(_ -> token.isPresent()))
                .or(() -> Optional.of(
                        of(requestText, null, "NotHeld", "the request waits until the Redis nodes show a holder")));
    }

    private static Optional<ClusterHandover> advance(String requestText, Optional<Long> token, SharedLock sharedLock) {
        String cluster = targetCluster(requestText);
        if (!sharedLock.sharing().clusters().contains(cluster)) {
            return Optional.of(of(
                    requestText,
                    null,
                    "UnknownCluster",
                    "the set has no cluster " + cluster + "; write one of "
                            + String.join(", ", sharedLock.sharing().clusters())));
        }
        return sharedLock.lease().map(lease -> {
            if (lease.cluster().equals(cluster)) {
                return of(requestText, token.orElse(null), TYPE, "the lock came to cluster " + cluster + RETRY_ADVICE);
            }
            if (token.filter(earlier -> earlier < lease.token()).isPresent()) {
                return of(
                        requestText,
                        token.get(),
                        REASON_FAILED,
                        "no pod of cluster " + cluster + " took the lock, but " + lease.holder() + " did"
                                + RETRY_ADVICE);
            }
            return token.isEmpty() && StandbyReadyCondition.queuedCandidateCount(sharedLock, cluster) == 0
                    ? of(
                            requestText,
                            null,
                            StandbyReadyCondition.REASON_NO_STANDBY,
                            "the request waits until cluster " + cluster + " has a candidate")
                    : awaitingReleaseByHolder(requestText, lease);
        });
    }

    private static ClusterHandover awaitingReleaseByHolder(String requestText, ActiveLease lease) {
        return of(
                requestText,
                lease.token(),
                REASON_REQUESTED,
                "the operator of cluster " + lease.cluster() + " asks " + Sharing.podOf(lease.holder())
                        + " to hand over, unless its containers would run on without the lock");
    }

    private static ClusterHandover of(String requestText, @Nullable Long token, String reason, String message) {
        return new ClusterHandover(new HandOverRequest(requestText, token), reason, message);
    }

    private static String targetCluster(String requestText) {
        return requestText.split("\\s", 2)[0];
    }

    private static Optional<ClusterHandover> fromStatus(DistributedLock lock) {
        Optional<DistributedLockStatus> status = Optional.ofNullable(lock.getStatus());
        Optional<Condition> condition = status.flatMap(it -> Conditions.find(it.conditions(), TYPE));
        return status.map(DistributedLockStatus::handOver)
                .flatMap(request -> condition.map(it -> new ClusterHandover(request, it.getReason(), it.getMessage())));
    }

    /** The request that the lock's status records as pending. Empty once it has succeeded or failed. */
    static Optional<MoveRequest> pendingRequest(DistributedLock lock) {
        return fromStatus(lock)
                .filter(it -> it.reason.equals(REASON_REQUESTED))
                .flatMap(it -> Optional.ofNullable(it.request.fencingToken())
                        .map(token -> new MoveRequest(token, targetCluster(it.request.request()))));
    }

    /**
     * Returns the hand-over request that the holder of a shared lock should get, or empty if there is none. There is
     * one if another cluster has paused the lock, or if a user in any cluster has requested a hand-over of the current
     * lease. The request's fencing token identifies the holder.
     */
    public static Optional<ResignRequest> resignRequestForHolder(DistributedLock lock, SharedLock sharedLock) {
        if (!sharedLock.otherPausingClusters().isEmpty()) {
            return sharedLock.lease().map(lease -> new ResignRequest(lease.token(), PodContract.SUSPENDING_SUCCESSOR));
        }
        Stream<MoveRequest> others = sharedLock.sharing().others().stream()
                .map(cluster -> ClusterLockReport.parse(
                        sharedLock.lockDescriptionsByOtherCluster().getOrDefault(cluster, "")))
                .flatMap(note -> note instanceof ClusterLockReport.OnSharedSet onSharedSet
                        ? onSharedSet.handoverRequest().stream()
                        : Stream.empty());
        return sharedLock
                .lease()
                .flatMap(lease -> Stream.concat(pendingRequest(lock).stream(), others)
                        .filter(request -> request.holderToken() == lease.token())
                        .findFirst())
                .map(request -> new ResignRequest(request.holderToken(), Sharing.holder("", request.targetCluster())));
    }
}
