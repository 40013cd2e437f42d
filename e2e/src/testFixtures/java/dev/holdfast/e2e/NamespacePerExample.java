package dev.holdfast.e2e;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/** Base class for tests that run each example in its own namespace. */
@TestInstance(Lifecycle.PER_CLASS)
abstract class NamespacePerExample {

    final Measurements measurements = new Measurements();
    final Installation installation;

    /** The namespace of the current example. */
    Kube kube;

    NamespacePerExample(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("examples");
    }

    @BeforeAll
    void install() {
        installation.install();
    }

    /** Creates the namespace for an example. */
    void createNamespace(String name) {
        kube.close();
        kube = installation.namespace(name);
    }

    @AfterEach
    void clear() {
        kube.deleteNamespaceAndAwaitPods();
    }

    @AfterAll
    void printResults() {
        System.out.println(measurements);
        kube.close();
    }
}
