package dev.holdfast.e2e;

import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The chart in a cluster, with the images of this build. All test classes of a run share it. */
final class Installation implements AutoCloseable {

    static final String OPERATOR_NAMESPACE = "holdfast-system";

    /** The default number of operator replicas in the chart. */
    private static final int REPLICAS = 2;

    private final Cluster cluster;
    private final HelmRelease release;
    private final Set<Path> loaded = new HashSet<>();
    private @Nullable Map<String, ?> values;

    Installation(Cluster cluster) {
        this.cluster = cluster;
        this.release = new HelmRelease(cluster.kubeconfig(), OPERATOR_NAMESPACE, "holdfast");
    }

    Path kubeconfig() {
        return cluster.kubeconfig();
    }

    /** Creates an empty namespace for a test class. */
    Kube namespace(String name) {
        Kube kube = Kube.of(kubeconfig(), "holdfast-e2e-" + name);
        kube.createNamespace();
        return kube;
    }

    /** Returns the namespace of the operator and of the cluster's Redis. */
    Kube operator() {
        return Kube.of(kubeconfig(), OPERATOR_NAMESPACE);
    }

    /** Loads an image into every node. It loads each image once, because images do not change during a run. */
    void load(Path imageTar) {
        if (loaded.add(imageTar)) {
            cluster.load(imageTar);
        }
    }

    /** Installs the chart with its default values. Returns when the operator is ready. */
    void install() {
        install(Map.of());
    }

    /** Installs or upgrades the chart with these values and no others. */
    void install(Map<String, ?> values) {
        if (this.values == null) {
            reinstall(values);
        } else if (!values.equals(this.values)) {
            release.install(values);
            this.values = values;
            awaitNewOperator();
        }
    }

    /** Waits until the old replicas are gone. For some seconds they still answer the webhook, with the old values. */
    private void awaitNewOperator() {
        try (Kube operator = operator()) {
            new Operator(operator).scale(REPLICAS);
        }
    }

    /** Installs the chart again, with new Redis nodes. Some fields of a RedisNodeSet cannot change. */
    void reinstall(Map<String, ?> values) {
        uninstall();
        load(Project.imageTar("operator"));
        load(Project.imageTar("sidecar"));
        // An uninstall keeps the cluster's Redis, so that locks continue to work.
        try (Kube operator = operator()) {
            operator.deleteNamespace();
        }
        release.install(values);
        this.values = values;
    }

    /** Also deletes what an uninstall keeps: the cluster's Redis, and the resource definitions with all their objects. */
    void removeEverything() {
        uninstall();
        try (Kube operator = operator()) {
            // One by one. If a request deletes several definitions, their objects stay in etcd and return with them.
            for (String name : List.of("distributedlocks.holdfast.dev", "redisnodesets.holdfast.dev")) {
                operator.client()
                        .apiextensions()
                        .v1()
                        .customResourceDefinitions()
                        .withName(name)
                        .withTimeout(1, TimeUnit.MINUTES)
                        .delete();
            }
            operator.deleteNamespace();
        }
    }

    void uninstall() {
        if (values != null) {
            values = null;
            release.uninstall();
        }
    }

    @Override
    public void close() {
        uninstall();
        cluster.close();
    }
}
