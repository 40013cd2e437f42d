package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.shards.Shards;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/** Drives a real {@link Election} in virtual time, where the product has an {@link ElectionThread}. */
public final class VirtualElection implements ElectionDriver {

    public final InternalElection election;
    private final ElectionState state;
    private final Environment process;
    private final Queue<Runnable> inputs = new ArrayDeque<>();
    private boolean hasBegun;
    private boolean isScheduled;
    private boolean isInInput;
    private Duration inputDelay = Duration.ZERO;

    public VirtualElection(InternalRedlock redlock, Lock lock, Environment process, ElectionFault fault) {
        this.process = process;
        this.state = fault.createWithFault(redlock, lock, this);
        this.election = new InternalElection(state);
    }

    /** Creates {@link Shards} whose elections run in virtual time, on a Kubernetes node of their own. */
    public static Shards shards(InternalRedlock redlock, Lock lock, int count, Environment process) {
        return new Shards(
                redlock,
                lock,
                count,
                "",
                process,
                shard -> new VirtualElection(redlock, shard, process, ElectionFault.NONE).election);
    }

    /** From now on, each input waits for this time, as if the election's thread lacked CPU. */
    public void setInputDelay(Duration time) {
        inputDelay = time;
    }

    /** The lease of the present term, if it is still valid. */
    public Optional<InternalLease> lease() {
        return election.heldLease();
    }

    /** How the lease is about to be released. Call it while listeners receive {@link ElectionEvent.Lost}. */
    public Lease.Departure departure() {
        return ((ElectionPhase.Releasing) state.phase()).endedTerm().releaseKind();
    }

    @Override
    public void start(ElectionState started) {
        started.resumeResult()
                .orElse(CompletableFuture.completedFuture(false))
                .thenRun(() -> process.after(0, () -> {
                    if (!hasBegun) {
                        hasBegun = true;
                        run(started::continueResumedTerm);
                    }
                }));
    }

    @Override
    public void submit(Runnable input) {
        inputs.add(input);
        schedule();
    }

    /** Each input is an event of its own, so that the process may pause or crash between any two. */
    private void schedule() {
        if (hasBegun && !isScheduled && !inputs.isEmpty()) {
            isScheduled = true;
            process.after(inputDelay.toNanos(), () -> {
                isScheduled = false;
                run(inputs.remove());
            });
        }
    }

    private void run(Runnable input) {
        isInInput = true;
        input.run();
        isInInput = false;
        schedule();
    }

    @Override
    public void submitAfter(CompletableFuture<?> work, Duration timeout, Runnable input) {
        process.after(timeout.toNanos(), () -> work.cancel(false));
        work.whenComplete((_, _) -> submit(input));
    }

    @Override
    public boolean isRunning() {
        return !state.isStopped();
    }

    @Override
    public boolean isOnEventLoop() {
        return isInInput;
    }

    /** Virtual time passes only when the caller has returned. */
    @Override
    public void join(Duration timeout) {}
}
