package dev.holdfast.sidecar;

import dev.holdfast.sidecar.workers.WorkerReport;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs when a lock's workers crash repeatedly, fail to start or are all gone, which makes this pod yield to other pods.
 * Also logs when a worker is back. Use it on the event loop only.
 */
final class WorkerReportLogger {

    private static final Logger log = LoggerFactory.getLogger("application");

    private final Map<String, WorkerReport> lastReportByLock = new HashMap<>();

    void onReport(String lock, WorkerReport report) {
        WorkerReport before = lastReportByLock.getOrDefault(lock, WorkerReport.INITIAL);
        lastReportByLock.put(lock, report);
        if (report.isCrashLooping() && !before.isCrashLooping()) {
            log.atWarn()
                    .addKeyValue("lock", lock)
                    .log("two workers have crashed within ten minutes, so the term ends and other pods go first;"
                            + " read the application's log");
        }
        if (report.hasSupervisedProgramFailedToStart() && !before.hasSupervisedProgramFailedToStart()) {
            log.atWarn()
                    .addKeyValue("lock", lock)
                    .log("the program of holdfast-run has failed at its last start, so other pods go first");
        }
        if (report.areAllWorkersGone() != before.areAllWorkersGone()) {
            String recoveryMessage = report.status() == WorkerReport.Status.NO_WORKER_HISTORY
                    ? "holdfast-run is done, and the application polls without a worker's id"
                    : "a worker polls again";
            log.atInfo()
                    .addKeyValue("lock", lock)
                    .log(report.areAllWorkersGone() ? "all workers have ended or are silent" : recoveryMessage);
        }
    }
}
