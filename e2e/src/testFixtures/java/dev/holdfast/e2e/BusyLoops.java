package dev.holdfast.e2e;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;

/** Shell loops in pods that use all CPU on demand. */
final class BusyLoops {

    /** The loops end by themselves, because otherwise a gap might never end. */
    static final Duration MAX_BUSY_TIME = Duration.ofSeconds(75);

    /** Starts four loops in the background. They are busy until the time in a file. */
    static final String SCRIPT = "for _ in 1 2 3 4; do while sleep 1; do"
            + " while read -r end </shared/busy && ((EPOCHSECONDS < end)); do :; done; done 2>/dev/null & done;";

    private BusyLoops() {}

    /** Makes the loops of all pods busy, until the site is repaired. */
    static void start(Site site) {
        runUntil(Instant.now().plus(MAX_BUSY_TIME));
        site.onRepair(() -> runUntil(Instant.EPOCH));
    }

    /** Starts a pod with the loops and a request of 1350m beside each {@link ElectorApp}, until the site is repaired. */
    static void addNeighbors(Site site) {
        Kube kube = site.kube();
        kube.apply("""
                apiVersion: apps/v1
                kind: DaemonSet
                metadata: {name: neighbor}
                spec:
                  selector: {matchLabels: {app: neighbor}}
                  template:
                    metadata: {labels: {app: neighbor}}
                    spec:
                      terminationGracePeriodSeconds: 0
                      affinity: {nodeAffinity: {%s}}
                      containers:
                        - name: loops
                          image: %s
                          command: [bash, -c, '%s wait']
                          resources: {requests: {cpu: 1350m}}
                          volumeMounts: [{name: shared, mountPath: /shared}]
                      volumes: [{name: shared, hostPath: {path: '%s'}}]
                """.formatted(ElectorApp.NOT_THE_CONTROL_PLANE, Images.app(), SCRIPT, ElectorApp.SHARED_FOLDER));
        site.onRepair(() -> site.kubectl(kube.namespace()).output("delete", "daemonset/neighbor"));
        site.kubectl(kube.namespace()).output("rollout", "status", "daemonset/neighbor");
    }

    private static void runUntil(Instant end) {
        try {
            Files.writeString(ElectorApp.SHARED_FOLDER.resolve("busy"), end.getEpochSecond() + "\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
