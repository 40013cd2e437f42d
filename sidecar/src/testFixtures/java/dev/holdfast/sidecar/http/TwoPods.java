package dev.holdfast.sidecar.http;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;

/** Base class that gives all tests of a class the same two pods. Each test must release its keys. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class TwoPods {

    ApiFixture pods;

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture();
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }
}
