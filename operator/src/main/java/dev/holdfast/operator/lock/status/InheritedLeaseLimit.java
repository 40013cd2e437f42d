package dev.holdfast.operator.lock.status;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Secret;
import java.util.Optional;

/**
 * Recognizes a Mutex lock that keeps the lease limit of its node set. Up to format 7, that was the limit of each lock
 * without {@code maxLeaseDuration}, so its callers may depend on it.
 *
 * <p>The evidence is a lock file without a limit, which outlasts a replaced manifest. A condition repeats
 * it for users, and for the time when the Secret is missing. The operator does not write the limit into the spec, where
 * it would conflict with a server-side apply of the shorter limit that users should set.
 */
public final class InheritedLeaseLimit {

    private static final String CONDITION = "LeaseLimitInherited";

    private InheritedLeaseLimit() {}

    public static boolean appliesTo(DistributedLock lock, Optional<Secret> secret) {
        if (lock.getSpec().mode() != Mode.Mutex || lock.getSpec().maxLeaseDuration() != null) {
            return false;
        }
        String fileName = LockFile.name(lock.getMetadata().getName());
        return secret.map(it -> Json.parseObject(SecretStore.decodedValue(it, fileName)))
                .filter(file -> Mode.Mutex.name().equals(file.get("mode")))
                .map(file -> !file.containsKey("maxLeaseDuration"))
                .orElseGet(() -> lock.getStatus() != null
                        && Conditions.find(lock.getStatus().conditions(), CONDITION)
                                .isPresent());
    }

    static void addTo(Conditions conditions, DistributedLock lock, Optional<Secret> secret) {
        if (appliesTo(lock, secret)) {
            conditions.set(
                    CONDITION,
                    true,
                    "ExistedAtUpgrade",
                    "callers may still ask for leases up to the node set's maxLeaseDuration; set the lock's"
                            + " maxLeaseDuration to the longest lease that they need");
        }
    }
}
