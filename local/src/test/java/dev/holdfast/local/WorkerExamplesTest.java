package dev.holdfast.local;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.local.GuardedResource.Write;
import dev.holdfast.local.LocalCluster.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the programs of examples/from-your-language, in all languages at once, and breaks their sidecars. */
@Tag("slice-1")
@Timeout(180)
class WorkerExamplesTest {
    private static final Duration REPLY = Duration.ofSeconds(5);

    @TempDir
    Path scratch;

    private final List<Running> all = new ArrayList<>();
    private ExampleCluster cluster;
    private Pod first;
    private Pod second;

    /** Gives each language its own lock and its own resource. */
    @BeforeEach
    void start() throws Exception {
        var documents =
                List.of(Files.readString(Language.FOLDER.resolve("lock.yaml")).split("(?m)^---$"));
        var locks = new ArrayList<>(documents);
        for (var language : Language.installed()) {
            var lock = "reports-" + language.extension();
            locks.add(documents.getFirst().replace("name: reports", "name: " + lock));
            all.add(new Running(language, lock, new GuardedResource()));
        }
        var file = Files.writeString(scratch.resolve("lock.yaml"), String.join("---\n", locks));
        cluster = ExampleCluster.of(file, 2);
        first = cluster.pods().getFirst();
        second = cluster.pods().getLast();
    }

    @AfterEach
    void stop() {
        cluster.close();
        all.forEach(running -> running.resource().close());
    }

    @Test
    void onlyTheWorkerOfTheHolderWorks() throws Exception {
        for (var running : all) {
            holdBy(first, running.lock());
            var command = running.language().worker(scratch);
            for (var pod : cluster.pods()) {
                start(running, pod, command, Map.of("LOCK", running.lock()));
            }
        }
        for (var running : all) {
            running.resource().await(0, first.name(), 1);
            assertThat(running.resource().after(0)).extracting(Write::worker).containsOnly(first.name());
        }

        handOver(first, second, this::resignAll);
        handOver(second, first, pod -> pod.program().kill());
        second.start();
        // The second pod can only work again if its worker has found the restarted sidecar.
        handOver(first, second, pod -> pod.program().freeze());
        first.program().thaw();
        handOver(second, first, this::resignAll);
    }

    @Test
    void programStopsWhenItsSidecarIsFrozen() throws Exception {
        var holders = new ArrayList<Program>();
        for (var running : all) {
            var command = running.language().keyed(scratch, running.lock(), 1000);
            holders.add(start(running, first, command, Map.of()));
            running.resource().await(0, first.name(), 1);
            start(running, second, command, Map.of());
        }

        handOver(first, second, pod -> pod.program().freeze());
        for (var holder : holders) {
            assertThat(holder.onExit().get(20, TimeUnit.SECONDS))
                    .as(cluster.output(holder))
                    .isNotZero();
        }
    }

    private Program start(Running running, Pod pod, List<String> command, Map<String, String> more)
            throws IOException, LocalFailure {
        var environment = new HashMap<>(more);
        environment.put("RESOURCE_URL", running.resource().url());
        return cluster.example(running.lock() + "-" + pod.name(), pod, command, environment);
    }

    /** Makes this pod hold a lock. No worker runs yet, so the other pods can release the lock at once. */
    private void holdBy(Pod pod, String lock) {
        await().atMost(Duration.ofSeconds(20)).until(() -> {
            for (var other : cluster.pods()) {
                var state = other.api().lock(lock, REPLY);
                if (!other.equals(pod) && state.held()) {
                    other.api().resign(lock, requireNonNull(state.fencingToken()), REPLY);
                }
            }
            return pod.api().lock(lock, REPLY).held();
        });
    }

    private void resignAll(Pod pod) throws IOException {
        for (var running : all) {
            pod.api().resign(running.lock(), REPLY);
        }
    }

    /** Breaks one pod. Then only the workers of the other pod may write, with greater tokens. */
    private void handOver(Pod from, Pod to, Fault fault) throws Exception {
        var seen = all.stream().map(running -> running.resource().count()).toList();
        fault.strike(from);
        for (int i = 0; i < all.size(); i++) {
            var resource = all.get(i).resource();
            var what = all.get(i).language().toString();
            var next = resource.await(seen.get(i), to.name(), 3);
            var before = resource.after(seen.get(i) - 1).getFirst();
            assertThat(next.token()).as(what).isGreaterThan(before.token());
            var since = resource.after(seen.get(i));
            // One write may have been on its way. The token stops it, and there must be no second one.
            assertThat(since.subList(since.indexOf(next), since.size()))
                    .as(what)
                    .filteredOn(write -> write.worker().equals(from.name()))
                    .hasSizeLessThanOrEqualTo(1)
                    .noneMatch(Write::accepted);
        }
    }

    private record Running(Language language, String lock, GuardedResource resource) {}

    @FunctionalInterface
    private interface Fault {
        void strike(Pod pod) throws Exception;
    }
}
