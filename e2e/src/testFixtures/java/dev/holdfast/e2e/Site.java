package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.awaitility.core.ConditionFactory;

/**
 * What all trials share: the machines, the operator and the cluster's Redis. It breaks and repairs them, and spares the
 * machine of the control plane. Thread-safe.
 */
final class Site implements AutoCloseable {

    /** The quarantine of an empty Redis node, if the chart is installed for the campaign. */
    static final Duration QUARANTINE = Workers.LEASE;

    private final Installation installation;
    private final NodeShell shell;
    private final RedisPods redis;
    private final Set<String> down = ConcurrentHashMap.newKeySet();
    private final Set<String> drained = ConcurrentHashMap.newKeySet();
    private volatile boolean hasDrained;
    private volatile Instant allVoteAfter = Instant.EPOCH;

    Site(Installation installation, String namespace) {
        this.installation = installation;
        shell = NodeShell.start(installation.namespace(namespace), Images.app());
        redis = new RedisPods(installation.operator(), "cluster");
        kube().putFile("worker", Project.RESOURCES.resolve("worker.sh"));
    }

    NodeShell shell() {
        return shell;
    }

    Kube kube() {
        return shell.kube();
    }

    static ConditionFactory soon(String what) {
        return await(what)
                .atMost(Duration.ofMinutes(2))
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(300));
    }

    static String machineOf(Pod pod) {
        return String.valueOf(pod.getSpec().getNodeName());
    }

    /** The lines of all files in a folder of the machines that are up. */
    List<String> lines(String folder) {
        return shell.machines().stream()
                .filter(machine -> !down.contains(machine))
                // A pod may be in the middle of its last line.
                .map(machine -> shell.run(machine, "perl -ne 'print if /\\n/' " + folder + "/*"))
                .flatMap(String::lines)
                .toList();
    }

    List<String> breakable() {
        return kube().client().nodes().withoutLabel("node-role.kubernetes.io/control-plane").list().getItems().stream()
                .map(node -> node.getMetadata().getName())
                .toList();
    }

    String machineWithoutOperatorLeader() {
        String leaders = machineOf(operatorLeader());
        return breakable().stream()
                .filter(machine -> !machine.equals(leaders))
                .findFirst()
                .orElseThrow();
    }

    /** Deletes replicas of the operator until the leader is on a machine that may break, and the other one is not there. */
    String machineWithOperatorLeader() {
        return soon("a leader of the operator on a machine of its own").until(this::placeLeader, it -> !it.isEmpty());
    }

    private String placeLeader() {
        Pod leader = operatorLeader();
        String machine = machineOf(leader);
        boolean isAlone = operators().stream()
                        .map(Site::machineOf)
                        .filter(machine::equals)
                        .count()
                == 1;
        if (isAlone && breakable().contains(machine)) {
            return machine;
        }
        redis.kube().deleteWithGrace(leader.getMetadata().getName());
        return "";
    }

    /** Waits until two replicas are ready, and one of them leads. */
    Pod operatorLeader() {
        new Operator(redis.kube()).scale(2);
        return soon("a leader of the operator")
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

    /**
     * Breaks a machine, unless it is down already.
     *
     * @param fault a command of e2e/cluster/machine
     */
    synchronized void inflict(String fault, String machine) {
        if (down.add(machine)) {
            machine(fault, machine);
        }
    }

    void drain(String machine) {
        drained.add(machine);
        hasDrained = true;
        kubectl(kube().namespace())
                .run("drain", machine, "--ignore-daemonsets", "--force", "--timeout=2m")
                .orThrow();
    }

    /** Drains a machine and switches it off. It returns as a new Node, which has the images already. */
    void replace(String machine) {
        drain(machine);
        inflict("lose", machine);
        kube().client().nodes().withName(machine).delete();
        repair();
    }

    /** Brings all machines back. Their Redis nodes may not vote yet. */
    synchronized void repair() {
        for (String machine : List.copyOf(down)) {
            machine("start", machine);
            soon("the shell of " + machine)
                    .ignoreExceptionsInstanceOf(IllegalStateException.class)
                    .until(() -> shell.run(machine, "true").isEmpty());
            down.remove(machine);
            // The status of the set may still be that from before the fault. The node starts with the shell.
            allVoteAfter = Instant.now().plus(QUARANTINE).plusSeconds(2);
        }
        if (!drained.isEmpty()) {
            kube().setSchedulable(true);
            drained.clear();
            moveEvictedRedisNodeBack();
        }
    }

    /** The operator would first wait until the node votes, and longer after each move. */
    private void moveEvictedRedisNodeBack() {
        List<Pod> nodes = soon("three Redis nodes").until(redis::pods, pods -> pods.size() == 3);
        if (nodes.stream().map(Site::machineOf).distinct().count() < 3) {
            Pod youngest = nodes.stream()
                    .max(Comparator.comparing(pod -> pod.getMetadata().getCreationTimestamp()))
                    .orElseThrow();
            redis.kube().deleteWithGrace(youngest.getMetadata().getName());
            awaitNextProcess(youngest);
        }
    }

    private void awaitNextProcess(Pod node) {
        soon("the next pod of " + node.getMetadata().getName())
                .until(() -> redis.pods().stream()
                        .filter(pod -> pod.getMetadata()
                                .getName()
                                .equals(node.getMetadata().getName()))
                        .filter(pod -> !pod.getMetadata()
                                .getUid()
                                .equals(node.getMetadata().getUid()))
                        .anyMatch(pod -> pod.getStatus().getPhase().equals("Running")));
        allVoteAfter = Instant.now().plus(QUARANTINE);
    }

    /** Waits until the operator has a leader, and all Redis nodes vote. */
    void awaitWell() {
        operatorLeader();
        soon("the end of the quarantine").until(() -> Instant.now().isAfter(allVoteAfter));
        if (hasDrained) {
            soon("Redis nodes on different machines")
                    .untilAsserted(() ->
                            assertThat(redis.pods()).extracting(Site::machineOf).doesNotHaveDuplicates());
        }
        redis.awaitWell();
    }

    /** Where and on what the trials run, in words. */
    String describe() {
        return "Kubernetes %s, %d machines that share %d cores, a lease of %d s"
                .formatted(
                        kube().client().getKubernetesVersion().getGitVersion().replaceFirst("^v", ""),
                        shell.machines().size(),
                        Runtime.getRuntime().availableProcessors(),
                        Workers.LEASE.toSeconds());
    }

    private Kubectl kubectl(String namespace) {
        return Kubectl.find(installation.kubeconfig(), namespace).orElseThrow();
    }

    private static void machine(String command, String machine) {
        CommandLine.of(System.getenv(MachinesE2eTest.COMMAND), command, machine).output();
    }

    @Override
    public void close() {
        kube().end();
        redis.kube().close();
    }
}
