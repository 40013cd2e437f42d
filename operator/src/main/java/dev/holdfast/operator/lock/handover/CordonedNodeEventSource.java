package dev.holdfast.operator.lock.handover;

import dev.holdfast.crds.DistributedLock;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import io.fabric8.kubernetes.client.informers.SharedIndexInformer;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.inbound.SimpleInboundEventSource;
import java.net.HttpURLConnection;
import java.time.Clock;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the cordoned Kubernetes nodes, and triggers a reconciliation of the locks that have pods on a node whose
 * cordon changes. A field selector keeps all other nodes out of the watch. Thread-safe.
 *
 * <p>If the operator lacks the permission to watch nodes, none counts as cordoned. An informer of the Operator SDK
 * would stop the operator in that case, so this class runs its own.
 */
public final class CordonedNodeEventSource extends SimpleInboundEventSource<DistributedLock> {

    private static final Logger log = LoggerFactory.getLogger(CordonedNodeEventSource.class);

    /**
     * The delay before the watch is retried after a 403 response. It is long because each refusal is logged, and
     * permissions rarely change.
     */
    private static final Duration FORBIDDEN_RETRY_DELAY = Duration.ofMinutes(10);

    private static final long INITIAL_SYNC_TIMEOUT_SECONDS = 10;
    private static final long PAGE_SIZE = 50;

    private final KubernetesClient client;
    private final Clock wallClock;
    private final LongSupplier nanoClock;
    private final Function<String, Stream<ResourceID>> locksOnKubernetesNode;

    /**
     * The cordon state by Kubernetes node name. An uncordoned node's entry is needed only for {@link
     * CordonState#HANDOVER_DELAY_AFTER_CORDON_CHANGE}, and is then discarded.
     */
    private final Map<String, CordonState> cordonStateByNodeName = new ConcurrentHashMap<>();

    /**
     * The informer whose watch is established, or null. An informer that could only list is not used, because its
     * result would soon be stale.
     */
    private volatile @Nullable SharedIndexInformer<Node> activeInformer;

    /** The most recently started informer, or null once it has stopped. Guarded by this, like {@link #lastWatchAttemptNanos}. */
    private @Nullable SharedIndexInformer<Node> latestInformer;

    private long lastWatchAttemptNanos;

    public CordonedNodeEventSource(
            KubernetesClient client,
            Clock wallClock,
            LongSupplier nanoClock,
            Function<String, Stream<ResourceID>> locksOnKubernetesNode) {
        super("cordoned-machines");
        this.client = client;
        this.wallClock = wallClock;
        this.nanoClock = nanoClock;
        this.locksOnKubernetesNode = locksOnKubernetesNode;
    }

    /**
     * Starts the watch and waits up to ten seconds for the initial list, so that the first reconciliation moves no lock
     * to a cordoned node.
     */
    @Override
    public void start() {
        super.start();
        startWatch()
                .completeOnTimeout(false, INITIAL_SYNC_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .join();
    }

    /** Returns the cordon state of the pod's Kubernetes node. Does not block. */
    public CordonState cordonStateOf(Pod pod) {
        if (activeInformer == null) {
            retryWatchIfDue();
        }
        String kubernetesNode = pod.getSpec().getNodeName();
        return kubernetesNode == null ? CordonState.NONE : refreshCordonState(kubernetesNode);
    }

    /**
     * Returns a node's cordon state from the informer's store, and records the time if it has changed. Reconciliations
     * call this too, because the informer updates its store before it calls the event handlers.
     */
    private CordonState refreshCordonState(String kubernetesNode) {
        CordonState cordonState = cordonStateByNodeName.compute(kubernetesNode, (_, last) -> {
            SharedIndexInformer<Node> informer = activeInformer;
            boolean isSet = informer != null && informer.getStore().getByKey(kubernetesNode) != null;
            return isSet == (last != null && last.isCordoned()) ? last : new CordonState(isSet, wallClock.instant());
        });
        return Objects.requireNonNullElse(cordonState, CordonState.NONE);
    }

    private synchronized void retryWatchIfDue() {
        if (isRunning()
                && latestInformer == null
                && nanoClock.getAsLong() - lastWatchAttemptNanos >= FORBIDDEN_RETRY_DELAY.toNanos()) {
            var _ = startWatch();
        }
    }

    /** Starts a new informer. The future completes with whether its watch was established. */
    private synchronized CompletableFuture<Boolean> startWatch() {
        SharedIndexInformer<Node> informer = client.nodes()
                .withField("spec.unschedulable", "true")
                .withLimit(PAGE_SIZE)
                .runnableInformer(0)
                .exceptionHandler((_, failure) -> !isForbidden(failure))
                .addEventHandler(new CordonEventHandler());
        latestInformer = informer;
        lastWatchAttemptNanos = nanoClock.getAsLong();
        var _ = informer.stopped().whenComplete((_, failure) -> onInformerStopped(failure));
        return informer.start()
                .handle((_, failure) -> {
                    if (failure == null) {
                        activeInformer = informer;
                        informer.getStore().listKeys().forEach(this::onCordonChanged);
                    }
                    return failure == null;
                })
                .toCompletableFuture();
    }

    private synchronized void onInformerStopped(@Nullable Throwable failure) {
        activeInformer = null;
        latestInformer = null;
        if (failure != null && isRunning()) {
            log.warn("the operator has no right to list and watch Kubernetes nodes, so locks stay on cordoned nodes; to"
                    + " change that, give the operator the chart's ClusterRole holdfast-operator-machines; the operator tries again in "
                    + FORBIDDEN_RETRY_DELAY.toMinutes() + " minutes");
        }
    }

    private static boolean isForbidden(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof KubernetesClientException refusal
                    && refusal.getCode() == HttpURLConnection.HTTP_FORBIDDEN) {
                return true;
            }
        }
        return false;
    }

    private void onCordonChanged(String kubernetesNode) {
        cordonStateByNodeName
                .values()
                .removeIf(cordonState -> !cordonState.isCordoned()
                        && cordonState.handoverAllowedAt().isBefore(wallClock.instant()));
        refreshCordonState(kubernetesNode);
        if (isRunning()) {
            locksOnKubernetesNode.apply(kubernetesNode).distinct().forEach(this::propagateEvent);
        }
    }

    @Override
    public void stop() {
        super.stop();
        SharedIndexInformer<Node> informer;
        synchronized (this) {
            informer = latestInformer;
        }
        if (informer != null) {
            informer.stop();
        }
    }

    /**
     * Handles the informer's events. A node is added when it is cordoned, and removed when it is uncordoned or deleted.
     */
    private final class CordonEventHandler implements ResourceEventHandler<Node> {

        @Override
        public void onAdd(Node kubernetesNode) {
            onCordonChanged(kubernetesNode.getMetadata().getName());
        }

        @Override
        public void onUpdate(Node before, Node updated) {}

        @Override
        public void onDelete(Node kubernetesNode, boolean isFinalStateUnknown) {
            onCordonChanged(kubernetesNode.getMetadata().getName());
        }
    }
}
