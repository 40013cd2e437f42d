package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Mutant.ofClient;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Mutants of the protocol that each break one rule for pinned leases. {@link PinSimulation} must reveal them. */
final class PinMutants {

    private static final int SEEDS = 20;

    private PinMutants() {}

    static boolean has(String rule) {
        return all().stream().anyMatch(mutant -> mutant.rule().equals(rule));
    }

    /** Returns the first violation with these rules, or null. */
    static @Nullable String run(SafetyRules rules) {
        return LongStream.rangeClosed(1, SEEDS)
                .mapToObj(seed -> new PinSimulation(seed, rules).run())
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    static List<Mutant> all() {
        return List.of(
                ofClient("a pinned record must be watched for the whole pin", _ -> new SafetyRules() {
                    @Override
                    public long pinnedRecordLeaseMillis(long leaseMillis, Tick pinEnd, Tick now, double drift) {
                        return leaseMillis;
                    }
                }),
                ofClient("a pinned record stays for the whole pin", _ -> new SafetyRules() {
                    @Override
                    public long pinnedRecordTtlMillis(long leaseMillis, Tick pinEnd, Tick now) {
                        return leaseMillis;
                    }
                }),
                ofClient("a pinned record ends with its pin", _ -> new SafetyRules() {
                    @Override
                    public long pinnedRecordTtlMillis(long leaseMillis, Tick pinEnd, Tick now) {
                        return Duration.ofHours(1).toMillis();
                    }
                }),
                ofClient("a pinned lease outlives its acknowledgements", _ -> new SafetyRules() {
                    @Override
                    public long remainingPinNanos(Tick pinEnd, Tick now) {
                        return 0;
                    }
                }),
                ofClient("only a pinned record is cleared", _ -> new SafetyRules() {
                    @Override
                    public boolean mayClearRecord(LockRecord record, String leaseId) {
                        return record.attempt().equals(leaseId);
                    }
                }),
                ofClient("only the record with the id is cleared", _ -> new SafetyRules() {
                    @Override
                    public boolean mayClearRecord(LockRecord record, String leaseId) {
                        return record.isPinned();
                    }
                }),
                ofClient("a resumed lease keeps its pin", _ -> new SafetyRules() {
                    @Override
                    public Optional<Tick> restorePinEnd(Optional<Tick> saved) {
                        return Optional.empty();
                    }
                }));
    }
}
