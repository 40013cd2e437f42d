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
public final class CordonedMachines extends SimpleInboundEventSource<DistributedLock> {

    private static final Logger log = LoggerFactory.getLogger(CordonedMachines.class);

    /**
     * The delay before the watch is retried after a 403 response. It is long because each refusal is logged, and
     * permissions rarely change.
     */
    private static final Duration ASK_AGAIN = Duration.ofMinutes(10);

    private static final long PATIENCE_SECONDS = 10;
    private static final long PAGE_SIZE = 50;

    private final KubernetesClient client;
    private final Clock wallClock;
    private final LongSupplier nanoClock;
    private final Function<String, Stream<ResourceID>> locksOnMachine;

    /** The cordon state by Kubernetes node name. An uncordoned node is kept only until that change has settled. */
    private final Map<String, Cordon> cordons = new ConcurrentHashMap<>();

    /**
     * The informer whose watch is established, or null. An informer that could only list is not used, because its
     * result would soon be stale.
     */
    private volatile @Nullable SharedIndexInformer<Node> watching;

    /** The most recently started informer, or null once it has stopped. Guarded by this, like {@link #asked}. */
    private @Nullable SharedIndexInformer<Node> latest;

    private long asked;

    public CordonedMachines(
            KubernetesClient client,
            Clock wallClock,
            LongSupplier nanoClock,
            Function<String, Stream<ResourceID>> locksOnMachine) {
        super("cordoned-machines");
        this.client = client;
        this.wallClock = wallClock;
        this.nanoClock = nanoClock;
        this.locksOnMachine = locksOnMachine;
    }

    /**
     * Starts the watch and waits for the initial list, so that the first reconciliation moves no lock to a cordoned
     * node.
     */
    @Override
    public void start() {
        super.start();
        watch().completeOnTimeout(false, PATIENCE_SECONDS, TimeUnit.SECONDS).join();
    }

    /** Returns the cordon state of the pod's Kubernetes node. Does not block. */
    public Cordon of(Pod pod) {
        if (watching == null) {
            askAgain();
        }
        String machine = pod.getSpec().getNodeName();
        return machine == null ? Cordon.NONE : observe(machine);
    }

    /**
     * Returns a node's cordon state from the informer's store, and records the time if it has changed. Reconciliations
     * call this too, because the informer updates its store before it calls the event handlers.
     */
    private Cordon observe(String machine) {
        Cordon cordon = cordons.compute(machine, (_, last) -> {
            SharedIndexInformer<Node> informer = watching;
            boolean isSet = informer != null && informer.getStore().getByKey(machine) != null;
            return isSet == (last != null && last.isSet()) ? last : new Cordon(isSet, wallClock.instant());
        });
        return Objects.requireNonNullElse(cordon, Cordon.NONE);
    }

    private synchronized void askAgain() {
        if (isRunning() && latest == null && nanoClock.getAsLong() - asked >= ASK_AGAIN.toNanos()) {
            var _ = watch();
        }
    }

    /** Starts a new informer. The future completes with whether its watch was established. */
    private synchronized CompletableFuture<Boolean> watch() {
        SharedIndexInformer<Node> informer = client.nodes()
                .withField("spec.unschedulable", "true")
                .withLimit(PAGE_SIZE)
                .runnableInformer(0)
                .exceptionHandler((_, failure) -> !isRefusal(failure))
                .addEventHandler(new CordonChanges());
        latest = informer;
        asked = nanoClock.getAsLong();
        var _ = informer.stopped().whenComplete((_, failure) -> ended(failure));
        return informer.start()
                .handle((_, failure) -> {
                    if (failure == null) {
                        watching = informer;
                        informer.getStore().listKeys().forEach(this::wake);
                    }
                    return failure == null;
                })
                .toCompletableFuture();
    }

    private synchronized void ended(@Nullable Throwable failure) {
        watching = null;
        latest = null;
        if (failure != null && isRunning()) {
            log.warn("the operator has no right to list and watch Kubernetes nodes, so locks stay on cordoned nodes; to"
                    + " change that, give the operator the chart's ClusterRole holdfast-operator-machines; the operator tries again in "
                    + ASK_AGAIN.toMinutes() + " minutes");
        }
    }

    private static boolean isRefusal(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof KubernetesClientException refusal
                    && refusal.getCode() == HttpURLConnection.HTTP_FORBIDDEN) {
                return true;
            }
        }
        return false;
    }

    private void wake(String machine) {
        cordons.values().removeIf(cordon -> !cordon.isSet() && cordon.settled().isBefore(wallClock.instant()));
        observe(machine);
        if (isRunning()) {
            locksOnMachine.apply(machine).distinct().forEach(this::propagateEvent);
        }
    }

    @Override
    public void stop() {
        super.stop();
        SharedIndexInformer<Node> informer;
        synchronized (this) {
            informer = latest;
        }
        if (informer != null) {
            informer.stop();
        }
    }

    /**
     * Handles the informer's events. A node is added when it is cordoned, and removed when it is uncordoned or deleted.
     */
    private final class CordonChanges implements ResourceEventHandler<Node> {

        @Override
        public void onAdd(Node machine) {
            wake(machine.getMetadata().getName());
        }

        @Override
        public void onUpdate(Node before, Node now) {}

        @Override
        public void onDelete(Node machine, boolean isFinalStateUnknown) {
            wake(machine.getMetadata().getName());
        }
    }
}
