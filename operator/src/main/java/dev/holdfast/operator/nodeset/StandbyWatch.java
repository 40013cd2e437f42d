package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.EarlyAdmission;
import dev.holdfast.redlock.redis.NodeUser;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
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
 * Lets a standby watch the quarantines of the cluster's Redis while the leader is lost. A quarantine counts from when a
 * process first sees it, so after a reboot it would otherwise begin only when the old leader's Lease has expired. The
 * standby only counts the time. It ends no quarantine early before it leads. Thread-safe.
 */
final class StandbyWatch {

    private final NodeClient nodes;
    private final CompletableFuture<Function<String, Optional<EarlyAdmission>>> ofLeader = new CompletableFuture<>();
    private @Nullable Watched watched;
    private boolean hasEnded;

    private record Watched(RedisNodeSet set, Credentials credentials) {}

    StandbyWatch(NodeClient nodes) {
        this.nodes = nodes;
    }

    /** Watches the set and those of its logical sets on which a node has no vote. Blocks for the nodes. */
    void watch(RedisNodeSet set, Secret ofNodes) {
        Credentials credentials = NodeFiles.credentials(ofNodes);
        List<String> uids = Stream.concat(
                        Stream.of(set.getMetadata().getUid()),
                        NodeFiles.read(Optional.of(ofNodes)).users().stream()
                                .filter(user -> !user.passwordHashes().isEmpty())
                                .map(NodeUser::uid))
                .toList();
        Set<String> withoutVote = new HashSet<>();
        for (Outcome<Set<String>> node : nodes.shared(set, credentials, it -> it.voting(uids))) {
            if (node instanceof Outcome.Done(Set<String> voting)) {
                uids.stream().filter(uid -> !voting.contains(uid)).forEach(withoutVote::add);
            }
        }
        synchronized (this) {
            if (!hasEnded) {
                watched = new Watched(set, credentials);
                nodes.watchQuarantine(set, withoutVote, uid -> Optional.of(onceLeading(uid)), credentials);
            }
        }
    }

    private EarlyAdmission onceLeading(String uid) {
        CompletableFuture<EarlyAdmission> early =
                ofLeader.thenApply(all -> all.apply(uid).orElseThrow());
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

    /** This replica leads, and goes on with the time that has been counted. So a quarantine may end at once. */
    synchronized void handOver(Function<String, Optional<EarlyAdmission>> early) {
        hasEnded = true;
        watched = null;
        ofLeader.complete(early);
    }

    /** Forgets the time that has been counted, unless it was handed over. */
    synchronized void pause() {
        if (watched != null) {
            nodes.watchQuarantine(watched.set, Set.of(), _ -> Optional.empty(), watched.credentials);
            watched = null;
        }
    }

    /** Like {@link #pause}, but for good. */
    synchronized void end() {
        hasEnded = true;
        pause();
    }
}
