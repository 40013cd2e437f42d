package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Invariant.I15;
import static dev.holdfast.redlock.internal.Invariant.I16;
import static dev.holdfast.redlock.internal.Invariant.I17;
import static dev.holdfast.redlock.internal.Invariant.I18;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A simulated application that uses a real {@link Election}, and ends its terms in every possible way. The
 * {@link Checker} verifies its granted validity and fencing tokens. This class checks the order of the election's
 * steps, from the events and from the requests to the Redis nodes.
 */
final class SimLeader extends SimApp {

    /** How long an election must wait for listeners, and for nodes. */
    static final long TIMEOUT = Duration.ofSeconds(2).toNanos();

    private @Nullable VirtualElection driver;

    /** The last term that began with a valid lease, also if its process has crashed. */
    private @Nullable ObservedTerm last;

    /** The term whose lease the election is releasing; null again when it campaigns. */
    private @Nullable ObservedTerm releasing;

    private static final class ObservedTerm {
        private final String attempt;
        private InternalLease lease;
        private boolean mustHandOver;
        private long endedAt;
        private int releaseResponses;

        ObservedTerm(InternalLease lease, String attempt) {
            this.lease = lease;
            this.attempt = attempt;
        }
    }

    SimLeader(Simulation simulation, SimHost host, int lockIndex) {
        super(simulation, host, lockIndex);
    }

    private VirtualElection driver() {
        return Objects.requireNonNull(driver);
    }

    private InternalElection election() {
        return driver().election;
    }

    @Override
    void start() {
        Environment process = host.engine().contenderContext().engine.environment;
        driver = new VirtualElection(host.engine(), lock, process, simulation.settings.election.orElseThrow());
        election().addListener(this::onEvent);
        run(() -> {
            election()
                    .resume()
                    .thenRun(() -> driver().lease().ifPresent(this::onResumed))
                    .whenComplete((_, bug) -> Optional.ofNullable(bug).ifPresent(simulation::report));
            election().start();
            scheduleRandomInput();
        });
    }

    private void run(Runnable task) {
        host.deliver(SimHost.EventKind.TIMER, host.processNumber, task);
    }

    @Override
    void onCrashed() {
        releasing = null;
    }

    @Override
    void onFaultsEnded() {
        run(() -> {
            List.of(Condition.values()).forEach(condition -> election().allow(condition, true));
            election().suspend(false);
            election().setPriority(CandidatePriority.WORKS);
        });
    }

    @Override
    void stop() {
        run(() -> {
            driver().lease().ifPresent(lease -> simulation.checker.onStopped(this, lease));
            election().close();
        });
    }

    @Override
    boolean isStuck() {
        return driver().isRunning();
    }

    @Override
    Duration requestValidity(InternalLease lease, Duration atMost) {
        return election().promise(atMost) instanceof Leadership.Leading leading
                        && leading.fencingToken() == lease.fencingToken()
                ? leading.validFor()
                : Duration.ZERO;
    }

    private void onResumed(InternalLease lease) {
        ObservedTerm term = Objects.requireNonNull(last);
        simulation.checker.onResumed(this, term.lease, lease);
        term.lease = lease;
        if (term.mustHandOver) {
            simulation.statistics.add(Count.RESUMED_HANDOVERS);
            expectHandOver(term);
        }
    }

    private CompletableFuture<?> onEvent(ElectionEvent event) {
        simulation.log("host", host.index, event, lock.name());
        ObservedTerm term = last;
        switch (event) {
            case ElectionEvent.Acquired _ -> driver().lease().ifPresent(this::onAcquired);
            case ElectionEvent.Lost lost
            when term != null && term.lease.isHeld() -> {
                return onReleasing(term, lost.reason() == Reason.UNHEALTHY ? Departure.VANISHED : driver().departure());
            }
            case ElectionEvent.Lost _ -> simulation.statistics.add(Count.LEASES_LOST);
            default -> {}
        }
        return CompletableFuture.completedFuture(null);
    }

    private void onAcquired(InternalLease lease) {
        if (last == null || last.lease != lease) {
            require(election().mayLead() && !election().isSuspended(), I18, "a term began");
            last = new ObservedTerm(lease, sent(lease).attempt);
            simulation.checker.onAcquired(this, lease);
        }
        ObservedTerm term = last;
        long time = upToLeases(random.percent(70) ? 1 : 6);
        simulation.faultInjector.mayCrashWithin(host, time + simulation.settings.lease, 20);
        if (!simulation.faultsEnded && simulation.settings.faultInterval > 0 && random.percent(10)) {
            host.after(random.below(time + 1), this::announceEnd);
        }
        host.after(time, () -> leave(term));
    }

    /** The kill may come sooner or later than announced. */
    private void announceEnd() {
        if (!simulation.faultsEnded) {
            int boot = host.processNumber;
            host.engine().expireAfter(Duration.ofNanos(upToLeases(0.5)));
            simulation.scheduleAt(simulation.now + upToLeases(1), () -> {
                if (host.processNumber == boot) {
                    host.crash();
                }
            });
        }
    }

    private void leave(ObservedTerm term) {
        Optional<Duration> standDown = Optional.of(Duration.ofNanos(random.nextBoolean() ? 0 : upToLeases(0.5)));
        if (random.nextBoolean()) {
            simulation.checker.onStopped(this, term.lease);
            election().resign(term.lease.fencingToken(), standDown);
            return;
        }
        if (random.nextBoolean()) {
            election().handOver(standDown);
        } else {
            election().handOver(term.lease.fencingToken(), simulation.clusters.anySuccessor());
        }
        expectHandOver(term);
    }

    /** Inputs run in order, so this check runs after the request. */
    private void expectHandOver(ObservedTerm term) {
        driver().submit(() -> {
            term.mustHandOver = true;
            boolean leads = driver().lease().equals(Optional.of(term.lease));
            require(!leads || !term.lease.isPromising(), I17, "the leader still extends its promises");
            if (simulation.faultsEnded) {
                long latest = 2 * simulation.settings.maxRequestedValidity.toNanos() + TIMEOUT;
                host.after(latest, () -> require(!term.lease.isHeld(), I17, "the lease is still held"));
            }
        });
    }

    /** A listener may be quick, be slow, or hang. */
    private CompletableFuture<?> onReleasing(ObservedTerm term, Departure departure) {
        releasing = term;
        term.endedAt = host.tick().monotonic();
        CompletableFuture<Void> listener = new CompletableFuture<>();
        if (simulation.faultsEnded || random.percent(95)) {
            host.after(random.nextBoolean() ? 0 : upToLeases(0.1), () -> listener.complete(null));
        }
        if (random.percent(20)) {
            host.after(random.below(2 * simulation.settings.baseDelay), this::sendRandomInput);
        }
        term.lease.ended().thenAccept(ending -> {
            if (ending == LeaseEvent.Ending.RELEASED) {
                simulation.statistics.add(Count.RELEASES);
                simulation.checker.onReleased(term.lease, departure);
                require(listener.isDone() || hasTimedOut(term), I15, "a listener still works as leader");
            }
        });
        return listener;
    }

    private boolean hasTimedOut(ObservedTerm term) {
        return host.tick().monotonic() - term.endedAt >= TIMEOUT;
    }

    @Override
    void onReleaseAnswered(String attempt) {
        if (releasing != null && releasing.attempt.equals(attempt)) {
            releasing.releaseResponses++;
        }
    }

    @Override
    void onSending(int entry, String attempt) {
        ObservedTerm term = releasing;
        releasing = null;
        if (term != null && term.lease.ended().getNow(LeaseEvent.Ending.RELEASED) == LeaseEvent.Ending.RELEASED) {
            require(term.releaseResponses >= election().quorum() || hasTimedOut(term), I16, "an attempt began");
        }
        super.onSending(entry, attempt);
    }

    private void scheduleRandomInput() {
        host.after(upToLeases(8), () -> {
            sendRandomInput();
            scheduleRandomInput();
        });
    }

    /** Gives the election an input that may come in any phase. */
    private void sendRandomInput() {
        if (simulation.faultsEnded) {
            return;
        }
        switch ((int) random.below(4)) {
            case 0 -> {
                Condition condition = random.oneOf(Condition.values());
                election().allow(condition, false);
                Optional.ofNullable(last)
                        .filter(_ -> driver().lease().isPresent())
                        .ifPresent(this::expectHandOver);
                host.after(upToLeases(2), () -> election().allow(condition, true));
            }
            case 1 -> {
                election().suspend(true);
                host.after(upToLeases(2), () -> election().suspend(false));
            }
            case 2 -> {
                election()
                        .setPriority(
                                simulation.settings.usesPriorities
                                        ? random.oneOf(CandidatePriority.values())
                                        : CandidatePriority.WORKS);
                election().yieldToHigherPriority();
            }
            default -> election().change(lock);
        }
    }

    private long upToLeases(double leases) {
        return random.below((long) (leases * simulation.settings.lease));
    }

    /** Does not throw, because a future would swallow the exception. */
    private void require(boolean holds, Invariant invariant, String otherwise) {
        if (!holds) {
            simulation.report(new Violation(invariant, otherwise));
        }
    }
}
