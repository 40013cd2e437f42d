package dev.holdfast.operator.lock;

import static dev.holdfast.operator.lock.SimulatedApi.LOCK;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.Optional;
import java.util.Set;

/** One sidecar: its lease, its reports as in {@code PodConditions}, and its mark as in {@code UnreachableWatch}. Times are in seconds. */
final class SimulatedSidecar {

    private static final int REPORT_PERIOD = 30;
    private static final int MAX_BACKOFF = 15;

    private record Report(Optional<HoldReport> hold, Optional<String> follows) {}

    final String pod;
    private final SimulatedWorld world;
    private Optional<HoldReport> hold = Optional.empty();

    /** When it last acquired or lost the lock, or started. */
    private int lastTransitionAt = SimulatedApi.POD_START_SECOND;

    private Optional<Report> reported = Optional.empty();
    private int reportedAt;
    private int retryAt;
    private boolean isUnreachable;

    /** A sidecar reads its mark when it starts, before it campaigns. */
    private boolean hasStarted = true;

    SimulatedSidecar(SimulatedWorld world, String pod) {
        this.world = world;
        this.pod = pod;
    }

    Optional<HoldReport> hold() {
        return hold;
    }

    int lastTransitionAt() {
        return lastTransitionAt;
    }

    boolean isWaiting() {
        return hold.isEmpty() && hasStarted && world.faults().isRunning(pod);
    }

    /** Whether it has the priority of a pod that Kubernetes cannot reach. */
    boolean isUnreachable() {
        return isUnreachable;
    }

    void acquire(int slot) {
        change(Optional.of(new HoldReport(world.redis().acquire(slot, pod), slot)));
    }

    void release() {
        world.redis().slots.remove(hold.orElseThrow().slot());
        change(Optional.empty());
    }

    private void change(Optional<HoldReport> updated) {
        hold = updated;
        lastTransitionAt = world.now();
        retryAt = 0;
    }

    /** The kubelet passes annotations to the sidecar, so a request needs no connection of the pod itself. */
    Optional<ResignRequest> resignRequest() {
        return hold.filter(_ -> world.faults().isKubeletConnected(pod))
                .flatMap(held -> Optional.ofNullable(world.api()
                                .pod(pod)
                                .getMetadata()
                                .getAnnotations()
                                .get(PodContract.resignAnnotation(LOCK)))
                        .flatMap(ResignRequest::parse)
                        .filter(request -> request.token() == held.token()));
    }

    void step() {
        hasStarted = world.faults().isRunning(pod);
        if (!hasStarted) {
            change(Optional.empty());
            reported = Optional.empty();
            isUnreachable = false;
            return;
        }
        hold.filter(_ -> (world.now() - lastTransitionAt) % (world.schedule().leaseSeconds() / 3) == 0)
                .ifPresent(held ->
                        world.redis().slots.put(held.slot(), new SimulatedRedis.Entry(pod, held.token(), world.now())));
        followMark();
        report();
    }

    /** A mark makes it report again. Its priority returns only when that has succeeded and the mark is gone. */
    private void followMark() {
        boolean isMarked = world.redis().isMarked(pod);
        if (isMarked && !isUnreachable) {
            isUnreachable = true;
            reported = Optional.empty();
            retryAt = 0;
        } else if (!isMarked && reported.isPresent()) {
            isUnreachable = false;
        }
    }

    private void report() {
        Optional<String> follows = hold.isPresent()
                ? Optional.empty()
                : world.redis().slots.values().stream().findFirst().map(SimulatedRedis.Entry::pod);
        Report report = new Report(hold, follows);
        boolean isDue = !reported.equals(Optional.of(report))
                || (hold.isPresent() && world.now() - reportedAt >= REPORT_PERIOD);
        if (!isDue || world.now() < retryAt) {
            return;
        }
        if (world.faults().canReport(pod)) {
            world.api().patch(pod, target -> write(target, report));
            reported = Optional.of(report);
            reportedAt = world.now();
        } else {
            retryAt = world.now() + world.random().nextInt(1, MAX_BACKOFF + 1);
        }
    }

    private void write(Pod target, Report report) {
        Set<Flag> flags = Set.of(Flag.ASKING);
        ConditionMessage message = hold.map(held -> ConditionMessage.of(LOCK, held, flags))
                .orElseGet(() -> ConditionMessage.of(CandidateReport.campaigning(report.follows), flags));
        String reason = hold.isPresent() ? ConditionReasons.HELD : ConditionReasons.CAMPAIGNING;
        SimulatedApi.setCondition(
                target, SimulatedApi.CONDITION_TYPE, hold.isPresent(), reason, message.text(), lastTransitionAt);
        target.getMetadata()
                .getAnnotations()
                .compute(
                        PodContract.fencingTokenAnnotation(LOCK),
                        (_, _) -> hold.map(HoldReport::annotation).orElse(null));
    }
}
