package dev.holdfast.e2e;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** A trial application with three pods that run worker.sh, and a lock with a Service. It runs on any cluster. */
record ScriptApp(String name, Set<Trait> traits) implements TrialApp {

    @Override
    public int replicas() {
        return 3;
    }

    @Override
    public List<String> lines(Site site) {
        return site.lines(folder());
    }

    /** The folder of each machine with the logs of its pods. */
    private String folder() {
        return NodeShell.FOLDER + "/" + name;
    }

    @Override
    public String prerequisites() {
        return """
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %1$s, labels: {trial: %1$s}}
                spec:
                  exposure: {service: {ports: [{port: 80}]}}
                  lockDelay: %3$s
                  %2$s
                """.formatted(
                        name,
                        ifTrait(Trait.HEALTH_CHECK, "appHealth: {httpGet: {path: /, port: 8080}, periodSeconds: 1}"),
                        lockDelay());
    }

    @Override
    public String deployment(Revision revision, int replicas, Optional<String> victim) {
        return """
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: %1$s}
                spec:
                  replicas: %2$d
                  minReadySeconds: %3$d
                  selector: {matchLabels: {trial: %1$s}}
                  template:
                    metadata:
                      labels: {trial: %1$s, release: %4$s, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: %1$s}
                    spec:
                      terminationGracePeriodSeconds: %5$d
                      affinity: {%6$s}
                      topologySpreadConstraints:
                        - topologyKey: kubernetes.io/hostname
                          maxSkew: 1
                          whenUnsatisfiable: DoNotSchedule
                          nodeTaintsPolicy: Honor
                          labelSelector: {matchLabels: {trial: %1$s, release: %4$s}}
                      containers:
                        - name: app
                          image: %7$s
                          imagePullPolicy: %8$s
                          command: %9$s
                          env:
                            - {name: SIGNS, value: "yes"}
                            - {name: DEAF, value: "%10$s"}
                            - {name: HEALTH, value: "%11$s"}
                          resources: {requests: {%15$s}, limits: {%12$s}}
                          lifecycle: {%13$s}
                          volumeMounts: [{name: app, mountPath: /app}, {name: steps, mountPath: /steps}]
                      volumes:
                        - {name: app, configMap: {name: worker}}
                        - {name: steps, hostPath: {path: %14$s, type: DirectoryOrCreate}}
                """.formatted(
                        name,
                        replicas,
                        // A container that crashes may be Ready for a moment, and the rollout would go on.
                        revision.canStart() ? 0 : 60,
                        revision,
                        graceSeconds(),
                        victim.map(machine -> affinity(revision, machine)).orElse(""),
                        revision == Revision.WITHOUT_IMAGE ? "holdfast-e2e/missing:local" : Images.app(),
                        revision == Revision.WITHOUT_IMAGE ? "Never" : "IfNotPresent",
                        revision == Revision.CRASHING ? "[sh, -c, exit 1]" : "[bash, /app/worker.sh, " + name + "]",
                        ifTrait(Trait.IGNORES_SIGTERM, "yes"),
                        ifTrait(Trait.HEALTH_CHECK, "yes"),
                        ifTrait(Trait.RESOURCE_LIMITS, "memory: 32Mi, ephemeral-storage: 4Mi"),
                        ifTrait(Trait.SLOW_PRE_STOP, "preStop: {exec: {command: [sleep, \"60\"]}}"),
                        folder(),
                        ifTrait(Trait.CPU_REQUEST, "cpu: 100m"));
    }

    private int graceSeconds() {
        Map<Trait, Integer> seconds =
                Map.of(Trait.SHORT_GRACE, 3, Trait.GRACE_1, 1, Trait.GRACE_2, 2, Trait.GRACE_5, 5, Trait.GRACE_30, 30);
        return traits.stream()
                .filter(seconds::containsKey)
                .findAny()
                .map(seconds::get)
                .orElse(12);
    }

    private static String affinity(Revision revision, String victim) {
        String elsewhere = "requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [%s]}"
                .formatted(term("NotIn", victim));
        return "nodeAffinity: {%s}".formatted(revision.canStart() ? preferredNodeAffinity(victim) : elsewhere);
    }

    /** A field of a nodeAffinity. */
    static String preferredNodeAffinity(String machine) {
        return "preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: %s}]"
                .formatted(term("In", machine));
    }

    private static String term(String operator, String machine) {
        return "{matchExpressions: [{key: kubernetes.io/hostname, operator: %s, values: [%s]}]}"
                .formatted(operator, machine);
    }

    private String ifTrait(Trait trait, String text) {
        return traits.contains(trait) ? text : "";
    }
}
