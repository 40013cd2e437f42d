package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.awaitility.core.ConditionFactory;
import org.jspecify.annotations.Nullable;

/**
 * The environment that all trials of the fault campaign share: the Kubernetes nodes, the operator and the cluster's
 * Redis. It injects faults into them and repairs them. Thread-safe.
 */
final class Site implements AutoCloseable {

    /** The chart's default of {@code clusterNodeSet.maxLeaseDuration}. */
    static final Duration DEFAULT_QUARANTINE = Duration.ofMinutes(1);

    private final Installation installation;
    private final Duration quarantine;
    private final Kube kube;
    private final Kube secondNamespace;
    private final RedisPods redis;
    private final Set<String> stoppedMachines = ConcurrentHashMap.newKeySet();
    private final Set<String> drainedMachines = ConcurrentHashMap.newKeySet();
    private final Deque<Runnable> repairs = new ConcurrentLinkedDeque<>();
    private @Nullable CompletableFuture<Void> sharedFault;
    private volatile NodeShell shell;
    private volatile boolean hasDrained;
    private volatile Instant allVoteAfter = Instant.EPOCH;

    /** @param quarantine the {@code maxLeaseDuration} of the cluster's Redis */
    Site(Installation installation, String namespace, Duration quarantine) {
        this.installation = installation;
        this.quarantine = quarantine;
        kube = installation.namespace(namespace);
        secondNamespace = installation.namespace(namespace + "-2");
        shell = NodeShell.start(kube, Images.app());
        redis = new RedisPods(installation.operator(), "cluster");
        kube.applyConfigMap("worker", Project.RESOURCES.resolve("worker.sh"));
    }

    NodeShell shell() {
        return shell;
    }

    /** For locks that make the quarantine of their namespace long for good. */
    Kube secondNamespace() {
        return secondNamespace;
    }

    Kube kube() {
        return kube;
    }

    static ConditionFactory eventually(String what) {
        return await(what)
                .atMost(Duration.ofMinutes(2))
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(300));
    }

    static void sleep(Duration time) {
        try {
            Thread.sleep(time);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }

    static String machineOf(Pod pod) {
        return String.valueOf(pod.getSpec().getNodeName());
    }

    /** The lines of all files in a folder of the machines that are up. */
    List<String> lines(String folder) {
        return shell.machines().stream()
                .filter(machine -> !stoppedMachines.contains(machine))
                // A pod may be in the middle of its last line.
                .map(machine -> shell.run(machine, "perl -ne 'print if /\\n/' " + folder + "/*"))
                .flatMap(String::lines)
                .toList();
    }

    List<String> breakableMachines() {
        return kube().client().nodes().withoutLabel("node-role.kubernetes.io/control-plane").list().getItems().stream()
                .map(node -> node.getMetadata().getName())
                .toList();
    }

    /** The operator's leader may run there, as in a real failure. */
    String anyBreakableMachine() {
        List<String> machines = breakableMachines();
        return machines.get(ThreadLocalRandom.current().nextInt(machines.size()));
    }

    String machineWithoutOperatorLeader() {
        String leaders = machineOf(operatorLeader());
        return breakableMachines().stream()
                .filter(machine -> !machine.equals(leaders))
                .findFirst()
                .orElseThrow();
    }

    /** Deletes replicas of the operator until the leader is on a machine that may break, and the other one is not there. */
    String machineWithOperatorLeader() {
        return eventually("a leader of the operator on a machine of its own")
                .until(this::placeLeader, it -> !it.isEmpty());
    }

    private String placeLeader() {
        Pod leader = operatorLeader();
        String machine = machineOf(leader);
        boolean isAlone = operators().stream()
                        .map(Site::machineOf)
                        .filter(machine::equals)
                        .count()
                == 1;
        if (isAlone && breakableMachines().contains(machine)) {
            return machine;
        }
        redis.kube().deleteWithGrace(leader.getMetadata().getName());
        return "";
    }

    /** Waits until two replicas are ready, and one of them leads. */
    Pod operatorLeader() {
        new Operator(redis.kube()).scale(2);
        return eventually("a leader of the operator")
                .until(this::leadingOperators, found -> !found.isEmpty())
                .getFirst();
    }

    private List<Pod> leadingOperators() {
        var lease = redis.kube()
                .resource("coordination.k8s.io/v1", "Lease", "holdfast-operator")
                .path("spec");
        boolean isRenewed = Instant.parse(lease.path("renewTime").asText())
                .isAfter(Instant.now().minusSeconds(3));
        return operators().stream()
                .filter(pod -> isRenewed
                        && lease.path("holderIdentity")
                                .asText()
                                .startsWith(pod.getMetadata().getName() + '_'))
                .toList();
    }

    private List<Pod> operators() {
        return redis.kube().pods("app.kubernetes.io/component", "operator");
    }

    void restartOperator() {
        Kubectl kubectl = kubectl(Installation.OPERATOR_NAMESPACE);
        kubectl.run("rollout", "restart", "deployment/holdfast-operator").orThrow();
        kubectl.run("rollout", "status", "deployment/holdfast-operator").orThrow();
        operatorLeader();
    }

    /** Returns when the node's next pod runs. */
    void deleteRedisNode() {
        Pod node = redis.pods().getFirst();
        redis.kube().deleteWithGrace(node.getMetadata().getName());
        awaitNextProcess(node);
    }

    /** Deletes some of the Redis pods, which are in the order of their names. Does not wait. */
    void deleteRedisPods(UnaryOperator<List<Pod>> choose) {
        choose.apply(redis.pods())
                .forEach(pod -> redis.kube().deleteWithGrace(pod.getMetadata().getName()));
        expectQuarantine();
    }

    void deleteAllPods() {
        kubectl("").output("delete", "pod", "--all", "--all-namespaces", "--wait=false");
        expectQuarantine();
        onRepair(this::awaitShells);
    }

    /** Switches all these machines off, and then on. */
    void reboot(List<String> machines) {
        machines.forEach(machine -> runMachineScript("lose", machine));
        machines.forEach(machine -> runMachineScript("start", machine));
        expectQuarantine();
        onRepair(this::awaitShells);
    }

    /** The open connections of all pods to the API server go silent. */
    void blackholeApiServerConnections() {
        shell.machines().forEach(machine -> runMachineScript("forget", machine));
    }

    /** Causes a fault that hits all trials. The first trial causes it, and the others wait for that or share its failure. */
    synchronized void injectSharedFault(Consumer<Site> fault) {
        if (sharedFault == null) {
            sharedFault = CompletableFuture.runAsync(() -> fault.accept(this), Runnable::run);
        }
        sharedFault.join();
    }

    void onRepair(Runnable repair) {
        repairs.push(repair);
    }

    /**
     * Breaks a machine, unless it is down already.
     *
     * @param fault a command of e2e/cluster/machine
     */
    synchronized void injectFault(String fault, String machine) {
        if (stoppedMachines.add(machine)) {
            runMachineScript(fault, machine);
        }
    }

    void drain(String machine) {
        drainedMachines.add(machine);
        hasDrained = true;
        kubectl(kube().namespace())
                .run("drain", machine, "--ignore-daemonsets", "--force", "--timeout=2m")
                .orThrow();
    }

    /** Drains a machine and switches it off. It returns as a new Node, which has the images already. */
    void replaceMachine(String machine) {
        drain(machine);
        injectFault("lose", machine);
        kube().client().nodes().withName(machine).delete();
        repair();
    }

    /** Ends all faults. The Redis nodes may not vote yet. */
    synchronized void repair() {
        sharedFault = null;
        for (String machine : List.copyOf(stoppedMachines)) {
            runMachineScript("start", machine);
            stoppedMachines.remove(machine);
            expectQuarantine();
            onRepair(this::awaitShells);
        }
        while (!repairs.isEmpty()) {
            repairs.pop().run();
        }
        if (!drainedMachines.isEmpty()) {
            kube().setSchedulable(true);
            drainedMachines.clear();
            moveEvictedRedisNodeBack();
        }
    }

    /** The status of the set may still be that from before the fault. A new Redis node needs some seconds to start. */
    private void expectQuarantine() {
        allVoteAfter = Instant.now().plus(quarantine).plusSeconds(7);
    }

    /** A shell restarts after its machine, and has another name after a deletion. */
    private void awaitShells() {
        eventually("a shell on each machine").ignoreExceptions().until(() -> {
            shell = NodeShell.start(kube, Images.app());
            return shell.machines().stream()
                    .allMatch(machine -> shell.run(machine, "true").isEmpty());
        });
    }

    /** The operator would first wait until the node votes, and longer after each move. */
    private void moveEvictedRedisNodeBack() {
        List<Pod> nodes = eventually("three Redis nodes").until(redis::pods, pods -> pods.size() == 3);
        if (nodes.stream().map(Site::machineOf).distinct().count() < 3) {
            Pod youngest = nodes.stream()
                    .max(Comparator.comparing(pod -> pod.getMetadata().getCreationTimestamp()))
                    .orElseThrow();
            redis.kube().deleteWithGrace(youngest.getMetadata().getName());
            awaitNextProcess(youngest);
        }
    }

    private void awaitNextProcess(Pod node) {
        eventually("the next pod of " + node.getMetadata().getName())
                .until(() -> redis.pods().stream()
                        .filter(pod -> pod.getMetadata()
                                .getName()
                                .equals(node.getMetadata().getName()))
                        .filter(pod -> !pod.getMetadata()
                                .getUid()
                                .equals(node.getMetadata().getUid()))
                        .anyMatch(pod -> pod.getStatus().getPhase().equals("Running")));
        allVoteAfter = Instant.now().plus(quarantine);
    }

    /** Waits until the operator has a leader, and all Redis nodes vote. */
    void awaitHealthy() {
        operatorLeader();
        eventually("the end of the quarantine").until(() -> Instant.now().isAfter(allVoteAfter));
        if (hasDrained) {
            eventually("Redis nodes on different machines")
                    .untilAsserted(() ->
                            assertThat(redis.pods()).extracting(Site::machineOf).doesNotHaveDuplicates());
        }
        redis.awaitHealthy();
    }

    /** When and on what the trials run, in words. */
    String describe() {
        return "%s with Kubernetes %s on %d cores (%s)"
                .formatted(
                        LocalDate.now(ZoneOffset.UTC),
                        kube.client().getKubernetesVersion().getGitVersion().replaceFirst("^v", ""),
                        Runtime.getRuntime().availableProcessors(),
                        shell.run("sed -n '/^model name/{s/.*: //p;q}' /proc/cpuinfo")
                                .strip());
    }

    Kubectl kubectl(String namespace) {
        return Kubectl.find(installation.kubeconfig(), namespace).orElseThrow();
    }

    private static void runMachineScript(String command, String machine) {
        CommandLine.of(System.getenv(MachinesE2eTest.COMMAND), command, machine).output();
    }

    @Override
    public void close() {
        kube.deleteNamespaceAsync();
        secondNamespace.deleteNamespaceAsync();
        redis.kube().close();
    }
}
