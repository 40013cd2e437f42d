package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashSet;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A Deployment whose pods work under a Leader lock of the same name, spread over the Kubernetes nodes. They log each
 * step to their node's disk, so the log also shows what they did during a network partition, and before their node was
 * lost.
 */
final class Workers {

    /** The default of a lock. */
    static final Duration LEASE = Duration.ofSeconds(10);

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    private final String folder = NodeShell.FOLDER + "/steps-" + UUID.randomUUID();
    private final Set<String> unreachable = new HashSet<>();
    private final NodeShell shell;
    private final Kube kube;
    private final String name;
    private final List<String> mutexes;
    private final Optional<ShardedLock> sharded;

    private record ShardedLock(String name, int count) {}

    /** @param mutexes locks of mode Mutex; the pods take turns on one key of each */
    Workers(NodeShell shell, String name, String... mutexes) {
        this(shell, name, List.of(mutexes), Optional.empty());
    }

    private Workers(NodeShell shell, String name, List<String> mutexes, Optional<ShardedLock> sharded) {
        this.shell = shell;
        this.kube = shell.kube();
        this.name = name;
        this.mutexes = mutexes;
        this.sharded = sharded;
    }

    /** Returns workers whose pods also work on the shards of this lock, in a second container. */
    Workers withShards(String lock, int count) {
        return new Workers(shell, name, mutexes, Optional.of(new ShardedLock(lock, count)));
    }

    String name() {
        return name;
    }

    /** Returns the Leader lock and the Mutex locks. */
    List<String> locks() {
        return Stream.concat(Stream.of(name), mutexes.stream()).toList();
    }

    /** Creates or scales the Deployment. Its locks must exist. */
    void apply(int replicas) {
        kube.applyConfigMap("worker", Project.RESOURCES.resolve("worker.sh"));
        String keys = mutexes.stream().map(lock -> ", " + lock + "/key").collect(Collectors.joining());
        String named = Stream.concat(locks().stream(), sharded.map(ShardedLock::name).stream())
                .collect(Collectors.joining(","));
        sharded.ifPresent(_ -> kube.applyConfigMap("shard-worker", Project.RESOURCES.resolve("shard-worker.sh")));
        String shardWorker =
                sharded.map(lock -> """
                - {name: shards, image: "%s", imagePullPolicy: IfNotPresent, command: [bash, /app/shard-worker.sh, %s], \
                volumeMounts: [{name: shards, mountPath: /app}, {name: steps, mountPath: /steps}]}\
                """.formatted(Images.app(), lock.name())).orElse("");
        String itsScript = sharded.isPresent() ? "- {name: shards, configMap: {name: shard-worker}}" : "";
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
                        %7$s
                      volumes:
                        %8$s
                        - {name: app, configMap: {name: worker}}
                        - {name: steps, hostPath: {path: %6$s, type: DirectoryOrCreate}}
                """.formatted(name, replicas, named, Images.app(), keys, folder, shardWorker, itsScript));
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
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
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
        return awaitWork(List.of(lock)).getFirst();
    }

    /** The same for each shard, in the order of their numbers. Without shards, the list is empty. */
    List<WorkLog> awaitWorkOnShards() {
        return sharded.map(lock -> awaitWork(IntStream.range(0, lock.count())
                        .mapToObj(shard -> lock.name() + "#" + shard)
                        .toList()))
                .orElse(List.of());
    }

    private List<WorkLog> awaitWork(List<String> locks) {
        Instant now = Instant.now();
        List<WorkLog> logs = await("work under " + locks)
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .ignoreExceptionsInstanceOf(IllegalStateException.class) // A shell restarts after its machine.
                .until(() -> read(locks), found -> found.stream().allMatch(log -> log.goesOnAfter(now)));
        for (int i = 0; i < locks.size(); i++) {
            assertThat(logs.get(i).leaders().violations())
                    .as("%s of %s", Leaders.VIOLATION_LABEL, locks.get(i))
                    .isEmpty();
        }
        return logs;
    }

    private List<WorkLog> read(List<String> locks) {
        List<String> lines = lines().toList();
        return locks.stream().map(lock -> WorkLog.parse(lines.stream(), lock)).toList();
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
        return awaitWork(name).steps().getLast().leader();
    }

    /** Returns the pods that do the next steps on the shards, in the order of the shards. */
    List<Leader> owners() {
        return awaitWorkOnShards().stream()
                .map(log -> log.steps().getLast().leader())
                .toList();
    }

    /** Waits until the shards are spread evenly over all pods. After that, none has a reason to move. */
    void awaitBalanced() {
        sharded.ifPresent(lock -> await("an even spread of " + lock.name())
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .untilAsserted(() -> {
                    List<String> owners = owners().stream().map(Leader::pod).toList();
                    IntSummaryStatistics shares = pods().stream()
                            .mapToInt(pod -> Collections.frequency(
                                    owners, pod.getMetadata().getName()))
                            .summaryStatistics();
                    assertThat(shares.getSum()).as("%s", owners).isEqualTo(lock.count());
                    assertThat(shares.getMax() - shares.getMin())
                            .as("%s", owners)
                            .isLessThanOrEqualTo(1);
                }));
    }

    /** Waits until the lock's status names the pod and the token under which each shard is worked on. */
    void awaitOwnersInStatus() {
        sharded.ifPresent(lock -> await("Kubernetes shows the owners of " + lock.name())
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .untilAsserted(() -> {
                    Map<Integer, Leader> shown = new TreeMap<>();
                    for (JsonNode owner :
                            new Workload(kube, lock.name(), Map.of()).lock().at("/status/holders")) {
                        shown.put(
                                owner.path("slot").asInt(),
                                new Leader(
                                        owner.path("pod").asText(),
                                        owner.path("fencingToken").asLong()));
                    }
                    assertThat(shown.values()).containsExactlyElementsOf(owners());
                }));
    }

    /** Lets holders resign until a wanted pod holds the lock. */
    Leader handOverTo(Predicate<Pod> isWanted) {
        Set<Leader> resigned = new HashSet<>();
        return await("a wanted holder of " + name).atMost(AWAIT_TIMEOUT).until(this::holder, holder -> {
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
    void awaitHolderPublished(Leader holder) {
        await("Kubernetes shows " + holder)
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .untilAsserted(() -> {
                    Workload shown = new Workload(kube, name, Map.of());
                    JsonNode status = shown.lock().at("/status/holder");
                    assertThat(new Leader(
                                    status.path("pod").asText(),
                                    status.path("fencingToken").asLong()))
                            .isEqualTo(holder);
                    assertThat(shown.holders()).containsExactly(holder.pod());
                    assertThat(shown.endpoints()).containsExactly(holder.pod());
                    assertThat(shown.readyPods()).contains(holder.pod());
                });
    }

    private String url() {
        return "http://127.0.0.1:4040/v1/locks/" + name;
    }
}
