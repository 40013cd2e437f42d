package dev.holdfast.crds;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import io.fabric8.generator.annotation.Size;
import io.fabric8.kubernetes.api.model.Condition;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The observed state of a lock. It changes with the holders, candidates, spec or conditions, never on renewals. */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record DistributedLockStatus(
        @JsonPropertyDescription("Ready, NodeSetReady and Held.")
        List<Condition> conditions,

        @JsonPropertyDescription("The first of holders. Absent if no pod holds the lock.") @Nullable
        Holder holder,

        @JsonPropertyDescription("The pods that hold the lock, by slot. Always empty in mode Mutex.")
        @Size(max = 1000)
        @Nullable
        List<Holder> holders,

        @JsonPropertyDescription("The names of the pods that hold the lock, for kubectl get.")
        @Size(max = 2048)
        @Nullable
        String heldBy,

        @JsonPropertyDescription("How many pods of the lock have a running sidecar, including the holder.")
        int candidates,

        @JsonPropertyDescription("How often a pod has acquired the lock.")
        long transitions,

        @JsonPropertyDescription("The generation of the spec that this status describes.")
        long observedGeneration) {

    public DistributedLockStatus {
        conditions = conditions == null ? List.of() : List.copyOf(conditions);
        holders = holders == null ? null : List.copyOf(holders);
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Holder(
            @JsonPropertyDescription("The holder's pod.") String pod,
            @JsonPropertyDescription("The pod's uid.") String uid,

            @JsonPropertyDescription("The holder's slot, from 0. Absent if the lock has one holder.") @Nullable
            Integer slot,

            @JsonPropertyDescription("The holder's fencing token. It is greater than every earlier one of the slot.")
            long fencingToken,

            @JsonPropertyDescription("When the pod acquired the lock, by the clock of its machine.") @Nullable
            String since) {}
}
