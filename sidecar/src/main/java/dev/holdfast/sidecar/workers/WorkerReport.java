package dev.holdfast.sidecar.workers;

/** What the rest of the sidecar needs to know of the {@link Workers} of one lock. */
public record WorkerReport(
        Status status, History history, boolean isCrashLooping, boolean hasFailedToStart, Demand demand) {

    /** The state of a new pod. {@link Workers} reports each change from here. */
    public static final WorkerReport FIRST = new WorkerReport(Status.UNUSED, History.NONE, false, false, Demand.NONE);

    /** How the application asks for a Leader lock, with or without workers. */
    public enum Demand {
        /** It has never asked for this lock. */
        NONE,
        OCCASIONAL,
        /** It has a worker, or has kept asking without an id for ten seconds. */
        STEADY
    }

    /** Whether this pod has a worker for the lock. */
    public enum Status {
        /** It has no {@link History} of workers, so the sidecar leads for the whole pod. */
        UNUSED,
        PRESENT,
        /** All have gone, and this pod looks for a standby that can take its term. */
        LEAVING,
        /** All have gone. If this pod holds the lock, no other one can take over. */
        ABSENT
    }

    /** Which workers this pod has had. It outlasts a restart of the sidecar. */
    public enum History {
        NONE,
        /** Each was a holdfast-run with {@code --once}. After them, a request without an id counts as in a new pod. */
        ONCE,
        LASTING
    }

    public boolean haveGone() {
        return status == Status.LEAVING || status == Status.ABSENT;
    }
}
