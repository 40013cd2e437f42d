package dev.holdfast.operator;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import io.fabric8.kubernetes.client.informers.SharedIndexInformer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Watches locks and their configuration Secrets, and records when each result of the operator first becomes visible.
 */
final class StatusWatch implements AutoCloseable {

    private final Map<String, Long> firstSeenAt = new ConcurrentHashMap<>();
    private final Map<String, Boolean> ready = new ConcurrentHashMap<>();
    private final Map<String, Boolean> degraded = new ConcurrentHashMap<>();
    private final SharedIndexInformer<DistributedLock> locks;
    private final SharedIndexInformer<Secret> configurations;

    StatusWatch(KubernetesClient client) {
        this.locks = client.resources(DistributedLock.class).inAnyNamespace().inform(each(this::onLock));
        this.configurations = client.secrets().inAnyNamespace().inform(each(this::onSecret));
    }

    private static <T extends HasMetadata> ResourceEventHandler<T> each(Consumer<T> handler) {
        return new ResourceEventHandler<>() {
            @Override
            public void onAdd(T object) {
                handler.accept(object);
            }

            @Override
            public void onUpdate(T before, T now) {
                handler.accept(now);
            }

            @Override
            public void onDelete(T object, boolean isFinalStateUnknown) {}
        };
    }

    private void onLock(DistributedLock lock) {
        long now = System.nanoTime();
        if (lock.getStatus() == null || !lock.getMetadata().getNamespace().startsWith("scale-")) {
            return;
        }
        String key =
                lock.getMetadata().getNamespace() + '/' + lock.getMetadata().getName();
        if (lock.getStatus().holder() != null) {
            firstSeenAt.putIfAbsent(key + '#' + lock.getStatus().holder().fencingToken(), now);
        }
        ready.put(key, lock.getStatus().conditions().stream().anyMatch(StatusWatch::isReady));
        degraded.put(key, lock.getStatus().degradedPods() != null);
    }

    private static boolean isReady(Condition condition) {
        return condition.getType().equals("Ready") && condition.getStatus().equals("True");
    }

    private void onSecret(Secret secret) {
        long now = System.nanoTime();
        String name = secret.getMetadata().getName().replaceAll("^holdfast-|-lock$", "");
        String text = SecretStore.decodedValue(secret, name + ".json");
        if (!text.isEmpty()) {
            String lease = text.replaceAll("(?s).*\"leaseDuration\" : \"(\\w+)\".*", "$1");
            firstSeenAt.putIfAbsent(secret.getMetadata().getNamespace() + '/' + name + '=' + lease, now);
        }
    }

    long ready() {
        return ready.values().stream().filter(it -> it).count();
    }

    /**
     * The number of locks whose status names a degraded pod. The pods of a {@link ScaledCluster} never renew, so the
     * operator has more to write until this includes all of their locks.
     */
    long degraded() {
        return degraded.values().stream().filter(it -> it).count();
    }

    boolean hasSeen(String key) {
        return firstSeenAt.containsKey(key);
    }

    long firstSeenTime(String key) {
        return firstSeenAt.getOrDefault(key, Long.MAX_VALUE);
    }

    @Override
    public void close() {
        locks.close();
        configurations.close();
    }
}
