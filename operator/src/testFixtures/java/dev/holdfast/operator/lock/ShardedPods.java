package dev.holdfast.operator.lock;

import dev.holdfast.contract.ShardReport;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;

/** Builds the Shards lock {@code orders} and its pods in memory, without an API server. */
public final class ShardedPods {

    public static final String BEFORE_LOCK_CREATION = "2026-01-01T11:00:00Z";
    public static final String AFTER_LOCK_CREATION = "2026-01-01T13:00:00Z";

    private ShardedPods() {}

    /** Returns a lock with this spec, which is YAML in one line. */
    public static DistributedLock lock(String spec) {
        DistributedLock lock = new DistributedLock();
        lock.getMetadata().setName("orders");
        lock.getMetadata().setUid("uid");
        lock.getMetadata().setCreationTimestamp("2026-01-01T12:00:00Z");
        lock.setSpec(Serialization.unmarshal("---\n" + spec, DistributedLockSpec.class));
        return lock;
    }

    /** Returns a new pod with this note of the webhook, such as {@code orders=16}. */
    public static Pod starting(String name, String created, String note) {
        return Serialization.unmarshal("""
                {"metadata":{"name":"%1$s","uid":"%1$s","creationTimestamp":"%2$s",
                  "annotations":{"holdfast.dev/shard-counts":"%3$s"}},"status":{"phase":"Pending"}}""".formatted(name, created, note), Pod.class);
    }

    /** Its sidecar has run since the pod was created. */
    public static Pod running(String name, String created, String note) {
        return starting(name, created, note)
                .edit()
                .editStatus()
                .withPhase("Running")
                .addNewInitContainerStatus()
                .withName("holdfast")
                .withNewState()
                .withNewRunning(created)
                .endState()
                .endInitContainerStatus()
                .endStatus()
                .build();
    }

    /** Its condition is as old as the pod. */
    public static Pod owning(Pod pod, ShardReport report) {
        return pod.edit()
                .editMetadata()
                .addToAnnotations("shards.holdfast.dev/orders", report.annotation())
                .endMetadata()
                .editStatus()
                .addNewCondition()
                .withType("holdfast.dev/orders")
                .withStatus("True")
                .withLastTransitionTime(pod.getMetadata().getCreationTimestamp())
                .endCondition()
                .endStatus()
                .build();
    }
}
