package dev.holdfast.e2e;

import java.util.UUID;

/** Volumes on the disks of all machines. Tests create them, because the cluster may have no provisioner. */
record Volumes(Kube kube, String storageClass) implements AutoCloseable {

    private static final String LABEL = "e2e.holdfast.dev/class";

    /** Creates empty volumes of 64Mi in a new storage class. */
    static Volumes create(NodeShell shell, int count) {
        String storageClass = "holdfast-e2e-" + UUID.randomUUID();
        for (int i = 0; i < count; i++) {
            String name = storageClass + "-" + i;
            String machine = shell.machines().get(i % shell.machines().size());
            String folder = NodeShell.FOLDER + "/" + name;
            shell.run(machine, "mkdir -m 777 " + folder);
            shell.kube().apply("""
                    apiVersion: v1
                    kind: PersistentVolume
                    metadata: {name: %1$s, labels: {%2$s: %3$s}}
                    spec:
                      capacity: {storage: 64Mi}
                      accessModes: [ReadWriteOnce]
                      storageClassName: %3$s
                      hostPath: {path: %4$s}
                      nodeAffinity:
                        required:
                          nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%5$s]}]}]
                    """.formatted(name, LABEL, storageClass, folder, machine));
        }
        return new Volumes(shell.kube(), storageClass);
    }

    @Override
    public void close() {
        kube.client().persistentVolumes().withLabel(LABEL, storageClass).delete();
    }
}
