package dev.holdfast.sidecar;

import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.pod.StartPolicy;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import dev.holdfast.sidecar.workers.WorkerHost;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** The real election, {@link Priority} and {@link WorkerCoordinator} of one pod in virtual time, with a model of its application. */
final class SimulatedPod implements WorkerHost {

    private static final long POLL_PERIOD = Duration.ofSeconds(1).toNanos();

    enum Sidecar {
        CURRENT,
        /** Its lock's file has no {@code idleUntil}, because the changed file has not reached it. */
        STALE_FILE,
        WHEN_HELD
    }

    enum Application {
        NEVER_ASKS,
        ASKS_ONCE,
        POLLS_WITHOUT_ID,
        WORKER
    }

    final Sidecar sidecar;
    final VirtualProcess process;
    final InternalRedlock engine;
    final InternalElection election;
    final Priority priority;
    Application application = Application.NEVER_ASKS;

    private final VirtualNodes nodes;
    private final WorkerCoordinator workerCoordinator;
    private long validUntil;
    private long updateAt = Long.MAX_VALUE;
    private Set<Long> tokens = Set.of();

    SimulatedPod(VirtualNodes nodes, String name, Lock lock, Sidecar sidecar) {
        this.nodes = nodes;
        this.sidecar = sidecar;
        this.process = new VirtualProcess(nodes);
        this.engine = nodes.client(name, Duration.ofMinutes(1), process);
        this.election = new VirtualElection(engine, lock, process, ElectionFault.NONE).election;
        StartPolicy start = StartPolicy.of(sidecar == Sidecar.WHEN_HELD ? Start.WhenHeld : Start.Always, Map.of());
        this.priority = new Priority(election, start, process, () -> {});
        this.workerCoordinator = new WorkerCoordinator(start.leaderLockKind(), this, WorkerReport.History.NONE);
        priority.setEventThatEndsIdlePriority(Optional.of(IdleUntil.Asked).filter(_ -> sidecar != Sidecar.STALE_FILE));
        priority.setPriorityFromContainerState(CandidatePriority.STARTING);
        process.after(
                ContainersPhase.MIN_UPTIME_TO_COUNT_AS_STABLE.toNanos(),
                () -> priority.setPriorityFromContainerState(CandidatePriority.WORKS));
        election.observe(_ -> scheduleUpdateWithin(0));
        election.start();
    }

    /** Ends the start of an application that has never asked. */
    void run(Application newApplication) {
        application = newApplication;
        if (newApplication != Application.NEVER_ASKS) {
            priority.setPriorityFromContainerState(CandidatePriority.WORKS);
            ask();
        }
    }

    boolean keepsPolling() {
        return application == Application.WORKER || application == Application.POLLS_WITHOUT_ID;
    }

    boolean isHolder() {
        return election.term().isPresent();
    }

    boolean isWorking() {
        return validUntil > now();
    }

    private void ask() {
        if (application == Application.WORKER) {
            poll();
        } else {
            workerCoordinator.beginAnonymousRequest().run();
            election.term()
                    .ifPresent(term -> validUntil = now() + term.promise().toNanos());
        }
        if (keepsPolling()) {
            process.after(POLL_PERIOD, this::ask);
        }
    }

    private void poll() {
        var response =
                workerCoordinator.poll(new WorkerCoordinator.PollRequest("worker", tokens, tokens.isEmpty(), false));
        tokens = Set.of();
        validUntil = 0;
        response.validityByTerm().forEach((term, validFor) -> {
            if (!term.isHandingOver()) {
                tokens = Set.of(term.fencingToken());
                validUntil = now() + validFor.toNanos();
            } else if (workerCoordinator.resign("worker", Optional.of(term))) {
                var _ = election.resign(term.fencingToken(), Optional.empty());
            }
        });
    }

    @Override
    public long now() {
        return nodes.now();
    }

    @Override
    public List<ActiveTerm> heldTerms() {
        return election.term().stream().toList();
    }

    @Override
    public Duration leaseDuration() {
        return election.settings().leaseDuration();
    }

    @Override
    public Duration lockDelay() {
        return election.settings().lockDelay();
    }

    @Override
    public void scheduleUpdateWithin(long nanos) {
        if (now() + nanos < updateAt) {
            updateAt = now() + nanos;
            process.after(nanos, () -> {
                if (now() >= updateAt) {
                    updateAt = Long.MAX_VALUE;
                    workerCoordinator.update();
                }
            });
        }
    }

    @Override
    public void notifyWorkersToPoll() {
        if (application == Application.WORKER) {
            process.after(0, this::poll);
        }
    }

    @Override
    public void checkForStandbyPod(Consumer<Boolean> result) {
        election.isBetterWaiting(CandidatePriority.FAILING)
                .thenAccept(waits -> process.after(0, () -> result.accept(waits)));
    }

    @Override
    public boolean hasOtherPodInShardRoster(boolean thatTakes) {
        throw new AssertionError("a Leader lock has no roster");
    }

    @Override
    public boolean hasOtherHealthyPodInShardRoster(Duration minAge) {
        throw new AssertionError("a Leader lock has no roster");
    }

    @Override
    public void reportFailingToOtherPods(boolean isFailing) {
        throw new AssertionError("a Leader lock has no roster");
    }

    @Override
    public void leaveShardRosterFor(Duration time) {
        throw new AssertionError("a Leader lock has no roster");
    }

    @Override
    public void onLastOneShotWorkerExited() {
        election.endSupervision();
    }

    @Override
    public void onReport(WorkerReport report) {
        priority.onWorkerReport(report);
    }

    @Override
    public String toString() {
        return election.holder() + " (" + sidecar + ", " + application + (isHolder() ? ", holds)" : ")");
    }
}
