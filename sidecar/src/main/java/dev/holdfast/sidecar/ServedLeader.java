package dev.holdfast.sidecar;

import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.redlock.election.ActiveTerm;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.pod.StartPolicy;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A lock of mode Leader, with the health check of its application and this pod's rank. Thread-safe. */
final class ServedLeader implements ServedLock {

    private static final Logger log = LoggerFactory.getLogger("config");

    private final Election election;
    private final PreferenceRank rank;
    private final StartPolicy startPolicy;
    private final Runnable onHealthy;
    private volatile LockConfig config;
    private volatile @Nullable ApplicationProbe probe;
    private volatile boolean isResumed;
    private final Priority priority;

    /** @param onHealthy runs after each health check that succeeds */
    ServedLeader(Election election, Priority priority, LockConfig config, StartPolicy startPolicy, Runnable onHealthy) {
        this.election = election;
        this.rank = new PreferenceRank(election.lock(), election::prefer);
        this.priority = priority;
        this.config = config;
        this.startPolicy = startPolicy;
        this.onHealthy = onHealthy;
        election.limitHandOvers(config.handOverTimeout()); // A resumed hand-over goes on before the start.
    }

    Election election() {
        return election;
    }

    /** The uid of the lock's node set, which is immutable while this process runs. */
    String nodeSet() {
        return config.nodeSet().uid();
    }

    @Override
    public String name() {
        return election.lock();
    }

    @Override
    public List<Election> elections() {
        return List.of(election);
    }

    @Override
    public long resume() {
        isResumed = election.resume().join();
        return isResumed ? 1 : 0;
    }

    /**
     * With a health check, this pod campaigns only after the first success, unless the application waits for the lock. It
     * keeps a resumed lease until the check has failed as often as at any other time.
     */
    @Override
    public synchronized void start() {
        election.suspend(config.suspend());
        rank.onPrefer(config.prefer());
        priority.onSettings(config.idleUntil());
        priority.onHandOverTimeout(config.handOverTimeout().isPresent());
        config.appHealth().ifPresent(health -> {
            boolean presumedHealthy = startPolicy.isHealthyBeforeFirstProbe() || isResumed;
            election.allow(Condition.HEALTHY, presumedHealthy);
            startProbe(health, presumedHealthy);
        });
        election.start();
    }

    @Override
    public synchronized void change(LockConfig before, LockConfig now) {
        config = now;
        // The operator requests the hand-over, because it knows which holders may be asked.
        election.suspend(now.suspend());
        rank.onPrefer(now.prefer());
        priority.onSettings(now.idleUntil());
        election.limitHandOvers(now.handOverTimeout());
        priority.onHandOverTimeout(now.handOverTimeout().isPresent());
        if (!now.lock().equals(before.lock())) {
            election.change(now.lock());
        }
        if (!now.appHealth().equals(before.appHealth())) {
            changeHealth(now.appHealth());
        }
    }

    private void changeHealth(Optional<AppHealth> now) {
        if (now.isEmpty()) {
            stopProbe();
            election.allow(Condition.HEALTHY, true);
        } else if (probe != null) {
            probe.change(now.get());
        } else {
            // This pod may lead already. It keeps the lock until the probe reports the application as unhealthy.
            startProbe(now.get(), true);
        }
    }

    private void startProbe(AppHealth health, boolean presumedHealthy) {
        probe = new ApplicationProbe(election, health, presumedHealthy, startPolicy::meansStarting, onHealthy);
        probe.start();
    }

    Optional<String> whyUnhealthy() {
        return Optional.ofNullable(probe).flatMap(ApplicationProbe::whyUnhealthy);
    }

    synchronized void stopProbe() {
        if (probe != null) {
            probe.close();
            probe = null;
        }
    }

    /** @param labels of this pod; empty if it has no file with them */
    synchronized void onLabels(Optional<Map<String, String>> labels) {
        rank.onLabels(labels);
    }

    /** It has a monitor of its own, because the event loop must not wait for a change of the health check. */
    Priority priority() {
        return priority;
    }

    /** Does nothing if this pod does not lead with the token of the request. */
    void handOver(ResignRequest request) {
        String successor = successor(request);
        log.atInfo()
                .addKeyValue("lock", name())
                .addKeyValue("fencingToken", request.token())
                .addKeyValue("successor", successor)
                .log("hand-over requested");
        if (request.successor().equals(PodContract.SUSPENDING_SUCCESSOR)) {
            // The nodes soon refuse renewals, and this request may arrive long before the new settings.
            election.term()
                    .filter(term -> term.fencingToken() == request.token())
                    .ifPresent(ActiveTerm::stopProlonging);
        }
        election.handOver(request.token(), successor);
    }

    /** Keeps the lock. Whenever this term ends, the successor of the request goes first. */
    void nameSuccessor(ResignRequest request) {
        election.nameSuccessor(request.token(), successor(request));
    }

    private String successor(ResignRequest request) {
        return config.sharing()
                .map(sharing -> sharing.successor(request.successor()))
                .orElse(request.successor());
    }
}
