package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A Deployment whose pods work under a Leader lock of the same name, spread over the machines. They log each step on
 * their machine's disk, so the log also shows what they did while they were cut off, and before they were lost.
 */
final class Workers {

    /** The default of a lock. */
    static final Duration LEASE = Duration.ofSeconds(10);

    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final Duration POLL = Duration.ofMillis(500);

    private final String folder = NodeShell.FOLDER + "/steps-" + UUID.randomUUID();
    private final Set<String> unreachable = new HashSet<>();
    private final NodeShell shell;
    private final Kube kube;
    private final String name;
    private final List<String> mutexes;

    /** @param mutexes locks of mode Mutex; the pods take turns on one key of each */
    Workers(NodeShell shell, String name, String... mutexes) {
        this.shell = shell;
        this.kube = shell.kube();
        this.name = name;
        this.mutexes = List.of(mutexes);
    }

    String name() {
        return name;
    }

    List<String> locks() {
        return Stream.concat(Stream.of(name), mutexes.stream()).toList();
    }

    /** Creates or scales the Deployment. Its locks must exist. */
    void apply(int replicas) {
        kube.putFile("worker", Project.RESOURCES.resolve("worker.sh"));
        String keys = mutexes.stream().map(lock -> ", " + lock + "/key").collect(Collectors.joining());
        kube.apply("""
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: %1$s}
                spec:
                  replicas: %2$d
                  selector: {matchLabels: {app: %1$s}}
                  template:
                    metadata:
                      labels: {app: %1$s, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: "%3$s"}
                    spec:
                      topologySpreadConstraints:
                        - topologyKey: kubernetes.io/hostname
                          maxSkew: 1
                          whenUnsatisfiable: DoNotSchedule
                          nodeTaintsPolicy: Honor
                          labelSelector: {matchLabels: {app: %1$s}}
                      containers:
                        - name: app
                          image: %4$s
                          imagePullPolicy: IfNotPresent
                          command: [bash, /app/worker.sh, %1$s%5$s]
                          volumeMounts: [{name: app, mountPath: /app}, {name: steps, mountPath: /steps}]
                      volumes:
                        - {name: app, configMap: {name: worker}}
                        - {name: steps, hostPath: {path: %6$s, type: DirectoryOrCreate}}
                """.formatted(name, replicas, String.join(",", locks()), Images.app(), keys, folder));
    }

    /** Returns the pods that are not being deleted. */
    List<Pod> pods() {
        return kube.pods("app", name).stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .toList();
    }

    Pod pod(Leader leader) {
        return kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(leader.pod())
                .require();
    }

    /** Waits until the sidecars of this many pods answer, and all see the same holder. */
    void awaitCandidates(int count) {
        await(count + " candidates for " + name)
                .atMost(PATIENCE)
                .pollInterval(POLL)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    List<String> seen = pods().stream()
                            .map(pod -> Kube.json(kube.exec(pod.getMetadata().getName(), "app", "curl", "-sf", url()))
                                    .at("/holder/pod")
                                    .asText())
                            .toList();
                    assertThat(seen).hasSize(count).doesNotContain("").containsOnly(seen.getFirst());
                });
    }

    /** The log lacks the steps of a machine while the test cannot reach it. */
    void setReachable(String machine, boolean isReachable) {
        if (isReachable) {
            unreachable.remove(machine);
        } else {
            unreachable.add(machine);
        }
    }

    /** Waits for the next step under a lock, and returns all steps so far. Fails if two pods have ever worked at once. */
    WorkLog awaitWork(String lock) {
        Instant now = Instant.now();
        WorkLog log = await("work under " + lock)
                .atMost(PATIENCE)
                .pollInterval(POLL)
                .ignoreExceptionsInstanceOf(IllegalStateException.class) // A shell restarts after its machine.
                .until(() -> WorkLog.parse(lines(), lock), found -> found.goesOnAfter(now));
        assertThat(log.leaders().violations())
                .as("%s of %s", Leaders.BROKEN, lock)
                .isEmpty();
        return log;
    }

    private Stream<String> lines() {
        return shell.machines().stream()
                .filter(machine -> !unreachable.contains(machine))
                // A pod may be in the middle of its last line.
                .map(machine -> shell.run(machine, "perl -ne 'print if /\\n/' " + folder + "/*"))
                .flatMap(String::lines);
    }

    /** Returns the pod that does the next step. */
    Leader holder() {
        return awaitWork(name).steps().getLast().by();
    }

    /** Lets holders resign until a wanted pod holds the lock. */
    Leader handOverTo(Predicate<Pod> isWanted) {
        Set<Leader> resigned = new HashSet<>();
        return await("a wanted holder of " + name).atMost(PATIENCE).until(this::holder, holder -> {
            if (isWanted.test(pod(holder))) {
                return true;
            }
            if (resigned.add(holder)) {
                kube.exec(holder.pod(), "app", "curl", "-sf", "-d", "{}", url() + "/resign");
            }
            return false;
        });
    }

    /** Waits until the lock's status and Service name this holder, and no other pod claims the lock. */
    void awaitShown(Leader holder) {
        await("Kubernetes shows " + holder).atMost(PATIENCE).pollInterval(POLL).untilAsserted(() -> {
            Workload shown = new Workload(kube, name, Map.of());
            JsonNode status = shown.lock().at("/status/holder");
            assertThat(new Leader(
                            status.path("pod").asText(),
                            status.path("fencingToken").asLong()))
                    .isEqualTo(holder);
            assertThat(shown.holders()).containsExactly(holder.pod());
            assertThat(shown.endpoints()).containsExactly(holder.pod());
            assertThat(shown.ready()).contains(holder.pod());
        });
    }

    private String url() {
        return "http://127.0.0.1:4040/v1/locks/" + name;
    }
}
