package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import io.javaoperatorsdk.operator.api.reconciler.Constants;
import io.javaoperatorsdk.operator.api.reconciler.RetryInfo;
import io.javaoperatorsdk.operator.processing.Controller;
import io.javaoperatorsdk.operator.processing.GroupVersionKind;
import io.javaoperatorsdk.operator.processing.event.Event;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.controller.ResourceEvent;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;

/**
 * Records the Operator SDK's metrics for one instance of the reconcile loops. It replaces the SDK's implementation,
 * because the manual lists these names for dashboards and alerts, and they must not change when the SDK renames its own.
 * Thread-safe.
 */
final class ReconcileMetrics implements Metrics {

    private static final String METRIC_PREFIX = "operator.sdk.";
    private static final String RUNNING_GAUGE_PREFIX = "reconciliations.executions.";
    private static final String QUEUE_SIZE_GAUGE_PREFIX = "reconciliations.queue.size.";

    private final MeterRegistry registry;
    private final Map<String, AtomicInteger> runningCountByController = new ConcurrentHashMap<>();

    /**
     * The queued resources, by controller name. A plain counter would drift, because SDK versions differ in what they
     * report for a resource that is deleted while it is queued.
     */
    private final Map<String, Set<ResourceID>> queuedByController = new ConcurrentHashMap<>();

    ReconcileMetrics(MeterRegistry registry) {
        this.registry = registry;
    }

    @Override
    public void controllerRegistered(Controller<? extends HasMetadata> controller) {
        Tags kind = Tags.of("kind", controller.getAssociatedGroupVersionKind().getKind());
        String name = controller.getConfiguration().getName();
        for (String prefix : new String[] {RUNNING_GAUGE_PREFIX, QUEUE_SIZE_GAUGE_PREFIX}) {
            // Remove the gauge that the previous reconcile loops registered, because it would otherwise stay at its
            // last value.
            registry.find(METRIC_PREFIX + prefix + name).gauges().forEach(registry::remove);
        }
        registry.gauge(METRIC_PREFIX + RUNNING_GAUGE_PREFIX + name, kind, runningCount(name));
        registry.gaugeCollectionSize(METRIC_PREFIX + QUEUE_SIZE_GAUGE_PREFIX + name, kind, queuedResources(name));
    }

    @Override
    public void eventReceived(Event event, Map<String, Object> metadata) {
        String action =
                event instanceof ResourceEvent change ? change.getAction().name() : "UNKNOWN";
        incrementCounter("events.received", metadata, "event", event.getClass().getSimpleName(), "action", action);
    }

    @Override
    public void cleanupDone(ResourceID resource, Map<String, Object> metadata) {
        incrementCounter("events.delete", metadata);
        queuedResources(metadata).remove(resource);
    }

    @Override
    public void reconciliationSubmitted(HasMetadata resource, RetryInfo retry, Map<String, Object> metadata) {
        incrementCounter("reconciliations.started", metadata);
        queuedResources(metadata).add(ResourceID.fromResource(resource));
    }

    @Override
    public void reconciliationSucceeded(HasMetadata resource, Map<String, Object> metadata) {
        incrementCounter("reconciliations.success", metadata);
        queuedResources(metadata).remove(ResourceID.fromResource(resource));
    }

    @Override
    public void reconciliationFailed(
            HasMetadata resource, RetryInfo retry, Exception failure, Map<String, Object> metadata) {
        incrementCounter(
                "reconciliations.failed",
                metadata,
                "exception",
                unwrapCause(failure).getClass().getSimpleName());
        queuedResources(metadata).remove(ResourceID.fromResource(resource));
    }

    /** Returns the direct cause, if there is one, because Fabric8 wraps all network failures in one exception class. */
    private static Throwable unwrapCause(Throwable failure) {
        return Objects.requireNonNullElse(failure.getCause(), failure);
    }

    @Override
    public <T> T timeControllerExecution(ControllerExecution<T> execution) throws Exception {
        String name = METRIC_PREFIX + "controllers.execution." + execution.name();
        Tags controller = Tags.of("controller", execution.controllerName());
        Timer timer = Timer.builder(name)
                .tags(controller)
                .serviceLevelObjectives(LongStream.of(5, 20, 100, 500, 1_000, 5_000, 30_000)
                        .mapToObj(Duration::ofMillis)
                        .toArray(Duration[]::new))
                .register(registry);
        AtomicInteger running = runningCount(execution.controllerName());
        running.incrementAndGet();
        try {
            T result = timer.recordCallable(execution::execute);
            registry.counter(name + ".success", controller.and("type", execution.successTypeName(result)))
                    .increment();
            return result;
        } catch (Exception e) {
            registry.counter(
                            name + ".failure",
                            controller.and(
                                    "exception", unwrapCause(e).getClass().getSimpleName()))
                    .increment();
            throw e;
        } finally {
            running.decrementAndGet();
        }
    }

    private AtomicInteger runningCount(String controller) {
        return runningCountByController.computeIfAbsent(controller, _ -> new AtomicInteger());
    }

    private Set<ResourceID> queuedResources(Map<String, Object> metadata) {
        return queuedResources(String.valueOf(metadata.get(Constants.CONTROLLER_NAME)));
    }

    private Set<ResourceID> queuedResources(String controller) {
        return queuedByController.computeIfAbsent(controller, _ -> ConcurrentHashMap.newKeySet());
    }

    private void incrementCounter(String name, Map<String, Object> metadata, String... tags) {
        var type = (GroupVersionKind) Objects.requireNonNull(metadata.get(Constants.RESOURCE_GVK_KEY));
        registry.counter(METRIC_PREFIX + name, Tags.of(tags).and("kind", type.getKind()))
                .increment();
    }
}
