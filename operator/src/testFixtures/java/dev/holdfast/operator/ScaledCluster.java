package dev.holdfast.operator;

import dev.holdfast.crds.DistributedLock;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/**
 * A fixture for scale tests, with many locks in many namespaces. Each lock is held by its own pod, and some have a
 * Service.
 */
final class ScaledCluster implements AutoCloseable {

    static final int NAMESPACES = 50;
    static final int LOCKS_PER_NAMESPACE = 20;
    static final int LOCKS = NAMESPACES * LOCKS_PER_NAMESPACE;

    private static final int THREADS = 16;

    private final KubernetesClient client;
    private final List<TestNamespace> namespaces;
    private final ExecutorService threads = Executors.newFixedThreadPool(THREADS);

    ScaledCluster(KubernetesClient client, int namespaces) {
        this.client = client;
        this.namespaces = IntStream.range(0, namespaces)
                .mapToObj(i -> TestNamespace.create(client, "scale-" + i))
                .toList();
    }

    /** A lock and the pod that holds it. */
    record HeldLock(TestNamespace namespace, String name, String pod) {

        void hold(long token) {
            String patch = """
                    {"metadata":{"annotations":{"fencing-token.holdfast.dev/%1$s":"%2$d"}},
                     "status":{"conditions":[{"type":"holdfast.dev/%1$s","status":"True","reason":"Held",
                      "message":"holds it","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}""".formatted(name, token);
            namespace
                    .client()
                    .pods()
                    .inNamespace(namespace.name())
                    .withName(pod)
                    .subresource("status")
                    .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), patch);
        }

        void lease(int seconds) {
            namespace
                    .client()
                    .resources(DistributedLock.class)
                    .inNamespace(namespace.name())
                    .withName(name)
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"spec\":{\"leaseDuration\":\"" + seconds + "s\"}}");
        }
    }

    HeldLock lock(int number) {
        String name = "lock-" + number % LOCKS_PER_NAMESPACE;
        return new HeldLock(namespaces.get(number / LOCKS_PER_NAMESPACE), name, "app-" + number % LOCKS_PER_NAMESPACE);
    }

    void createLocks() throws InterruptedException, ExecutionException {
        inParallel(LOCKS, number -> {
            HeldLock lock = lock(number);
            boolean hasService = number % 10 == 0;
            lock.namespace()
                    .createLockOnCluster(
                            lock.name(), hasService ? "{exposure: {service: {ports: [{port: 80}]}}}" : "{}");
        });
    }

    void startPods() throws InterruptedException, ExecutionException {
        inParallel(LOCKS, number -> {
            HeldLock lock = lock(number);
            lock.namespace().pods().create(lock.pod(), "10.1." + number / 250 + '.' + number % 250, lock.name());
            lock.hold(1);
        });
    }

    /** Creates the locks with these numbers, each with a holder and a standby. The API server has too few addresses for their Services. */
    void createWithStandbys(int from, int until) throws InterruptedException, ExecutionException {
        inParallel(until - from, i -> {
            int number = from + i;
            HeldLock lock = lock(number);
            String host = number / 250 + "." + number % 250;
            lock.namespace().createLockOnCluster(lock.name(), "{}");
            lock.namespace().pods().create(lock.pod(), "10.1." + host, lock.name());
            lock.hold(1);
            lock.namespace().pods().create(lock.pod() + "-standby", "10.2." + host, lock.name());
            lock.namespace().pods().reportCampaigning(lock.pod() + "-standby", lock.name());
        });
    }

    /** Makes each new StatefulSet ready, like its controller. */
    void runNodes() {
        client.resources(StatefulSet.class).inAnyNamespace().inform(new ResourceEventHandler<>() {
            @Override
            public void onAdd(StatefulSet set) {
                if (set.getStatus() == null || set.getStatus().getReadyReplicas() == null) {
                    threads.execute(
                            () -> new TestNamespace(client, set.getMetadata().getNamespace())
                                    .makeReady(set.getMetadata().getName()));
                }
            }

            @Override
            public void onUpdate(StatefulSet before, StatefulSet now) {}

            @Override
            public void onDelete(StatefulSet set, boolean isFinalStateUnknown) {}
        });
    }

    void inParallel(int times, IntConsumer action) throws InterruptedException, ExecutionException {
        List<Future<?>> pending = new ArrayList<>();
        for (int i = 0; i < times; i++) {
            int number = i;
            pending.add(threads.submit(() -> action.accept(number)));
        }
        for (Future<?> each : pending) {
            each.get();
        }
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
