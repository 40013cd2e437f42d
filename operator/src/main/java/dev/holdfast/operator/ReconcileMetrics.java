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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;

/**
 * The metrics of one set of reconcile loops. Their names are released, and the Operator SDK has changed its own since.
 * Thread-safe.
 */
final class ReconcileMetrics implements Metrics {

    private static final String PREFIX = "operator.sdk.";
    private static final String RUNNING = "reconciliations.executions.";
    private static final String QUEUED = "reconciliations.queue.size.";

    private final MeterRegistry registry;
    private final Map<String, AtomicInteger> gauges = new ConcurrentHashMap<>();

    ReconcileMetrics(MeterRegistry registry) {
        this.registry = registry;
    }

    @Override
    public void controllerRegistered(Controller<? extends HasMetadata> controller) {
        Tags kind = Tags.of("kind", controller.getAssociatedGroupVersionKind().getKind());
        for (String prefix : new String[] {RUNNING, QUEUED}) {
            String name = prefix + controller.getConfiguration().getName();
            // A gauge of earlier loops would keep its last value.
            registry.find(PREFIX + name).gauges().forEach(registry::remove);
            registry.gauge(PREFIX + name, kind, gauge(name));
        }
    }

    @Override
    public void eventReceived(Event event, Map<String, Object> metadata) {
        String action =
                event instanceof ResourceEvent change ? change.getAction().name() : "UNKNOWN";
        count("events.received", metadata, "event", event.getClass().getSimpleName(), "action", action);
    }

    @Override
    public void cleanupDone(ResourceID resource, Map<String, Object> metadata) {
        count("events.delete", metadata);
    }

    @Override
    public void reconciliationSubmitted(HasMetadata resource, RetryInfo retry, Map<String, Object> metadata) {
        count("reconciliations.started", metadata);
        gauge(QUEUED + metadata.get(Constants.CONTROLLER_NAME)).incrementAndGet();
    }

    @Override
    public void reconciliationSucceeded(HasMetadata resource, Map<String, Object> metadata) {
        count("reconciliations.success", metadata);
    }

    @Override
    public void reconciliationFailed(
            HasMetadata resource, RetryInfo retry, Exception failure, Map<String, Object> metadata) {
        count(
                "reconciliations.failed",
                metadata,
                "exception",
                cause(failure).getClass().getSimpleName());
    }

    /** Fabric8 throws one class for all failures of the network, so the cause says more. */
    private static Throwable cause(Throwable failure) {
        return Objects.requireNonNullElse(failure.getCause(), failure);
    }

    @Override
    public void reconciliationFinished(HasMetadata resource, RetryInfo retry, Map<String, Object> metadata) {
        gauge(QUEUED + metadata.get(Constants.CONTROLLER_NAME)).decrementAndGet();
    }

    @Override
    public <T> T timeControllerExecution(ControllerExecution<T> execution) throws Exception {
        String name = PREFIX + "controllers.execution." + execution.name();
        Tags controller = Tags.of("controller", execution.controllerName());
        Timer timer = Timer.builder(name)
                .tags(controller)
                .serviceLevelObjectives(LongStream.of(5, 20, 100, 500, 1_000, 5_000, 30_000)
                        .mapToObj(Duration::ofMillis)
                        .toArray(Duration[]::new))
                .register(registry);
        AtomicInteger running = gauge(RUNNING + execution.controllerName());
        running.incrementAndGet();
        try {
            T result = timer.recordCallable(execution::execute);
            registry.counter(name + ".success", controller.and("type", execution.successTypeName(result)))
                    .increment();
            return result;
        } catch (Exception e) {
            registry.counter(
                            name + ".failure",
                            controller.and("exception", cause(e).getClass().getSimpleName()))
                    .increment();
            throw e;
        } finally {
            running.decrementAndGet();
        }
    }

    private AtomicInteger gauge(String name) {
        return gauges.computeIfAbsent(name, _ -> new AtomicInteger());
    }

    private void count(String name, Map<String, Object> metadata, String... tags) {
        var type = (GroupVersionKind) Objects.requireNonNull(metadata.get(Constants.RESOURCE_GVK_KEY));
        registry.counter(PREFIX + name, Tags.of(tags).and("kind", type.getKind()))
                .increment();
    }
}
