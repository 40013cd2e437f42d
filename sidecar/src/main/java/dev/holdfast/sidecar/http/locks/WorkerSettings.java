package dev.holdfast.sidecar.http.locks;

import dev.holdfast.sidecar.workers.WorkerCoordinator;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * The settings and callbacks for tracking workers, which are the loops in the application that poll a lock and do
 * its work.
 *
 * @param leaderLockKind what happens to the term of a Leader lock when its worker is gone
 * @param savedHistoriesByLock the worker history that a previous sidecar process of this pod has saved, by lock name
 * @param isCpuStarved whether the sidecar is currently starved of CPU
 * @param unhealthyReasonOfLock returns why the {@code appHealth} check of the named lock fails; empty if it does not
 * @param onWorkerReport called on the event loop with the lock name, whenever the state of that lock's workers changes
 */
public record WorkerSettings(
        WorkerCoordinator.LockKind leaderLockKind,
        Map<String, WorkerReport.History> savedHistoriesByLock,
        BooleanSupplier isCpuStarved,
        Function<String, Optional<String>> unhealthyReasonOfLock,
        BiConsumer<String, WorkerReport> onWorkerReport) {
    public static final WorkerSettings DEFAULT = new WorkerSettings(
            WorkerCoordinator.LockKind.LEADER, Map.of(), () -> false, _ -> Optional.empty(), (_, _) -> {});
}
