package dev.holdfast.operator.lock.status;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.routing.Routing;
import io.fabric8.kubernetes.api.model.Pod;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;

/**
 * The condition {@code SettingsApplied}, which is false while a sidecar still runs with an earlier spec of the lock.
 * The operator writes a revision into the lock's file, and each sidecar repeats it in its pod's condition once it has
 * applied that file. A sidecar that reports no revision, such as one of format 7, does not count.
 */
public final class SettingsAppliedCondition {

    private static final String TYPE = "SettingsApplied";

    private static final int MAX_LISTED_PODS = 3;

    private SettingsAppliedCondition() {}

    /** A digest of the lock's spec. Unlike the generation, it also changes if the lock is recreated with another spec. */
    public static String revisionOf(DistributedLock lock) {
        byte[] spec = Json.serializePretty(lock.getSpec()).getBytes(StandardCharsets.UTF_8);
        return UUID.nameUUIDFromBytes(spec).toString().substring(0, 8);
    }

    /** The pods whose running sidecar reports another revision than the lock's. */
    public static List<Pod> podsWithEarlierSettings(DistributedLock lock, LockHolders pods) {
        String current = revisionOf(lock);
        return pods.podsReportedByRunningSidecar()
                .filter(pod -> PodReports.conditionMessage(pods.lockName(), pod)
                        .revision()
                        .filter(revision -> !revision.equals(current))
                        .isPresent())
                .toList();
    }

    static void addTo(Conditions conditions, DistributedLock lock, LockHolders pods) {
        List<String> names = podsWithEarlierSettings(lock, pods).stream()
                .map(Routing::podName)
                .sorted()
                .toList();
        if (names.isEmpty()) {
            conditions.set(TYPE, true, "Applied", "no sidecar reports earlier settings");
            return;
        }
        // The message has no count, and names the pods that VolumeRefresher reaches last. Otherwise the confirmation of
        // each pod would cost a write of the status.
        List<String> last = names.subList(Math.max(0, names.size() - MAX_LISTED_PODS), names.size());
        conditions.set(
                TYPE,
                false,
                "SidecarsBehind",
                "a changed setting has not reached the sidecars of " + String.join(", ", last)
                        + (last.size() < names.size() ? " and other pods" : "")
                        + "; if this lasts over two minutes, read their logs, and restart the pods");
    }
}
