package dev.holdfast.local;

import dev.holdfast.contract.Preference;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.local.LauncherException.UsageException;

/**
 * Validates that a lock sets only the fields that its mode supports. Tests check these rules, and those of
 * {@link DistributedLockSpec}, against {@code docs/resources.md}.
 */
final class ModeRules {
    private ModeRules() {}

    static void validate(YamlDocument document, DistributedLockSpec spec) throws UsageException {
        if (spec.mode() != Mode.Leader) {
            rejectLeaderOnlyFields(document, spec);
        }
        if (spec.mode() == Mode.Shards) {
            validateShardsMode(document, spec);
        } else if (spec.shards() != null) {
            throw document.invalidFieldError(
                    "spec.shards", "is only for locks of mode Shards; set mode: Shards, or remove it");
        } else if (spec.shardHandOverTimeout() != null) {
            throw document.invalidFieldError(
                    "spec.shardHandOverTimeout",
                    "is only for locks of mode Shards; use handOverTimeout in mode Leader, or set maxHold to"
                            + " limit how long a caller keeps a key");
        }
        if (spec.mode() == Mode.Mutex && spec.suspends()) {
            throw document.invalidFieldError(
                    "spec.suspend",
                    "is only for locks of mode Leader or Shards; remove it, and stop the callers of this lock instead");
        }
        validatePrefer(document, spec);
        validateMaxLeaseDuration(document, spec);
    }

    private static void validateMaxLeaseDuration(YamlDocument document, DistributedLockSpec spec)
            throws UsageException {
        var maxLeaseDuration = spec.maxLeaseDuration();
        if (maxLeaseDuration != null && spec.mode() != Mode.Mutex) {
            throw document.invalidFieldError(
                    "spec.maxLeaseDuration",
                    "is only for locks of mode Mutex, whose callers choose their leases; set leaseDuration"
                            + " instead");
        }
    }

    private static void rejectLeaderOnlyFields(YamlDocument document, DistributedLockSpec spec) throws UsageException {
        if (!spec.exposure().equals(Exposure.NONE)) {
            throw document.invalidFieldError(
                    "spec.exposure",
                    "is only for locks of mode Leader; in the other modes all pods work, so use an ordinary"
                            + " Service and a readiness probe");
        }
        if (spec.appHealth() != null) {
            throw document.invalidFieldError(
                    "spec.appHealth",
                    "is only for locks of mode Leader; against work that hangs, set maxHold in mode Mutex,"
                            + " and give each round a timeout in mode Shards");
        }
        if (spec.handOverTimeout() != null) {
            throw document.invalidFieldError(
                    "spec.handOverTimeout",
                    "is only for locks of mode Leader; use shardHandOverTimeout in mode Shards, or set"
                            + " maxHold to limit how long a caller keeps a key");
        }
        if (Boolean.TRUE.equals(spec.keepIdleHolder())) {
            throw document.invalidFieldError(
                    "spec.keepIdleHolder",
                    "is only for locks of mode Leader; remove it, because only pods that ask get keys or" + " shards");
        }
    }

    private static void validateShardsMode(YamlDocument document, DistributedLockSpec spec) throws UsageException {
        if (spec.shards() == null) {
            throw document.invalidFieldError(
                    "spec.shards",
                    "is missing, and mode Shards needs it; take 4 times as many shards as you have pods, such as"
                            + " shards: 16");
        }
        if (spec.holders() != 1) {
            throw document.invalidFieldError(
                    "spec.holders",
                    "is " + spec.holders()
                            + ", but each shard has one holder; remove it, and raise shards to let more pods work");
        }
        if (spec.maxHold() != null) {
            throw document.invalidFieldError(
                    "spec.maxHold",
                    "is not for locks of mode Shards, whose shards move with their pods; against work that"
                            + " hangs, give each round a timeout");
        }
    }

    private static void validatePrefer(YamlDocument document, DistributedLockSpec spec) throws UsageException {
        var prefer = spec.preferred();
        if (!prefer.isEmpty() && (spec.mode() != Mode.Leader || spec.holders() != 1)) {
            throw document.invalidFieldError(
                    "spec.prefer",
                    "is only for locks of mode Leader with one holder; remove it, and name the lock only in"
                            + " the pods that should hold it");
        }
        if (prefer.size() > Preference.MAX_ENTRIES) {
            throw document.invalidFieldError(
                    "spec.prefer", "has " + prefer.size() + " entries; keep the best " + Preference.MAX_ENTRIES);
        }
        for (int i = 0; i < prefer.size(); i++) {
            if (prefer.get(i).isEmpty()) {
                throw document.invalidFieldError(
                        "spec.prefer[" + i + "]", "is empty; write a label, such as size: large");
            }
        }
    }
}
