package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.Leaders.Leader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A store that refuses writes with an old fencing token, and logs what it does. The writers are containers in pods that
 * compete for a lock. Each of them writes continuously while its sidecar says that the pod holds the lock.
 */
record FencedStore(Kube kube) {

    /** The name of the store's pod and Service. */
    private static final String NAME = "fenced-store";

    private static final String WRITER = "fenced-writer";

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);

    /**
     * The writes to one resource, without repetitions.
     *
     * @param refused one entry for each series of stale writes
     */
    record Writes(Leaders accepted, List<Leader> refused) {

        /** Ignores the lines of other resources. */
        static Writes parse(List<String> lines, String resource) {
            List<String[]> done = lines.stream()
                    .map(line -> line.split(" ", -1))
                    .filter(words -> words[0].equals(resource))
                    .toList();
            return new Writes(Leaders.of(leaders(done, "taken")), leaders(done, "refused"));
        }

        private static List<Leader> leaders(List<String[]> done, String verdict) {
            return done.stream()
                    .filter(words -> words[1].equals(verdict))
                    .map(words -> new Leader(words[3], Long.parseLong(words[2])))
                    .toList();
        }

        /** Returns the token of the last accepted write, or 0. */
        long token() {
            return accepted.inOrder().isEmpty()
                    ? 0
                    : accepted.inOrder().getLast().token();
        }
    }

    /** Starts the store unless it runs already, and returns when it is ready. */
    static FencedStore start(Kube kube) {

        kube.applyConfigMap(NAME, Project.RESOURCES.resolve("fenced-store.pl"));
        kube.applyConfigMap(WRITER, Project.RESOURCES.resolve("fenced-writer.pl"));
        kube.apply(Images.substituteImages(Project.read(Project.RESOURCES.resolve("fenced-store.yaml"))));
        kube.client().pods().inNamespace(kube.namespace()).withName(NAME).waitUntilReady(3, TimeUnit.MINUTES);
        return new FencedStore(kube);
    }

    /** Adds a writer to each pod of a manifest. The pods must have a container {@code app} and volumes. */
    static String withWriters(String yaml, String lock) {
        return yaml.replace("      containers:\n        - name: app\n", """
                      containers:
                        - name: writer
                          image: %s
                          imagePullPolicy: IfNotPresent
                          command: [perl, /writer/fenced-writer.pl, %s, "%s:8080"]
                          volumeMounts: [{name: writer, mountPath: /writer}]
                        - name: app
                """.formatted(Images.app(), lock, NAME))
                .replace(
                        "      volumes:\n",
                        "      volumes:\n        - {name: writer, configMap: {name: " + WRITER + "}}\n");
    }

    Writes writes(String resource) {
        String log = kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(NAME)
                .getLog();
        return Writes.parse(log.lines().toList(), resource);
    }

    /** Waits until the store has accepted a write with this token or a greater one. Returns all writes so far. */
    Writes awaitToken(String resource, long token) {
        return await("a write with token " + token)
                .atMost(AWAIT_TIMEOUT)
                .until(() -> writes(resource), writes -> writes.token() >= token);
    }
}
