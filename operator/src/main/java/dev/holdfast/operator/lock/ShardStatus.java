package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toList;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.lock.ShardMigration.Division;
import dev.holdfast.operator.nodeset.LockNodes;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Writes the status of a lock of mode Shards. Records one Event for each pod that has got shards, and one for each pod whose
 * shards have no owner now.
 *
 * @param common says whether a lock of any mode is ready
 */
record ShardStatus(KubernetesClient client, EventRecorder events, Clock wallClock, LockStatus common) {

    /** So many of the longest names fit into {@code heldBy}. */
    private static final int NAMED = 7;

    /**
     * Updates the status if it has changed.
     *
     * @param nodes those of the division, or why an object of the lock was refused
     * @return false if the lock has changed since it was read. Then its status stays, because it may be newer
     */
    boolean show(DistributedLock lock, LockNodes nodes, Division division, LockHolders pods, AcrossClusters across) {
        Optional<DistributedLockStatus> before = Optional.ofNullable(lock.getStatus());
        List<Holder> known = before.map(DistributedLockStatus::holders).orElse(List.of());
        List<Holder> owners = pods.holds().stream()
                .map(hold -> new Holder(
                        hold.pod().getMetadata().getName(),
                        hold.pod().getMetadata().getUid(),
                        hold.slot(),
                        hold.token(),
                        hold.since()))
                .toList();
        List<Holder> acquired = LockHistory.acquisitions(
                before.map(DistributedLockStatus::history).orElse(List.of()), known, owners);
        long generation = lock.getMetadata().getGeneration();
        Conditions conditions =
                new Conditions(before.map(DistributedLockStatus::conditions).orElse(List.of()), generation, wallClock);
        common.describe(nodes, pods, division.change().or(across::notNamed), conditions);
        describeOwners(division.shards(), owners, pods, conditions);
        across.handover().ifPresent(it -> conditions.set(ClusterHandover.TYPE, it.isDone(), it.reason(), it.message()));
        DistributedLockStatus status = new DistributedLockStatus(
                conditions.list().stream()
                        .map(condition -> withIdlePods(condition, division.shards(), pods.candidates()))
                        .toList(),
                null,
                owners,
                owners.isEmpty() ? null : heldBy(owners),
                pods.candidates(),
                before.map(DistributedLockStatus::transitions).orElse(0L) + acquired.size(),
                generation,
                LockHistory.next(
                        before.map(DistributedLockStatus::history).orElse(List.of()),
                        known,
                        owners,
                        new TurnEnds(lock.getSpec(), pods, wallClock.instant())),
                null,
                null,
                null,
                across.handover().map(ClusterHandover::request).orElse(null),
                division.shards() == 0 ? null : division.shards());
        if (before.equals(Optional.of(status))) {
            return true;
        }
        try {
            StatusPatch.writeIfUnchanged(client, lock, status);
        } catch (KubernetesClientException e) {
            if (e.getCode() == HttpURLConnection.HTTP_CONFLICT) {
                return false;
            }
            throw e;
        }
        // Only now, because an outdated status would put other shards into the same Event.
        announce(lock, "Acquired", " acquired ", acquired);
        announce(
                lock,
                "Released",
                " no longer holds ",
                known.stream().filter(old -> !isOwned(shard(old), owners)).toList());
        return true;
    }

    private void announce(DistributedLock lock, String reason, String verb, List<Holder> changed) {
        byPod(changed)
                .forEach((pod, its) -> events.normal(
                        lock,
                        reason,
                        shard(its.getFirst()) + "-" + its.getFirst().fencingToken(),
                        pod + verb + shards(its.stream().map(ShardStatus::shard).toList())));
    }

    private static void describeOwners(int count, List<Holder> owners, LockHolders pods, Conditions conditions) {
        List<Integer> free = IntStream.range(0, count)
                .filter(shard -> !isOwned(shard, owners))
                .boxed()
                .toList();
        if (count > 0 && free.isEmpty()) {
            conditions.set("Held", true, "Held", "all " + count + " shards have an owner");
            return;
        }
        String message = "no pod owns " + (owners.isEmpty() ? "any shard" : shards(free) + " of " + count);
        int candidates = pods.candidates();
        if (candidates == 0) {
            message += "; " + pods.howToGetCandidates();
        } else if (owners.isEmpty()) {
            message += "; a pod gets shards only while its application asks for them; candidates: " + candidates;
        }
        conditions.set("Held", false, "ShardsWithoutOwner", message);
    }

    private static Condition withIdlePods(Condition condition, int count, int candidates) {
        boolean isReady =
                condition.getType().equals("Ready") && condition.getStatus().equals("True");
        return isReady && candidates > count
                ? condition
                        .edit()
                        .withMessage(condition.getMessage() + "; " + candidates + " pods share " + count
                                + " shards, so at least " + (candidates - count)
                                + " of them get none; raise spec.shards, or"
                                + " run fewer pods")
                        .build()
                : condition;
    }

    private static String heldBy(List<Holder> owners) {
        return some(byPod(owners).entrySet().stream()
                .map(pod -> pod.getKey() + " (" + pod.getValue().size() + ')')
                .toList());
    }

    /** The first few, and how many more there are. */
    static String some(List<String> names) {
        String named = names.stream().limit(NAMED).collect(joining(", "));
        return names.size() > NAMED ? named + " and " + (names.size() - NAMED) + " more" : named;
    }

    private static String shards(List<Integer> numbers) {
        return numbers.stream()
                .map(String::valueOf)
                .collect(joining(", ", numbers.size() == 1 ? "shard " : "shards ", ""));
    }

    private static Map<String, List<Holder>> byPod(List<Holder> owners) {
        return owners.stream().collect(groupingBy(Holder::pod, TreeMap::new, toList()));
    }

    private static boolean isOwned(int shard, List<Holder> owners) {
        return owners.stream().anyMatch(owner -> shard(owner) == shard);
    }

    private static int shard(Holder owner) {
        return LockHistory.slot(owner.slot());
    }
}
