package dev.holdfast.operator.lock;

import static dev.holdfast.operator.lock.SimulatedApi.LOCK;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.FaultSchedule.Exposure;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.WithdrawalMessages;
import dev.holdfast.operator.lock.routing.Routing;
import dev.holdfast.operator.lock.status.DegradedCondition;
import dev.holdfast.operator.lock.status.LockHistory;
import dev.holdfast.operator.lock.status.LockStatusWriter;
import dev.holdfast.operator.lock.status.TermEndReasons;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The simulated API writes of one operator replica, mirroring {@link LockResourceApplier}, {@code PodPatches} and
 * {@link LockStatusWriter}. It skips writes that its caches show as already applied.
 */
record SimulatedWrites(SimulatedWorld world, String replica, SimulatedCaches caches, TrafficInvariants invariants) {

    /** The reason of the condition {@code Ready} while the leader reaches no Redis. */
    static final String NO_QUORUM = "NoQuorum";

    void withdrawClaims(LockHolders holders) {
        holders.staleClaimants().forEach(pod -> withdraw(pod, "superseded"));
        holders.podsWithOnlyEndedLeases().forEach(pod -> withdraw(pod, WithdrawalMessages.CONTRADICTED));
    }

    private void withdraw(Pod cached, String message) {
        String name = Routing.podName(cached);
        String version = world.api().pod(name).getMetadata().getResourceVersion();
        if (!version.equals(cached.getMetadata().getResourceVersion())) {
            return;
        }
        world.logEvent(replica + " withdraws the claim of " + name);
        world.api().patch(name, pod -> {
            pod.getMetadata().getAnnotations().remove(PodContract.fencingTokenAnnotation(LOCK));
            SimulatedApi.setCondition(
                    pod, SimulatedApi.CONDITION_TYPE, false, ConditionReasons.SUPERSEDED, message, world.now());
            if (PodReports.hasReadinessGate(LOCK, pod)) {
                SimulatedApi.setCondition(pod, "Ready", false, "ReadinessGatesNotReady", "", world.now());
            }
        });
    }

    void expose(LockHolders pods, List<Pod> targets) {
        Map<String, Boolean> endpoints = new TreeMap<>();
        targets.forEach(pod -> endpoints.put(
                Routing.podName(pod),
                SimulatedApi.isTrue(pod, "Ready") && pod.getMetadata().getDeletionTimestamp() == null));
        if (world.schedule().exposed() == Exposure.SERVICE && !endpoints.equals(caches.endpoints)) {
            world.logEvent(replica + " writes the endpoints " + endpoints);
            world.api().writeEndpoints(endpoints);
            caches.endpoints = endpoints;
        }
        for (Pod pod : pods.allPods()) {
            boolean isTarget = targets.contains(pod);
            if (SimulatedApi.hasHolderLabel(pod) != isTarget) {
                world.api()
                        .patch(
                                Routing.podName(pod),
                                it -> it.getMetadata()
                                        .getLabels()
                                        .compute(PodContract.holderLabel(LOCK), (_, _) -> isTarget ? "true" : null));
            }
        }
    }

    void annotate(Pod pod, Map<String, String> annotations) {
        String name = Routing.podName(pod);
        String resign = PodContract.resignAnnotation(LOCK);
        if (annotations.containsKey(resign)) {
            world.logEvent(replica + " requests a hand-over of " + name + ": " + annotations.get(resign));
            invariants.onRequest(name);
        }
        world.api().patch(name, it -> it.getMetadata().getAnnotations().putAll(annotations));
    }

    /** Returns false if the lock has changed since it was cached. */
    boolean writeStatus(
            DistributedLock lock, LockHolders pods, boolean hasQuorum, Optional<DegradedCondition> degraded) {
        Optional<DistributedLockStatus> before = Optional.ofNullable(lock.getStatus());
        Conditions conditions = new Conditions(
                        before.map(DistributedLockStatus::conditions).orElse(List.of()), 1, world.time())
                .set("Ready", hasQuorum, hasQuorum ? "Ready" : NO_QUORUM, "")
                .set("Held", !pods.leases().isEmpty(), "Held", "");
        degraded.ifPresent(it -> it.addTo(conditions));
        List<Holder> holders = pods.leases().stream()
                .map(heldLease -> new Holder(
                        Routing.podName(heldLease.pod()),
                        heldLease.pod().getMetadata().getUid(),
                        heldLease.slot(),
                        heldLease.token(),
                        heldLease.acquiredAt(),
                        null))
                .toList();
        var history = LockHistory.nextHistory(
                before.map(DistributedLockStatus::history).orElse(List.of()),
                before.map(LockStatusWriter::holders).orElse(List.of()),
                holders,
                new TermEndReasons(lock.getSpec(), pods, world.time().instant()));
        List<String> named = degraded.map(DegradedCondition::affectedPods).orElse(List.of());
        DistributedLockStatus status = new DistributedLockStatus(
                conditions.list(), null, holders, null, 0, 0, 1, history, null, null, null, null, null, named, null);
        if (status.equals(lock.getStatus())) {
            return true;
        }
        if (!lock.getMetadata().equals(world.api().lock().getMetadata())) {
            return false;
        }
        world.logEvent(replica + " writes the status: holders "
                + holders.stream().map(Holder::pod).toList()
                + degraded.map(it -> ", " + it.reason() + " " + it.affectedPods())
                        .orElse("")
                + (hasQuorum ? "" : ", " + NO_QUORUM));
        world.api().writeStatus(status);
        return true;
    }
}
