package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.handover.Revisions.PodRevision;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import io.fabric8.kubernetes.api.model.ContainerState;
import io.fabric8.kubernetes.api.model.ContainerStateRunning;
import io.fabric8.kubernetes.api.model.ContainerStatusBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodConditionBuilder;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * An in-memory lock with competing pods and a fake clock, for tests of planned hand-overs. Each pod runs on a
 * Kubernetes node with the pod's name.
 */
final class ContestedLock {

    static final String NAME = "payments";
    static final String ZONES = "prefer: [{zone: a}, {zone: b}]";

    /** Machines that were cordoned long ago; see {@link #cordon} for a fresh change. */
    final Set<String> cordoned = new HashSet<>();

    /** Pods that never acquire the lock. If one is named, the holder acquires it again. */
    final Set<String> podsThatNeverAcquire = new HashSet<>();

    /** The hand-overs so far. */
    final List<PlannedHandover> requestedHandovers = new ArrayList<>();

    private final DistributedLockSpec spec;
    private final Map<String, Pod> pods = new TreeMap<>();
    private final Map<String, PodRevision> revisions = new HashMap<>();
    private final Map<String, Instant> cordonChanges = new HashMap<>();
    private final List<TermRecord> history = new ArrayList<>();
    private Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private long token = 100;

    /** @param spec fields, as YAML in one line */
    ContestedLock(String spec) {
        this.spec = Serialization.unmarshal("---\n{" + spec + "}", DistributedLockSpec.class);
    }

    ContestedLock add(String name, String zone) {
        return add(name, zone, 1);
    }

    /** A pod that is ready from now on, and campaigns. It replaces one of the same name. */
    ContestedLock add(String name, String zone, int revision) {
        pods.put(
                name,
                new PodBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .addToLabels("zone", zone)
                        .endMetadata()
                        .withNewSpec()
                        .withNodeName(name)
                        .endSpec()
                        .withNewStatus()
                        .addNewInitContainerStatus()
                        .withName(PodContract.SIDECAR)
                        .withNewState()
                        .withNewRunning(now.toString())
                        .endState()
                        .endInitContainerStatus()
                        .endStatus()
                        .build());
        revisions.put(name, new PodRevision("web", revision));
        return ready(name, true).campaign(name);
    }

    Pod pod(String name) {
        return Objects.requireNonNull(pods.get(name));
    }

    ContestedLock annotate(String pod, String name, String value) {
        pod(pod).getMetadata().getAnnotations().put(name, value);
        return this;
    }

    ContestedLock ready(String pod, boolean isReady) {
        return report(pod, "ContainersReady", isReady, "");
    }

    ContestedLock container(String pod, int restarts, boolean runs) {
        ContainerState state = new ContainerState();
        state.setRunning(runs ? new ContainerStateRunning() : null);
        pod(pod).getStatus()
                .setContainerStatuses(List.of(new ContainerStatusBuilder()
                        .withRestartCount(restarts)
                        .withState(state)
                        .build()));
        return this;
    }

    ContestedLock reportFlags(String pod, Flag... flags) {
        PodReports.lockConditionOf(NAME, pod(pod))
                .orElseThrow()
                .setMessage(new ConditionMessage(0, Set.of(flags), "").text());
        return this;
    }

    ContestedLock campaign(String pod) {
        return report(pod, PodContract.conditionType(NAME), false, "Campaigning");
    }

    ContestedLock acquire(String pod) {
        return acquire(pod, 0);
    }

    /** The last holder of the slot campaigns again. */
    ContestedLock acquire(String pod, int slot) {
        LockHolders.of(NAME, pods.values()).leases().stream()
                .filter(heldLease -> heldLease.slot() == slot)
                .forEach(heldLease -> campaign(heldLease.pod().getMetadata().getName()));
        token++;
        history.replaceAll(term -> term.until() == null && Objects.equals(term.slot(), slot)
                ? new TermRecord(term.pod(), slot, term.fencingToken(), term.since(), now.toString(), "Released", null)
                : term);
        history.add(new TermRecord(pod, slot, token, now.toString(), null, null, null));
        annotate(pod, PodContract.fencingTokenAnnotation(NAME), token + " " + slot);
        return report(pod, PodContract.conditionType(NAME), true, "Held");
    }

    ContestedLock report(String pod, String type, boolean status, String reason) {
        var conditions = pod(pod).getStatus().getConditions();
        conditions.removeIf(condition -> condition.getType().equals(type));
        conditions.add(new PodConditionBuilder()
                .withType(type)
                .withStatus(status ? "True" : "False")
                .withReason(reason)
                .withLastTransitionTime(now.toString())
                .build());
        return this;
    }

    ContestedLock cordon(String machine, boolean isSet) {
        if (isSet ? cordoned.add(machine) : cordoned.remove(machine)) {
            cordonChanges.put(machine, now);
        }
        return this;
    }

    /** The operator does nothing meanwhile. */
    ContestedLock advanceClock(Duration time) {
        now = now.plus(time);
        return this;
    }

    Instant now() {
        return now;
    }

    Succession plan() {
        return Succession.of(
                spec,
                LockHolders.of(NAME, pods.values()),
                List.copyOf(history),
                pod -> cordonOf(pod.getSpec().getNodeName()),
                () -> new Revisions(revisions, true),
                now);
    }

    /** The value of {@code status.successors}. */
    List<Successor> successors() {
        return plan().withRevisions(pod -> cordonOf(pod.getSpec().getNodeName()), new Revisions(revisions, true))
                .successors();
    }

    private CordonState cordonOf(String machine) {
        return new CordonState(cordoned.contains(machine), cordonChanges.getOrDefault(machine, Instant.EPOCH));
    }

    /** Such as {@code c>a PREFERENCE}. */
    List<String> dueHandovers() {
        return plan().dueHandovers().stream().map(ContestedLock::text).toList();
    }

    List<String> moves() {
        return requestedHandovers.stream().map(ContestedLock::text).toList();
    }

    private static String text(PlannedHandover plannedHandover) {
        return plannedHandover.heldLease().pod().getMetadata().getName()
                + '>'
                + plannedHandover.successor().name()
                + ' '
                + plannedHandover.cause();
    }

    /** The operator looks only when its last plan tells it to, and sidecars carry out its requests at once. */
    ContestedLock run(Duration time) {
        Instant end = now.plus(time);
        // A lock that wanders must fail a test, not hang it.
        while (requestedHandovers.size() < 1000) {
            Succession plan = plan();
            plan.podsWithExpiredFailure()
                    .forEach(pod -> pod.getMetadata().getAnnotations().remove(PodFailure.annotationName(NAME)));
            List<PlannedHandover> transfers = plan.dueHandovers();
            transfers.forEach(this::request);
            transfers.forEach(this::executeHandover);
            if (transfers.isEmpty()) {
                Optional<Instant> next = plan.nextHandoverDueTime().filter(due -> !due.isAfter(end));
                now = next.orElse(end);
                if (next.isEmpty()) {
                    break;
                }
            }
        }
        return this;
    }

    /** Writes the annotations, as {@link HandoverRequester} does. */
    void request(PlannedHandover plannedHandover) {
        requestedHandovers.add(plannedHandover);
        plannedHandover
                .patches(NAME, now)
                .forEach(patch -> patch.pod().getMetadata().getAnnotations().putAll(patch.annotations()));
    }

    private void executeHandover(PlannedHandover plannedHandover) {
        String successor = plannedHandover.successor().name();
        acquire(
                podsThatNeverAcquire.contains(successor)
                        ? plannedHandover.heldLease().pod().getMetadata().getName()
                        : successor,
                plannedHandover.heldLease().slot());
    }
}
