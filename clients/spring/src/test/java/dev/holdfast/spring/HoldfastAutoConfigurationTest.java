package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.integration.support.locks.LockRegistry;

/** Tests the beans that the starter creates. */
class HoldfastAutoConfigurationTest {

    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
            // This tests Spring Boot 3. The example nightly-report uses Spring Boot 4.
            .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"));

    @Test
    void createsNoBeansWithoutASidecar() {
        application.run(context -> assertThat(context)
                .doesNotHaveBean(Holdfast.class)
                .doesNotHaveBean(LockRegistry.class)
                .doesNotHaveBean(HealthIndicator.class));
    }

    @Test
    void unknownPropertyGetsAWarning() {
        Logger logger = Logger.getLogger(MissingBeans.class.getName());
        List<Object> reported = new ArrayList<>();
        logger.setFilter(entry -> !reported.add(entry.getParameters()[0]));
        try {
            application
                    .withPropertyValues("holdfast.leaders=reports", "holdfast.lock=orders", "HOLDFAST_SLOT=0")
                    .run(context -> assertThat(reported).containsExactly("holdfast.leaders"));
        } finally {
            logger.setFilter(null);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " ", "false", "FALSE"})
    void addressThatIsBlankOrFalseCountsAsAbsent(String url) {
        application
                .withPropertyValues("holdfast.url=" + url, "holdfast.lock=orders")
                .run(context ->
                        assertThat(context).doesNotHaveBean(Holdfast.class).doesNotHaveBean(LockRegistry.class));
    }

    @ParameterizedTest
    @CsvSource({
        "defaults.enabled=false, other.enabled=true, false",
        "defaults.enabled=Off, other.enabled=true, false",
        "defaults.enabled=false, holdfast.enabled=true, true",
        "defaults.enabled=true, holdfast.enabled=false, false",
        "defaults.enabled=true, other.enabled=false, true"
    })
    void healthIsSwitchedAsThatOfSpringBoot(String first, String second, boolean exists) {
        ApplicationContextRunner switched = application
                .withBean(Holdfast.class, new InMemoryLocks()::pod)
                .withPropertyValues("holdfast.url=unused", "management.health." + first, "management.health." + second);
        for (String hidden : List.of("org.springframework.boot.health", "org.springframework.boot.actuate")) {
            switched.withClassLoader(new FilteredClassLoader(hidden))
                    .run(context -> assertThat(context.containsBean("holdfastHealthIndicator"))
                            .as("without " + hidden)
                            .isEqualTo(exists));
        }
    }

    @Test
    void createsClientLocksAndHealth() throws Exception {
        Duration lease = Duration.ofSeconds(10);
        try (RedisCluster cluster = new RedisCluster(3, lease);
                SidecarProcess sidecar = new SidecarProcess(
                        "pod-a", "reports", lease, cluster.set(), cluster.set().nodes(), Map.of(), List.of())) {
            application
                    .withPropertyValues("holdfast.url=" + sidecar.base(), "holdfast.lock=orders")
                    .run(context -> {
                        LockRegistry locks = context.getBean(LockRegistry.class);
                        int[] runs = new int[1];
                        locks.executeLocked("nightly", () -> {
                            runs[0]++;
                        });
                        assertThat(runs[0]).isOne();
                        for (String key : List.of("", "/data/" + "folder/".repeat(100))) {
                            assertThat(locks.executeLocked(key, () -> "done")).isEqualTo("done");
                        }

                        HealthIndicator indicator = context.getBean(HealthIndicator.class);
                        Health health = indicator.health();
                        assertThat(health.getStatus()).isEqualTo(Status.UP);
                        assertThat(health.getDetails())
                                .containsEntry("orders", "Serving")
                                .containsKey("reports");

                        sidecar.kill();
                        assertThat(indicator.health().getStatus()).isEqualTo(Status.DOWN);
                    });
        }
    }
}
