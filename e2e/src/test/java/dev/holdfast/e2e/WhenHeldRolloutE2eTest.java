package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@OnCluster
@Tag("slice-jobs")
class WhenHeldRolloutE2eTest {
    /** As the first process, sleep ignores SIGTERM. */
    private static final String WORKLOAD = """
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
    metadata: {name: blind}
    spec: {exposure: {service: {ports: [{port: 80}]}}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: blind}
    spec:
      selector: {matchLabels: {app: blind}}
      template:
        metadata:
          labels: {app: blind, release: %s, holdfast.dev/inject: "true"}
          annotations: {holdfast.dev/locks: blind, holdfast.dev/start: WhenHeld}
        spec:
          terminationGracePeriodSeconds: 5
          containers: [{name: app, image: "%s", imagePullPolicy: IfNotPresent, command: [sleep, "900"]}]
    """;

    @Test
    void rolloutOfAnApplicationThatNeverAsksFinishesWithoutAnOverlap(Installation installation) {
        installation.install();
        Kube kube = installation.namespace("when-held");
        try {
            kube.apply(WORKLOAD.formatted("old", Images.app()));
            awaitStart(kube, "old");

            kube.apply(WORKLOAD.formatted("new", Images.app()));

            Instant killed = awaitTime(
                    kube, "old", pod -> Optional.ofNullable(pod.getMetadata().getDeletionTimestamp()));
            assertThat(awaitStart(kube, "new")).isAfterOrEqualTo(killed);
            Site.eventually("the end of the rollout")
                    .until(() -> kube.pods("release", "old").isEmpty());
        } finally {
            kube.deleteNamespaceAsync();
        }
    }

    private static Instant awaitStart(Kube kube, String release) {
        return awaitTime(
                kube,
                release,
                pod -> pod.getStatus().getContainerStatuses().stream()
                        .findAny()
                        .map(it -> it.getState().getRunning())
                        .map(it -> it.getStartedAt()));
    }

    private static Instant awaitTime(Kube kube, String release, Function<Pod, Optional<String>> time) {
        return Instant.parse(Site.eventually("the " + release + " pod")
                .atMost(Duration.ofMinutes(2))
                .until(
                        () -> kube.pods("release", release).stream()
                                .flatMap(pod -> time.apply(pod).stream())
                                .findAny(),
                        Optional::isPresent)
                .orElseThrow());
    }
}
