package dev.holdfast.conformance;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** The locks in memory of Go, Python and Node behave like sidecars. Those of Java share a contract with its client. */
@Tag("thorough")
@Timeout(150)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class InMemoryTest implements CurrentClientsContract {
    private Map<String, List<String>> drivers;
    private LanguageClients pods;

    @BeforeAll
    @Timeout(900)
    void build() throws Exception {
        drivers = Driver.build();
        drivers.remove("java");
        start();
    }

    private void start() throws IOException {
        pods = new InMemoryPods(drivers);
        pods.warmUp();
    }

    @BeforeEach
    void replaceBrokenPods() throws IOException {
        if (!pods.isReusable()) {
            pods.close();
            start();
        }
    }

    @AfterAll
    void stop() throws IOException {
        pods.close();
    }

    @Override
    public LanguageClients languages() {
        return pods;
    }
}
