package dev.holdfast.sidecar;

import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.pod.StartPolicy;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A Leader lock that this sidecar serves: its election, the application's health check, and this pod's priority and
 * preference rank. Thread-safe.
 */
final class ServedLeader implements ServedLock {

    private static final Logger log = LoggerFactory.getLogger("config");

    private final InternalElection election;
    private final PreferenceRank preferenceRank;
    private final StartPolicy startPolicy;
    private final Runnable onHealthCheckPassed;
    private volatile LockConfig config;
    private volatile @Nullable ApplicationProbe healthProbe;
    private volatile boolean hasResumedSavedLease;
    private final Priority priority;

    /** @param onHealthCheckPassed runs after each health check that succeeds */
    ServedLeader(
            InternalElection election,
            Priority priority,
            LockConfig config,
            StartPolicy startPolicy,
            Runnable onHealthCheckPassed) {
        this.election = election;
        this.preferenceRank = new PreferenceRank(election.lock(), election::prefer);
        this.priority = priority;
        this.config = config;
        this.startPolicy = startPolicy;
        this.onHealthCheckPassed = onHealthCheckPassed;
        // Set the timeout now rather than in start(). A saved lease is resumed before start(), and may be in the middle
        // of a hand-over.
        election.setHandOverTimeout(config.handOverTimeout());
    }

    InternalElection election() {
        return election;
    }

    /** The uid of the lock's node set, which is immutable while this process runs. */
    String nodeSetUid() {
        return config.nodeSet().uid();
    }

    @Override
    public String name() {
        return election.lock();
    }

    @Override
    public List<InternalElection> elections() {
        return List.of(election);
    }

    @Override
    public long resumeSavedLeases() {
        hasResumedSavedLease = election.resume().join();
        return hasResumedSavedLease ? 1 : 0;
    }

    /**
     * Starts competing for the lock. If the lock has a health check, the pod normally competes only after that check
     * has passed. In two cases it competes at once, and presumes the application healthy until the check reaches its
     * failure threshold:
     *
     * <ul>
     *   <li>The application starts only once the lock is held (start policy {@code WhenHeld}).
     *   <li>This process has resumed the lock's lease after a sidecar restart.
     * </ul>
     */
    @Override
    public synchronized void start() {
        election.suspend(config.suspend());
        preferenceRank.setPreferredLabels(config.preferredLabels());
        priority.setEventThatEndsIdlePriority(config.idleUntil());
        priority.setHandOverTimeoutConfigured(config.handOverTimeout().isPresent());
        config.appHealth().ifPresent(health -> {
            boolean presumedHealthy = startPolicy.isPresumedHealthyBeforeFirstProbe() || hasResumedSavedLease;
            election.allow(Condition.HEALTHY, presumedHealthy);
            startHealthProbe(health, presumedHealthy);
        });
        election.start();
    }

    @Override
    public synchronized void applyConfigChange(LockConfig before, LockConfig updated) {
        config = updated;
        // Suspending (pausing) the election only stops this pod from campaigning; it does not release a held lock. The
        // operator requests that hand-over separately. Its request names a placeholder as the successor, which stands
        // for the pause in Redis, so that the released lock does not just pass to another pod.
        election.suspend(updated.suspend());
        preferenceRank.setPreferredLabels(updated.preferredLabels());
        priority.setEventThatEndsIdlePriority(updated.idleUntil());
        election.setHandOverTimeout(updated.handOverTimeout());
        priority.setHandOverTimeoutConfigured(updated.handOverTimeout().isPresent());
        if (!updated.lock().equals(before.lock())) {
            election.change(updated.lock());
        }
        if (!updated.appHealth().equals(before.appHealth())) {
            applyHealthCheckChange(updated.appHealth());
        }
    }

    private void applyHealthCheckChange(Optional<AppHealth> updated) {
        if (updated.isEmpty()) {
            stopHealthProbe();
            election.allow(Condition.HEALTHY, true);
        } else if (healthProbe != null) {
            healthProbe.updateSettings(updated.get());
        } else {
            // This pod may lead already. It keeps the lock until the probe reports the application as unhealthy.
            startHealthProbe(updated.get(), true);
        }
    }

    private void startHealthProbe(AppHealth health, boolean presumedHealthy) {
        healthProbe = new ApplicationProbe(
                election, health, presumedHealthy, startPolicy::isStartupFailure, onHealthCheckPassed);
        healthProbe.start();
    }

    Optional<String> appHealthFailureReason() {
        return Optional.ofNullable(healthProbe).flatMap(ApplicationProbe::unhealthyReason);
    }

    synchronized void stopHealthProbe() {
        if (healthProbe != null) {
            healthProbe.close();
            healthProbe = null;
        }
    }

    /**
     * Updates this pod's preference rank after its labels have changed.
     *
     * @param labels the pod's labels; empty if no labels file is mounted
     */
    synchronized void onLabelsChanged(Optional<Map<String, String>> labels) {
        preferenceRank.setLabels(labels);
    }

    /** Applies what this pod's state means for the length of a hand-over. Never blocks. */
    void onPodUpdate(PodView view) {
        election.setGracePeriod(view.gracePeriod());
        priority.setUnreadyFor(view.unreadyFor());
    }

    /**
     * This pod's priority for the lock. The returned object has its own monitor, so the event loop can use it without
     * blocking while this object is locked to reconfigure the health check.
     */
    Priority priority() {
        return priority;
    }

    /** Starts a requested hand-over. Does nothing unless this pod leads with the request's fencing token. */
    void handOver(ResignRequest request) {
        String successor = qualifySuccessorWithCluster(request);
        log.atInfo()
                .addKeyValue("lock", name())
                .addKeyValue("fencingToken", request.token())
                .addKeyValue("successor", successor)
                .log("hand-over requested");
        election.handOver(request.token(), successor);
    }

    private String qualifySuccessorWithCluster(ResignRequest request) {
        return config.multiClusterSharing()
                .map(sharing -> sharing.successor(request.successor()))
                .orElse(request.successor());
    }
}
