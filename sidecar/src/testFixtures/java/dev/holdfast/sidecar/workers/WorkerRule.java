package dev.holdfast.sidecar.workers;

/** The invariants that each schedule of a {@link WorkerSimulation} must satisfy. */
enum WorkerRule {
    /** No worker and no other pod begins while a living worker relies on its validity. */
    ONE_WORKER,
    /** No worker gets the token of another one, except with WhenHeld. */
    NEW_TOKEN,
    /** The next worker waits for lockDelay after a silent or crashed one. With WhenHeld, a replacement does not. */
    LOCK_DELAY,
    /** The next worker begins no sooner than a lease after the last poll of a silent one, within the limits of a hand-over. */
    LONG_STEP,
    /** A worker that polls as it was told keeps its validity, also while a hand-over waits for it. */
    KEEPS_TERM,
    /** The first worker after a first crash restarts the term with its first poll, or continues it with WhenHeld. */
    RECOVERS_AFTER_CRASH,
    /** A Leader lock is given up only for a worker or pod that wants it, never with WhenHeld, and never under plain HTTP. */
    KEEPS_LOCK,
    /** If a healthy worker waits, one works within the lease, lockDelay and 2 s after the last fault, or 15 s more if that has two steps. */
    SOMEBODY_WORKS,
    /** The status says whether the pod has a worker. */
    TRUE_STATUS,
    /** A worker polls within 3.4 seconds, and a pod without workers has no limits. */
    PROTOCOL;

    /** Ends a schedule. */
    static final class RuleViolation extends AssertionError {
        private static final long serialVersionUID = 1;

        final WorkerRule rule;

        RuleViolation(WorkerRule rule, String story) {
            super(rule + ": " + story);
            this.rule = rule;
        }
    }
}
