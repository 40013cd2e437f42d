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
 * Shows the holders of all locks in Services and labels, from the caches of loops that do not reconcile. It calls no
 * Redis node and writes no status. Not thread-safe.
 */
public final class HolderSweep {

    private static final Logger log = LoggerFactory.getLogger(HolderSweep.class);

    /** As many as the loops reconcile at a time, so that a sweep needs no more memory than they do. */
    private static final int AT_A_TIME = 32;

    private final Controller<DistributedLock> locks;
    private final LockReconciler reconciler;
    /** The versions of the pods that each lock had when it was last shown, by the lock's uid. */
    private final Map<String, Set<String>> shown = new HashMap<>();
    /** How often each lock could not be shown. Such locks must not keep the others waiting. */
    private final Map<String, Integer> failures = new HashMap<>();

    /** @param hasMoved whether the labels name other pods than those that hold */
    private record Change(DistributedLock lock, Set<String> versions, boolean hasMoved) {

        String uid() {
            return lock.getMetadata().getUid();
        }
    }

    /** @param locks the controller of that reconciler, with filled caches */
    public HolderSweep(Controller<DistributedLock> locks, LockReconciler reconciler) {
        this.locks = locks;
        this.reconciler = reconciler;
    }

    /**
     * Shows some of the locks whose pods have changed since they were last shown, and first those with a new holder.
     * Blocks until the API server has answered.
     *
     * @return false if a lock could not be shown; a later call tries it again
     */
    public boolean showChanges() throws InterruptedException {
        List<Change> changes = locks.getEventSourceManager()
                .getControllerEventSource()
                .list()
                // No label and no Service shows the owners of shards.
                .filter(lock -> lock.getSpec().mode() != Mode.Shards)
                .flatMap(lock -> change(lock).stream())
                .sorted(Comparator.comparing((Change change) -> failures.getOrDefault(change.uid(), 0))
                        .thenComparing(change -> !change.hasMoved))
                .limit(AT_A_TIME)
                .toList();
        List<Future<Boolean>> results;
        try (ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("holder-sweep").factory())) {
            results = threads.invokeAll(changes.stream()
                    .<Callable<Boolean>>map(change -> () -> show(change.lock))
                    .toList());
        }
        boolean isWell = true;
        for (int i = 0; i < changes.size(); i++) {
            Change change = changes.get(i);
            if (results.get(i).resultNow()) {
                shown.put(change.uid(), change.versions);
                failures.remove(change.uid());
            } else {
                failures.merge(change.uid(), 1, Integer::sum);
                isWell = false;
            }
        }
        return isWell;
    }

    /** Empty if the lock's pods are as they were when it was last shown. */
    private Optional<Change> change(DistributedLock lock) {
        String name = lock.getMetadata().getName();
        List<Pod> pods = context(lock).getSecondaryResourcesAsStream(Pod.class).toList();
        Set<String> versions = versions(pods.stream());
        if (versions.equals(shown.get(lock.getMetadata().getUid()))) {
            return Optional.empty();
        }
        Set<String> labelled = versions(
                pods.stream().filter(pod -> pod.getMetadata().getLabels().containsKey(PodContract.holderLabel(name))));
        Set<String> holding = versions(LockHolders.of(name, pods).pods().stream());
        return Optional.of(new Change(lock, versions, !labelled.equals(holding)));
    }

    private static Set<String> versions(Stream<Pod> pods) {
        return pods.map(pod -> pod.getMetadata().getResourceVersion()).collect(toUnmodifiableSet());
    }

    private boolean show(DistributedLock lock) {
        try {
            reconciler.showHolders(lock, context(lock));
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

    private Context<DistributedLock> context(DistributedLock lock) {
        return new DefaultContext<>(null, locks, lock, false, false);
    }
}
