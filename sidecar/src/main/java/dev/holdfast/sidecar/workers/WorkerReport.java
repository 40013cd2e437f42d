package dev.holdfast.sidecar.workers;

/**
 * A snapshot of one lock's workers, which {@link WorkerCoordinator} reports to the rest of the sidecar.
 *
 * @param isCrashLooping whether two workers have recently crashed within ten minutes of each other
 * @param hasSupervisedProgramFailedToStart whether the program under holdfast-run failed at its last start
 */
public record WorkerReport(
        Status status,
        History history,
        boolean isCrashLooping,
        boolean hasSupervisedProgramFailedToStart,
        Demand demand) {

    /** The state of a new pod. {@link WorkerCoordinator} starts from this state, and reports only changes. */
    public static final WorkerReport INITIAL =
            new WorkerReport(Status.NO_WORKER_HISTORY, History.NONE, false, false, Demand.NONE);

    /** How persistently the application requests a Leader lock, with or without workers. */
    public enum Demand {
        /** The application has never requested this lock. */
        NONE,
        /** The application has requested this lock, but is not known to be waiting for it now. */
        OCCASIONAL,
        /** The application has a worker, or has kept sending requests without a worker id for ten seconds. */
        STEADY
    }

    /** Whether this pod has a worker for the lock. */
    public enum Status {
        /**
         * The application has not used workers for this lock, so the sidecar holds the lock on behalf of the whole pod.
         */
        NO_WORKER_HISTORY,
        /** A worker has a term, or could take one. */
        WORKER_AVAILABLE,
        /**
         * All workers have exited or are unresponsive, and this pod is looking for a standby pod to take over its
         * Leader lock.
         */
        WORKERS_GONE_SEEKING_STANDBY,
        /**
         * All workers have exited or are unresponsive, and this pod is not looking for a standby pod to take over. One
         * of the following applies:
         *
         * <ul>
         *   <li>This pod does not hold the lock.
         *   <li>The last check found no standby pod.
         *   <li>The lock is a Shards lock, or the pod has the start policy {@code WhenHeld}.
         * </ul>
         */
        WORKERS_GONE
    }

    /**
     * Whether this pod has had workers for the lock, and whether they were one-shot or long-running. It is saved across
     * sidecar restarts.
     */
    public enum History {
        NONE,
        /**
         * All workers were holdfast-run with {@code --once}. After they have exited, a request without a worker id
         * resets the history to {@link #NONE}.
         */
        ONE_SHOT_ONLY,
        /**
         * The pod has had a long-running worker, which is any worker other than {@code holdfast-run --once}. This value
         * is never reset.
         */
        LONG_RUNNING
    }

    public boolean areAllWorkersGone() {
        return status == Status.WORKERS_GONE_SEEKING_STANDBY || status == Status.WORKERS_GONE;
    }
}
