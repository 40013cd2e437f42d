package dev.holdfast.operator.lock.status;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toList;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.NameList;
import dev.holdfast.operator.lock.migration.ShardMigration.LockLayout;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * The mode-specific status of a lock of mode Shards. It records one Event for each pod that has acquired shards, and
 * one for each pod whose former shards now have no owner.
 */
public record ShardStatus(
        DistributedLock lock, LockHolders pods, LockLayout layout, PauseController.PauseStatus pauseStatus)
        implements ModeSpecificStatus {

    @Override
    public List<Holder> holders() {
        return pods.leases().stream()
                .map(heldLease -> new Holder(
                        heldLease.pod().getMetadata().getName(),
                        heldLease.pod().getMetadata().getUid(),
                        heldLease.slot(),
                        heldLease.token(),
                        heldLease.acquiredAt(),
                        null))
                .toList();
    }

    @Override
    public int shardCount() {
        return layout.shardCount();
    }

    @Override
    public Optional<NodeSetResolution.Waiting> notReadyReason() {
        return layout.pendingChange();
    }

    @Override
    public Optional<DegradedCondition> degraded() {
        return DegradedCondition.ofShards(pods);
    }

    /**
     * Records one Event for each pod that has acquired or released shards. This waits for a successful write, because a
     * comparison with a stale status would list the wrong shards in an Event.
     */
    @Override
    public void afterWrite(EventRecorder events, HolderChanges holderChanges) {
        recordEventPerPod(events, "Acquired", " acquired ", holderChanges.acquired());
        recordEventPerPod(events, "Released", " no longer holds ", holderChanges.released());
        degraded().ifPresent(it -> it.recordEventForNewNonReportingPods(events, lock));
    }

    private void recordEventPerPod(EventRecorder events, String reason, String verb, List<Holder> changed) {
        groupByPod(changed)
                .forEach((pod, its) -> events.normal(
                        lock,
                        reason,
                        shardNumberOf(its.getFirst()) + "-" + its.getFirst().fencingToken(),
                        pod
                                + verb
                                + formatShardNumbers(its.stream()
                                        .map(ShardStatus::shardNumberOf)
                                        .toList())));
    }

    @Override
    public void setHolderConditions(Conditions conditions) {
        setHeldCondition(conditions);
        degraded().ifPresent(it -> it.addTo(conditions));
    }

    private void setHeldCondition(Conditions conditions) {
        int count = shardCount();
        List<Holder> owners = holders();
        List<Integer> free = IntStream.range(0, count)
                .filter(shard -> !isShardOwnedByAnyPod(shard, owners))
                .boxed()
                .toList();
        if (count > 0 && free.isEmpty()) {
            conditions.set("Held", true, "Held", "all " + count + " shards have an owner");
            return;
        }
        String message = "no pod owns " + (owners.isEmpty() ? "any shard" : formatShardNumbers(free) + " of " + count);
        int candidates = pods.candidateCount();
        if (!pods.podNamesContradictedByRedis().isEmpty()) {
            message += ", as far as the pods report; see the condition Degraded";
        } else if (lock.getSpec().suspends()) {
            message += ", because the lock has spec.suspend";
        } else if (layout.resize().requiresPause()) {
            message += ", because the number of shards changes";
        } else if (candidates == 0) {
            message += "; " + pods.noCandidatesAdvice();
        } else if (owners.isEmpty()) {
            message += "; a pod gets shards only while its application asks for them; candidates: " + candidates;
        }
        conditions.set("Held", false, "ShardsWithoutOwner", message);
    }

    @Override
    public String readyMessageSuffix() {
        int idle = pods.candidateCount() - shardCount();
        return idle <= 0
                ? ""
                : "; " + pods.candidateCount() + " pods share " + shardCount() + " shards, so at least " + idle
                        + " of them get none; raise spec.shards, or run fewer pods";
    }

    @Override
    public String formatHeldBy(List<Holder> owners) {
        return NameList.abbreviate(groupByPod(owners).entrySet().stream()
                .map(pod -> pod.getKey() + " (" + pod.getValue().size() + ')')
                .toList());
    }

    private static String formatShardNumbers(List<Integer> numbers) {
        return numbers.stream()
                .map(String::valueOf)
                .collect(joining(", ", numbers.size() == 1 ? "shard " : "shards ", ""));
    }

    private static Map<String, List<Holder>> groupByPod(List<Holder> owners) {
        return owners.stream().collect(groupingBy(Holder::pod, TreeMap::new, toList()));
    }

    private static boolean isShardOwnedByAnyPod(int shard, List<Holder> owners) {
        return owners.stream().anyMatch(owner -> shardNumberOf(owner) == shard);
    }

    private static int shardNumberOf(Holder owner) {
        return LockHistory.slotOrZero(owner.slot());
    }
}
