package dev.holdfast.e2e;

import static dev.holdfast.e2e.AlertNamespace.IDLE_SCRIPT;
import static dev.holdfast.e2e.AlertScenario.Phase.CLUSTER_WIDE;
import static dev.holdfast.e2e.AlertScenario.Phase.NO_OPERATOR;
import static dev.holdfast.e2e.Installation.OPERATOR_NAMESPACE;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The failures that the runbook describes, for {@code AlertsE2eTest}. */
final class AlertScenarios {

    /** The alerts that no scenario provokes. {@code e2e/README.md} gives the reason for each. */
    static final List<String> ALERTS_WITHOUT_SCENARIO = List.of("HoldfastHeapNearlyFull");

    /** The chart's values: a short quarantine, and a limit of 400 connections for each Redis node. */
    static final Map<String, String> CHART_VALUES = Map.of(
            "clusterNodeSet.maxLeaseDuration", "15s",
            "clusterNodeSet.pods", "100",
            "clusterNodeSet.resources.limits.memory", "128Mi");

    private AlertScenarios() {}

    static List<AlertScenario> all() {
        return List.of(
                unhealthyApplication(),
                endedWorker(),
                workThatNeverStops(),
                holderCutOffFromRedis(),
                labelAddedToRunningPod(),
                splitDns(),
                stallingRedis(),
                slowRedis(),
                scaledToZeroAfterLostLease(),
                forgottenKeys(),
                stuckKey(),
                applicationThatNeverPolls(),
                applicationThatPollsRarely(),
                lostRedisServer(),
                redisOnOneMachine(),
                leakedConnections(),
                recreatedServiceAccount(),
                fullQuota(),
                missingApplicationImage(),
                unschedulablePod(),
                leaseTooLong(),
                missingRedisImage(),
                refusedStatus(),
                slowApiServer(),
                standbyCutOffFromApiServer(),
                missedChangeOfShards(),
                restartedRedisMajority(),
                webhookWithoutRights(),
                noOperator());
    }

    /** Returns {@link #CHART_VALUES} with a change of an immutable field of the cluster's Redis. */
    static Map<String, String> refusedValues() {
        var values = new HashMap<>(CHART_VALUES);
        values.put("clusterNodeSet.tls", "Disabled");
        return values;
    }

    private static AlertScenario unhealthyApplication() {
        return AlertScenario.of("unhealthy", "HoldfastLockWithoutHolder").given(it -> {
            it.applyLock("work", "appHealth: {httpGet: {path: /, port: 8080}}");
            it.applyApp("app", "work", IDLE_SCRIPT);
        });
    }

    private static AlertScenario endedWorker() {
        return AlertScenario.of("worker", "HoldfastHolderWithoutWorker").given(it -> {
            it.applyLock("work", "");
            it.applyApp("app", "work", """
                    until curl -sf -H 'Holdfast-Worker: first' $LOCKS/work/held; do sleep 1; done
                    sleep infinity
                    """);
        });
    }

    private static AlertScenario holderCutOffFromRedis() {
        return AlertScenario.of("cut-off", "HoldfastLeaseLost", "HoldfastPodWithoutQuorum")
                .given(it -> {
                    it.applyLock("work", "");
                    it.applyApp("holder", "work", IDLE_SCRIPT);
                    it.awaitPod("holder");
                    it.kubectl("wait dlock/work --for=condition=Held --timeout=4m");
                    it.applyApp("standby", "work", IDLE_SCRIPT);
                })
                .when((it, prometheus) -> {
                    prometheus.awaitMatch(it.seriesSelector("holdfast_lock_held") + " == 1");
                    AlertNamespace.dropPackets(it.awaitPod("holder"), 6379);
                });
    }

    private static AlertScenario workThatNeverStops() {
        return AlertScenario.of("hung", "HoldfastHandOverDelayed").given(it -> {
            it.applyLock("work", "");
            it.applyApp("app", "work", """
                    poll() { curl -sf -H 'Holdfast-Worker: first' "$@"; }
                    until state=$(poll $LOCKS/work/held); do sleep 1; done
                    [[ $state =~ fencingToken.:([0-9]+) ]]
                    poll $LOCKS/work/resign -d '{}'
                    while sleep 1; do poll -o /dev/null -H "Holdfast-Tokens: ${BASH_REMATCH[1]}" $LOCKS/work; done
                    """);
        });
    }

    private static AlertScenario labelAddedToRunningPod() {
        return AlertScenario.of("no-sidecar", "HoldfastPodWithoutSidecar").given(it -> {
            it.applyLock("work", "");
            it.kube().apply("""
                    apiVersion: v1
                    kind: Pod
                    metadata: {name: app}
                    spec:
                      terminationGracePeriodSeconds: 0
                      containers: [{name: app, image: %s, command: [sleep, infinity]}]
                    """.formatted(Images.app()));
            it.kubectl("label pod app holdfast.dev/inject=true");
            it.kube().annotate("app", "holdfast.dev/locks", "work");
        });
    }

    /** One address leads two pods to different Redis servers. */
    private static AlertScenario splitDns() {
        return AlertScenario.of("split", "HoldfastTooManyHolders", "HoldfastShardHasTwoOwners")
                .withSideEffects("HoldfastClockRecovery")
                .given(it -> {
                    it.startRedis("redis", 1);
                    it.startRedis("other", 1);
                    it.applyExternalNodeSet("split", Duration.ofSeconds(10), 6380);
                    it.applyLock("work", "nodeSet: split");
                    it.applyLock("shards", "nodeSet: split, mode: Shards, shards: 2");
                    String poll = "while sleep 2; do curl -so /dev/null $LOCKS/shards; done";
                    it.applyApp("first", "work,shards", poll);
                    it.applyApp(
                            "second",
                            "work,shards",
                            poll,
                            "hostAliases: [{ip: %s, hostnames: [redis.%s.svc]}]"
                                    .formatted(it.awaitPod("other").getStatus().getPodIP(), it.name()));
                });
    }

    /** Redis stops responding for longer than a lease, again and again. */
    private static AlertScenario stallingRedis() {
        return AlertScenario.of("stalls", "HoldfastLeadershipFlaps", "HoldfastLeaseLost", "HoldfastMutexLeaseLost")
                .withSideEffects("HoldfastClockRecovery", "HoldfastNoQuorum")
                .given(it -> {
                    it.startRedis("redis", 1);
                    it.applyExternalNodeSet("stalling", Duration.ofSeconds(10), 6380);
                    it.applyLock("work", "nodeSet: stalling, leaseDuration: 2s");
                    it.applyLock("keys", "nodeSet: stalling, leaseDuration: 2s, mode: Mutex");
                    it.applyApp("app", "work,keys", "while sleep 1; do curl -sN $LOCKS/keys/keys/one/hold; done");
                })
                .when((it, prometheus) -> {
                    prometheus.awaitMatch(it.seriesSelector("holdfast_lock_held") + " == 1");
                    it.exec("redis", "while redis-cli -p 6380 client pause 3000; do sleep 8; done >/dev/null 2>&1 &");
                });
    }

    /** Redis stops responding for longer than the time between two renewals, but the lease outlasts that. */
    private static AlertScenario slowRedis() {
        return AlertScenario.of("slow-redis", "HoldfastRenewalsMissed")
                .withSideEffects("HoldfastClockRecovery", "HoldfastNoQuorum", "HoldfastLeaseLost")
                .given(it -> {
                    it.startRedis("redis", 1);
                    it.applyExternalNodeSet("slow", Duration.ofSeconds(21), 6380);
                    it.applyLock("work", "nodeSet: slow, leaseDuration: 21s");
                    it.applyApp("app", "work", IDLE_SCRIPT);
                })
                .when((it, prometheus) -> {
                    prometheus.awaitMatch(it.seriesSelector("holdfast_lock_held") + " == 1");
                    it.exec("redis", "while redis-cli -p 6380 client pause 11000; do sleep 20; done >/dev/null 2>&1 &");
                });
    }

    /** The series of the lost lease outlive the pod. They must not raise the alert about keys. */
    private static AlertScenario scaledToZeroAfterLostLease() {
        return AlertScenario.of("scaled", "HoldfastLeaseLost")
                .withSideEffects("HoldfastNoQuorum")
                .given(it -> {
                    it.applyLock("work", "");
                    it.applyApp("app", "work", IDLE_SCRIPT);
                })
                .when((it, prometheus) -> {
                    prometheus.awaitMatch(it.seriesSelector("holdfast_lock_held") + " == 1");
                    AlertNamespace.dropPackets(it.awaitPod("app"), 6379);
                    prometheus.awaitMatch("ALERTS{alertname=\"HoldfastLeaseLost\", namespace=\"" + it.name() + "\"}");
                    it.kubectl("scale deployment app --replicas=0");
                    prometheus.awaitMatch("absent(" + it.seriesSelector("holdfast_lock_held") + ")");
                });
    }

    /** One container acquires a key and crashes, while another one keeps running. After its restart, it holds keys for too long. */
    private static AlertScenario forgottenKeys() {
        return AlertScenario.of("keys", "HoldfastOrphanedKeys", "HoldfastMutexLeaseLost")
                .given(it -> {
                    it.applyLock("orphaned", "mode: Mutex");
                    it.applyLock("limited", "mode: Mutex, maxHold: 2s");
                    String script = """
                            acquire() { curl -sf $LOCKS/$1/keys/one/acquire -d '{"autoRenew":true}'; }
                            if mkdir /state/crashed; then
                              until acquire orphaned; do sleep 1; done
                              sleep 5
                              exit
                            fi
                            while sleep 5; do acquire limited; done
                            """;
                    String second = "  - {name: second, image: %s, command: [bash, -c, 'trap exit TERM; %s & wait']}"
                            .formatted(Images.app(), IDLE_SCRIPT);
                    it.applyApp("app", "orphaned,limited", script, second);
                });
    }

    /** The application never releases a key, and its later calls for that key time out. */
    private static AlertScenario stuckKey() {
        return AlertScenario.of("stuck-key", "HoldfastKeyStuck").given(it -> {
            it.applyLock("stuck", "mode: Mutex");
            it.applyApp("app", "stuck", """
                    while sleep 1; do curl -s $LOCKS/stuck/acquire -d '{"keys":["one"],"autoRenew":true,"wait":"5s"}'; done
                    """);
        });
    }

    private static AlertScenario applicationThatNeverPolls() {
        return AlertScenario.of("no-polls", "HoldfastShardsWithoutOwner").given(it -> {
            it.applyLock("shards", "mode: Shards, shards: 2");
            it.applyApp("app", "shards", IDLE_SCRIPT);
        });
    }

    /** The application takes shards, and then stays silent until it has lost them. */
    private static AlertScenario applicationThatPollsRarely() {
        return AlertScenario.of("rare-polls", "HoldfastShardChangesOwner")
                .withSideEffects("HoldfastShardsWithoutOwner")
                .given(it -> {
                    it.applyLock("shards", "mode: Shards, shards: 2");
                    it.applyApp("app", "shards", """
                            while true; do
                              until curl -s $LOCKS/shards | grep -q fencingToken; do sleep 0.5; done
                              while curl -s $LOCKS/shards/status | grep -q fencingToken; do sleep 1; done
                            done
                            """);
                });
    }

    /** The same server is a Redis node in sets of five, three and one. */
    private static AlertScenario lostRedisServer() {
        return AlertScenario.of("lost-node", "HoldfastNodeNotVoting", "HoldfastNoSpareNode", "HoldfastNoQuorum")
                .withSideEffects("HoldfastClockRecovery", "HoldfastLeaseLost", "HoldfastNodeSetNotReady")
                .given(it -> {
                    it.startRedis("redis", 5);
                    it.applyExternalNodeSet("five", Duration.ofSeconds(10), 6380, 6381, 6382, 6383, 6384);
                    it.applyExternalNodeSet("three", Duration.ofSeconds(10), 6380, 6381, 6382);
                    it.applyExternalNodeSet("one", Duration.ofSeconds(10), 6380);
                    List.of("five", "three", "one").forEach(set -> it.applyLock(set, "nodeSet: " + set));
                    it.applyApp("app", "five,three,one", IDLE_SCRIPT);
                })
                .when((it, prometheus) -> {
                    prometheus.awaitMatch(
                            "sum(holdfast_nodes{state=\"Voting\", namespace=\"" + it.name() + "\"}) == 9");
                    it.exec("redis", "redis-cli -p 6380 shutdown");
                });
    }

    private static AlertScenario redisOnOneMachine() {
        return AlertScenario.of("crowded", "HoldfastMajorityOnOneMachine")
                .given(it -> it.applyNodeSet(
                        "crowded",
                        "image: \"%s\", scheduling: {nodeSelector: {kubernetes.io/hostname: node2}}"
                                .formatted(Images.redis().orElseThrow())));
    }

    /**
     * An application uses nine tenths of the connections of one Redis node, which leaves enough for the other scenarios.
     * Redis counts a connection before its TLS handshake.
     */
    private static AlertScenario leakedConnections() {
        return AlertScenario.of("connections", "HoldfastNodesExhausted")
                .given(it -> {
                    it.applyLock("work", "");
                    it.applyApp("app", "work", IDLE_SCRIPT);
                })
                .when((it, _) -> {
                    it.awaitPod("app");
                    String node = it.kubectl(
                            "get rns cluster -ojsonpath={.status.nodes[0].address} --namespace=" + OPERATOR_NAMESPACE);
                    it.exec("app", """
                            bash -c 'for _ in {1..360}; do
                              exec {redis}<>/dev/tcp/%s
                            done; sleep infinity' >/dev/null 2>&1 &
                            """.formatted(node.replace(':', '/')));
                });
    }

    /** The pod's access token becomes invalid. With {@code maxHold}, its condition changes all the time. */
    private static AlertScenario recreatedServiceAccount() {
        return AlertScenario.of("account", "HoldfastPodConditionsFail")
                .given(it -> {
                    it.applyLock("work", "maxHold: 10s");
                    it.applyApp("app", "work", IDLE_SCRIPT);
                })
                .when((it, _) -> {
                    it.awaitPod("app");
                    it.kubectl("delete serviceaccount default --wait=false");
                });
    }

    private static AlertScenario fullQuota() {
        return AlertScenario.of("quota", "HoldfastPodsRefused").given(it -> {
            it.kubectl("create quota full --hard=pods=0");
            it.kubectl("wait quota/full --for=jsonpath={.status.hard.pods}=0 --timeout=2m");
            it.applyLock("work", "");
            it.applyApp("app", "work", IDLE_SCRIPT);
        });
    }

    /** The sidecar starts and holds the lock, but one container of the application never does. */
    private static AlertScenario missingApplicationImage() {
        return AlertScenario.of("app-image", "HoldfastPodsPending")
                .given(it -> {
                    it.applyLock("work", "");
                    it.applyApp("app", "work", IDLE_SCRIPT, "  - {name: worker, image: holdfast-e2e/missing:local}");
                })
                .when((it, _) -> it.kubectl("wait dlock/work --for=condition=Held --timeout=4m"));
    }

    private static AlertScenario unschedulablePod() {
        return AlertScenario.of("no-node", "HoldfastPodsPending").given(it -> {
            it.applyLock("shards", "mode: Shards, shards: 2");
            it.applyApp("app", "shards", IDLE_SCRIPT, "nodeSelector: {pool: missing}");
        });
    }

    private static AlertScenario leaseTooLong() {
        return AlertScenario.of("long-lease", "HoldfastLockNotReady")
                .given(it -> it.applyLock("work", "leaseDuration: 5m"));
    }

    private static AlertScenario missingRedisImage() {
        return AlertScenario.of("no-image", "HoldfastNodeSetNotReady").given(it -> {
            it.applyNodeSet("broken", "nodes: 1, image: \"holdfast-e2e/missing:local\"");
            it.applyLock("work", "nodeSet: broken");
        });
    }

    /** The test installs the chart with {@link #refusedValues}, and a policy refuses the status of a lock. */
    private static AlertScenario refusedStatus() {
        return AlertScenario.of("refused", "HoldfastConfigurationRefused", "HoldfastReconciliationsFail")
                .withSideEffects("HoldfastLockNotReady")
                .given(it -> it.refuseUpdates("holdfast.dev", "distributedlocks/status", "true"))
                .when((it, _) -> it.applyLock("work", ""));
    }

    /**
     * A webhook that never responds delays each status of some locks that change all the time. That begins before
     * Prometheus starts, because one sample of an empty queue would keep the rule from matching for ten minutes.
     */
    private static AlertScenario slowApiServer() {
        return AlertScenario.of("slow", "HoldfastReconciliationsPileUp")
                // Each scrape may fall between two terms of these locks.
                .withSideEffects("HoldfastLockWithoutHolder")
                .given(it -> {
                    List<String> locks = List.of("a", "b", "c", "d");
                    locks.forEach(lock -> it.applyLock(lock, "maxHold: 2s"));
                    it.applyApp(
                            "app",
                            String.join(",", locks),
                            "perl -MIO::Socket::INET -e '$port = IO::Socket::INET->new(LocalPort => 8443, Listen => 99); sleep'");
                    it.kube().apply("""
                    apiVersion: admissionregistration.k8s.io/v1
                    kind: ValidatingWebhookConfiguration
                    metadata: {name: %1$s}
                    webhooks:
                      - name: slow.example.com
                        clientConfig: {url: "https://%2$s:8443"}
                        namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %1$s}}
                        rules: [{apiGroups: [holdfast.dev], apiVersions: ["*"], operations: [UPDATE], resources: [distributedlocks/status]}]
                        admissionReviewVersions: [v1]
                        sideEffects: None
                        failurePolicy: Ignore
                        timeoutSeconds: 3
                    """.formatted(
                                    it.name(), it.awaitPod("app").getStatus().getPodIP()));
                    await("the third term of a lock")
                            .atMost(Duration.ofMinutes(3))
                            .pollInterval(Duration.ofSeconds(1))
                            .until(() -> it.kube()
                                    .resource("holdfast.dev/v1alpha1", "DistributedLock", "a")
                                    .at("/status/history")
                                    .has(2));
                });
    }

    private static AlertScenario standbyCutOffFromApiServer() {
        return AlertScenario.of("stale", "HoldfastOperatorCachesStale").when((it, prometheus) -> {
            prometheus.awaitMatch("holdfast_operator_leading == 0");
            String standby = prometheus
                    .query("holdfast_operator_leading == 0")
                    .getFirst()
                    .path("pod")
                    .asText();
            AlertNamespace.dropPackets(
                    it.kube()
                            .client()
                            .pods()
                            .inNamespace(OPERATOR_NAMESPACE)
                            .withName(standby)
                            .get(),
                    443);
        });
    }

    /** The operator does not wait for a pod that cannot report, and that pod's kubelet does not deliver the new number. */
    private static AlertScenario missedChangeOfShards() {
        return AlertScenario.of("counts", "HoldfastShardCountsDiffer")
                .withSideEffects("HoldfastPodConditionsFail")
                .in(CLUSTER_WIDE)
                .given(it -> {
                    it.refuseUpdates(
                            "",
                            "pods/status",
                            "object.metadata.name.startsWith('behind') && request.userInfo.username.endsWith(':default')");
                    it.applyLock("shards", "mode: Shards, shards: 2");
                    it.applyApp(
                            "current",
                            "shards",
                            "while sleep 2; do curl -so /dev/null $LOCKS/shards; done",
                            "nodeName: node1");
                    it.awaitPod("current");
                    it.applyApp("behind", "shards", IDLE_SCRIPT, "nodeName: node3");
                })
                .when((it, _) -> {
                    it.awaitPod("behind");
                    AlertNamespace.runMachineScript("pause-kubelet", "node3");
                    it.applyLock("shards", "mode: Shards, shards: 4");
                });
    }

    /** Two of the cluster's three Redis nodes lose their data. Another scenario stops the kubelet of the third. */
    private static AlertScenario restartedRedisMajority() {
        return AlertScenario.of("restart", "HoldfastClockRecovery")
                .in(CLUSTER_WIDE)
                .given(it -> {
                    it.applyLock("work", "");
                    it.applyApp("app", "work", IDLE_SCRIPT, "nodeName: node1");
                })
                .when((it, _) -> {
                    try (Kube operator = it.installation().operator()) {
                        for (Pod pod : new RedisPods(operator, "cluster").pods()) {
                            if (!pod.getSpec().getNodeName().equals("node3")) {
                                operator.deleteWithGrace(pod.getMetadata().getName());
                            }
                        }
                    }
                });
    }

    /** The webhook cannot read the lock of a new pod. */
    private static AlertScenario webhookWithoutRights() {
        return AlertScenario.of("webhook", "HoldfastAdmissionsFail")
                .in(CLUSTER_WIDE)
                .when((it, _) -> {
                    it.kube()
                            .client()
                            .rbac()
                            .clusterRoles()
                            .withName("holdfast-operator")
                            .edit(role -> {
                                role.getRules().stream()
                                        .filter(rule -> rule.getResources().contains("distributedlocks"))
                                        .forEach(rule -> rule.getVerbs().remove("get"));
                                return role;
                            });
                    it.applyApp("app", "work", IDLE_SCRIPT);
                });
    }

    private static AlertScenario noOperator() {
        return AlertScenario.of("operator", "HoldfastOperatorNotLeading")
                .in(NO_OPERATOR)
                .when((it, _) -> it.kubectl(
                        "scale deployment holdfast-operator --replicas=0 --namespace=" + OPERATOR_NAMESPACE));
    }
}
