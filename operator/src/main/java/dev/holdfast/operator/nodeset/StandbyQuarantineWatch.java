package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets a standby replica of the operator start timing the cluster-wide node set's quarantines while the leader is down.
 * A quarantine keeps a restarted Redis node out of the quorum, and is timed from when a process first observes it.
 *
 * <p>Without this class, the timing after a reboot would start only once the old leader's Kubernetes Lease has expired.
 * A standby can end a quarantine that has run its full length, but only the leader can shorten one. Thread-safe.
 */
final class StandbyQuarantineWatch {

    private final NodeClient nodeClient;
    private final CompletableFuture<Function<String, Optional<EarlyAdmission>>>
            futureEarlyQuarantineEndPoliciesOfLeader = new CompletableFuture<>();
    private @Nullable WatchedSet watchedSet;
    private boolean isStopped;

    private record WatchedSet(RedisNodeSet set, Credentials credentials) {}

    StandbyQuarantineWatch(NodeClient nodeClient) {
        this.nodeClient = nodeClient;
    }

    /**
     * Starts timing the quarantine of each reachable Redis node that may not vote. The node set and each namespace's
     * keys on it have separate quarantines. Blocks on Redis.
     */
    void watch(RedisNodeSet set, Secret nodesSecret) {
        Credentials credentials = NodeFiles.credentials(nodesSecret);
        List<String> uids = Stream.concat(
                        Stream.of(set.getMetadata().getUid()),
                        NodeFiles.read(Optional.of(nodesSecret)).users().stream()
                                .filter(user -> !user.passwordHashes().isEmpty())
                                .map(NodeUser::uid))
                .toList();
        Set<String> withoutVote = new HashSet<>();
        for (Outcome<Set<String>> node : nodeClient.withAdminAccess(set, credentials, it -> it.voting(uids))) {
            if (node instanceof Outcome.Done(Set<String> voting)) {
                uids.stream().filter(uid -> !voting.contains(uid)).forEach(withoutVote::add);
            }
        }
        synchronized (this) {
            if (!isStopped) {
                watchedSet = new WatchedSet(set, credentials);
                nodeClient.watchQuarantine(
                        set, withoutVote, uid -> Optional.of(policyDeferredUntilLeader(uid)), credentials);
            }
        }
    }

    /**
     * Returns a policy for ending a quarantine early. It postpones each decision until this replica has become the
     * leader, and then delegates to the leader's policy.
     */
    private EarlyAdmission policyDeferredUntilLeader(String uid) {
        CompletableFuture<EarlyAdmission> early = futureEarlyQuarantineEndPoliciesOfLeader.thenApply(
                all -> all.apply(uid).orElseThrow());
        return new EarlyAdmission() {
            @Override
            public CompletionStage<Bound> readBound() {
                return early.thenCompose(EarlyAdmission::readBound);
            }

            @Override
            public CompletionStage<Boolean> mayUseClock(Duration watchedFor) {
                return early.thenCompose(it -> it.mayUseClock(watchedFor));
            }
        };
    }

    /**
     * Hands the running quarantine timers over to the reconciler once this replica is the leader. The time that has
     * already elapsed counts, so a quarantine may end immediately.
     */
    synchronized void handOverToReconciler(Function<String, Optional<EarlyAdmission>> earlyEndPolicies) {
        isStopped = true;
        watchedSet = null;
        futureEarlyQuarantineEndPoliciesOfLeader.complete(earlyEndPolicies);
    }

    /**
     * Stops timing the quarantines and discards the elapsed time. Does nothing once the reconciler has taken the timers
     * over.
     */
    synchronized void pause() {
        if (watchedSet != null) {
            nodeClient.watchQuarantine(watchedSet.set, Set.of(), _ -> Optional.empty(), watchedSet.credentials);
            watchedSet = null;
        }
    }

    /** Stops monitoring like {@link #pause}, and prevents it from starting again. */
    synchronized void stop() {
        isStopped = true;
        pause();
    }
}
