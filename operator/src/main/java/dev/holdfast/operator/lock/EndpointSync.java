package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.DefaultContext;
import io.javaoperatorsdk.operator.processing.Controller;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Points the Services and holder labels of all locks at their holders while the operator has no active leader, so that
 * traffic follows a failover even then. It reads the informer caches of this replica's lock controller, which is not
 * reconciling yet. It makes no calls to Redis and writes no status. Not thread-safe.
 */
public final class EndpointSync {

    private static final Logger log = LoggerFactory.getLogger(EndpointSync.class);

    /**
     * The maximum number of locks that one call of {@link #syncEndpoints} syncs in parallel. It equals the number of
     * concurrent reconciliations, so that a sync needs no more memory than they do.
     */
    private static final int MAX_LOCKS_PER_SYNC_BATCH = 32;

    private final Controller<DistributedLock> lockController;
    private final LockReconciler reconciler;
    /** The resource versions of each lock's pods at its last successful sync, by lock uid. */
    private final Map<String, Set<String>> syncedPodVersionsByLockUid = new HashMap<>();
    /**
     * The number of consecutive failed syncs, by lock uid. Failing locks go last, so that they do not starve the
     * others.
     */
    private final Map<String, Integer> failureCountsByLockUid = new HashMap<>();

    /**
     * A lock whose pods have changed since its last sync.
     *
     * @param hasHolderChanged whether the pods with the holder label differ from the pods that hold the lock
     */
    private record ChangedLock(DistributedLock lock, Set<String> podVersions, boolean hasHolderChanged) {

        String uid() {
            return lock.getMetadata().getUid();
        }
    }

    /**
     * Creates an instance that has synced no lock yet.
     *
     * @param lockController the reconciler's controller, whose caches must have synced
     */
    public EndpointSync(Controller<DistributedLock> lockController, LockReconciler reconciler) {
        this.lockController = lockController;
        this.reconciler = reconciler;
    }

    /**
     * Syncs one batch of the locks whose pods have changed since their last sync, starting with those that have a new
     * holder. Blocks until the API server has responded.
     *
     * @return false if a lock could not be synced; a later call retries it
     */
    public boolean syncEndpoints() throws InterruptedException {
        List<ChangedLock> changes = lockController
                .getEventSourceManager()
                .getControllerEventSource()
                .list()
                // Shard owners have neither a holder label nor a Service.
                .filter(lock -> lock.getSpec().mode() != Mode.Shards)
                .flatMap(lock -> detectChange(lock).stream())
                .sorted(Comparator.comparing(
                                (ChangedLock changedLock) -> failureCountsByLockUid.getOrDefault(changedLock.uid(), 0))
                        .thenComparing(changedLock -> !changedLock.hasHolderChanged))
                .limit(MAX_LOCKS_PER_SYNC_BATCH)
                .toList();
        List<Future<Boolean>> results;
        try (ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("holder-sweep").factory())) {
            results = threads.invokeAll(changes.stream()
                    .<Callable<Boolean>>map(changedLock -> () -> syncLock(changedLock.lock))
                    .toList());
        }
        boolean allSucceeded = true;
        for (int i = 0; i < changes.size(); i++) {
            ChangedLock changedLock = changes.get(i);
            if (results.get(i).resultNow()) {
                syncedPodVersionsByLockUid.put(changedLock.uid(), changedLock.podVersions);
                failureCountsByLockUid.remove(changedLock.uid());
            } else {
                failureCountsByLockUid.merge(changedLock.uid(), 1, Integer::sum);
                allSucceeded = false;
            }
        }
        return allSucceeded;
    }

    /** Detects a change of the lock's pods since its last sync. Empty if there is none. */
    private Optional<ChangedLock> detectChange(DistributedLock lock) {
        String name = lock.getMetadata().getName();
        List<Pod> pods = reconcileContextFor(lock)
                .getSecondaryResourcesAsStream(Pod.class)
                .toList();
        Set<String> podVersions = podVersions(pods.stream());
        if (podVersions.equals(syncedPodVersionsByLockUid.get(lock.getMetadata().getUid()))) {
            return Optional.empty();
        }
        Set<String> labelled = podVersions(
                pods.stream().filter(pod -> pod.getMetadata().getLabels().containsKey(PodContract.holderLabel(name))));
        Set<String> holding = podVersions(LockHolders.of(name, pods).holderPods().stream());
        return Optional.of(new ChangedLock(lock, podVersions, !labelled.equals(holding)));
    }

    private static Set<String> podVersions(Stream<Pod> pods) {
        return pods.map(pod -> pod.getMetadata().getResourceVersion()).collect(toUnmodifiableSet());
    }

    private boolean syncLock(DistributedLock lock) {
        try {
            reconciler.syncEndpoints(lock, reconcileContextFor(lock));
            return true;
        } catch (RuntimeException e) {
            log.atWarn()
                    .addKeyValue("lock", lock.getMetadata().getName())
                    .addKeyValue("namespace", lock.getMetadata().getNamespace())
                    .addKeyValue("cause", String.valueOf(e.getMessage()))
                    .log("cannot show the holder of a lock; the operator tries again");
            return false;
        }
    }

    private Context<DistributedLock> reconcileContextFor(DistributedLock lock) {
        return new DefaultContext<>(null, lockController, lock, false, false);
    }
}
