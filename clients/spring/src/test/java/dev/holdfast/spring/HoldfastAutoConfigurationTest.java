package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.integration.support.locks.LockRegistry;

/** Tests the beans that the starter creates. */
class HoldfastAutoConfigurationTest {

    private final ApplicationContextRunner application = Applications.withoutLocks();

    @Test
    void createsNoBeansWithoutASidecar() {
        application.run(context -> assertThat(context)
                .doesNotHaveBean(Holdfast.class)
                .doesNotHaveBean(LockRegistry.class)
                .doesNotHaveBean(HealthIndicator.class));
    }

    @Test
    void unknownPropertyGetsAWarning() {
        Logger logger = Logger.getLogger(IgnoredPropertyWarnings.class.getName());
        List<Object> reported = new ArrayList<>();
        logger.setFilter(entry -> !reported.add(entry.getParameters()[0]));
        try {
            application
                    .withPropertyValues("holdfast.leaders=reports", "holdfast.lock=orders", "HOLDFAST_SLOT=0")
                    .withBean(InMemoryLocks.class)
                    .run(context -> assertThat(reported).containsExactly("holdfast.leaders"));
        } finally {
            logger.setFilter(null);
        }
    }

    @Test
    void lockWithoutAnAddressOutsideKubernetesGetsAWarningAlsoBesideAnOwnClient() {
        ApplicationContextRunner wrong = application.withPropertyValues("holdfast.leader=reports");
        for (ApplicationContextRunner each : List.of(wrong, wrong.withBean(Holdfast.class, Holdfast::connect))) {
            try (Warnings warnings = new Warnings()) {
                each.run(context -> assertThat(context.getBeansOfType(HoldfastLeaderInitiator.class))
                        .isEmpty());

                assertThat(warnings.texts).singleElement().asString().contains("holdfast.leader", "HOLDFAST_URL");
            }
        }
    }

    @Test
    void lockWithoutAnAddressStopsTheStartInKubernetesUnlessNoSidecarIsNeeded() {
        ApplicationContextRunner inPod = application.withPropertyValues("spring.main.cloud-platform=kubernetes");
        ApplicationContextRunner named = inPod.withPropertyValues("holdfast.leader=reports");

        named.run(context -> assertThat(context)
                .getFailure()
                .hasMessageContainingAll("holdfast.leader", "holdfast.dev/inject", "holdfast.url=false"));
        for (ApplicationContextRunner right :
                List.of(inPod, named.withPropertyValues("holdfast.url=false"), named.withBean(InMemoryLocks.class))) {
            right.run(context -> assertThat(context).hasNotFailed());
        }
    }

    @Test
    void locksInMemoryAreAllThatATestNeeds() {
        ApplicationContextRunner named = application.withPropertyValues(
                "holdfast.leader=reports", "holdfast.lock=jobs", "holdfast.shedlock=jobs");
        for (ApplicationContextRunner each : List.of(
                named.withBean(InMemoryLocks.class), named.withBean(Holdfast.class, new InMemoryLocks()::pod))) {
            each.run(context -> {
                assertThat(context).hasSingleBean(LockRegistry.class).hasSingleBean(HoldfastLockProvider.class);
                assertThat(context.getBean(HealthIndicator.class).health().getStatus())
                        .isEqualTo(Status.UP);
                await().until(context.getBean(LeaderStatus.class)::isLeader);
            });
        }
    }

    @Test
    void shedLockGetsOurProviderOnlyOnRequestAndOnlyIfItHasNone() {
        ApplicationContextRunner inMemory = application.withBean(InMemoryLocks.class);
        inMemory.withPropertyValues("holdfast.lock=jobs")
                .run(context -> assertThat(context).doesNotHaveBean(LockProvider.class));
        try (Warnings warnings = new Warnings()) {
            inMemory.withPropertyValues("holdfast.shedlock=jobs")
                    .withBean(LockProvider.class, () -> _ -> Optional.empty())
                    .run(context -> assertThat(context).doesNotHaveBean(HoldfastLockProvider.class));

            assertThat(warnings.texts).singleElement().asString().contains("ignores holdfast.shedlock");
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
                    .withPropertyValues("holdfast.url=" + sidecar.baseUrl(), "holdfast.lock=orders")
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

                        assertMissingLockIsReported(sidecar);

                        sidecar.kill();
                        assertThat(indicator.health().getStatus()).isEqualTo(Status.DOWN);
                    });
        }
    }

    private void assertMissingLockIsReported(SidecarProcess sidecar) {
        try (Warnings warnings = new Warnings()) {
            application
                    .withPropertyValues("holdfast.url=" + sidecar.baseUrl(), "holdfast.lock=order")
                    .run(context -> {
                        Health health = context.getBean(HealthIndicator.class).health();
                        assertThat(health.getStatus()).isEqualTo(Status.DOWN);
                        assertThat(health.getDetails().get("order")).asString().contains("[orders, reports]");
                        await().until(() -> warnings.texts.stream().anyMatch(text -> text.startsWith("order cannot")));
                    });
        }
    }
}
