package dev.holdfast.e2e;

import java.nio.file.Path;

/** A Kubernetes cluster that the tests may break. */
interface Cluster extends AutoCloseable {

    /** Returns a kubeconfig with all permissions. */
    Path kubeconfig();

    /** Loads an image into every node, so that pods need not pull it. */
    void load(Path imageTar);

    @Override
    void close();
}
