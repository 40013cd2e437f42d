package dev.holdfast.operator.webhook;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.StreamSupport;

/** The files and the environment that a kubelet gives to an injected pod's sidecar. */
record MountedSidecar(Map<String, String> environment) {
    static final String POD = "till-7d4b9";

    private static final String MOUNT_PATH = "/etc/holdfast";

    static MountedSidecar of(JsonNode pod, ClusterLookup locks, Path folder) throws IOException {
        JsonNode container = named(pod.path("spec").path("initContainers"), "holdfast");
        JsonNode mount = named(container.path("volumeMounts"), "holdfast");
        if (!MOUNT_PATH.equals(mount.path("mountPath").asText())) {
            throw new IllegalStateException("the sidecar reads " + MOUNT_PATH);
        }
        for (String volume : List.of("holdfast", "holdfast-locks")) {
            JsonNode sources = named(pod.path("spec").path("volumes"), volume)
                    .path("projected")
                    .path("sources");
            for (JsonNode source : sources) {
                write(source, locks, folder);
            }
        }
        Map<String, String> environment = new HashMap<>();
        for (JsonNode variable : container.path("env")) {
            if (variable.has("value")) {
                environment.put(
                        variable.path("name").asText(), variable.path("value").asText());
                continue;
            }
            JsonNode field = variable.path("valueFrom").path("fieldRef").path("fieldPath");
            environment.put(
                    variable.path("name").asText(),
                    switch (field.asText()) {
                        case "metadata.name" -> POD;
                        case "metadata.namespace" -> Scenario.NAMESPACE;
                        case "metadata.uid" -> "8f3c";
                        case "spec.nodeName" -> "machine-1";
                        case "metadata.labels['holdfast.dev/inject']" ->
                            pod.at("/metadata/labels/holdfast.dev~1inject").asText();
                        case "metadata.annotations['holdfast.dev/may-start']" ->
                            pod.at("/metadata/annotations/holdfast.dev~1may-start")
                                    .asText();
                        default -> throw new IllegalStateException("no field of a pod: " + field);
                    });
        }
        // Instead of /etc/holdfast, which a test cannot write.
        environment.put("HOLDFAST_CONFIG", folder.toString());
        environment.put("HOLDFAST_LOCKS", folder.toString());
        environment.replace(
                "HOLDFAST_SHARED_MEMORY",
                Files.createDirectories(folder.resolve("shm")).toString());
        return new MountedSidecar(Map.copyOf(environment));
    }

    private static void write(JsonNode source, ClusterLookup locks, Path folder) throws IOException {
        for (JsonNode item : source.path("configMap").path("items")) {
            if (!source.path("configMap").path("name").asText().equals("kube-root-ca.crt")) {
                throw new IllegalStateException("sidecars must not trust what accounts with fewer rights can write");
            }
            write(folder, item.path("path").asText(), "authority");
        }
        for (JsonNode item : source.path("secret").path("items")) {
            String name = source.path("secret").path("name").asText();
            String key = item.path("key").asText();
            write(folder, item.path("path").asText(), key.endsWith(".json") ? lock(name, key, locks) : "the " + key);
        }
        for (JsonNode item : source.path("downwardAPI").path("items")) {
            String field = item.path("fieldRef").path("fieldPath").asText();
            if (field.equals("metadata.labels") && item.path("path").asText().equals("labels")) {
                write(folder, "labels", "app=\"till\"");
                continue;
            }
            String lock = item.path("path").asText().replace("resign/", "");
            String annotation = lock.equals("when-held") ? "holdfast.dev/start" : "resign.holdfast.dev/" + lock;
            if (!field.equals("metadata.annotations['" + annotation + "']")) {
                throw new IllegalStateException("no field that the sidecar reads: " + field);
            }
            write(folder, item.path("path").asText(), "");
        }
        if (source.has("serviceAccountToken")) {
            write(folder, source.path("serviceAccountToken").path("path").asText(), "token");
        }
    }

    /** Like the operator's file, but with names that do not come from the code under test. */
    private static String lock(String name, String key, ClusterLookup locks) {
        String lock = key.replaceAll("\\.json$", "");
        if (!name.equals("holdfast-" + lock + "-lock")) {
            throw new IllegalStateException("Secret " + name + " has no key " + key);
        }
        var spec = locks.find(DistributedLock.class, Scenario.NAMESPACE, lock)
                .orElseThrow()
                .getSpec();
        String nodeSet = Objects.requireNonNullElse(spec.nodeSet(), "cluster");
        boolean tls = locks.find(RedisNodeSet.class, Scenario.NAMESPACE, nodeSet)
                .map(set -> Objects.toString(
                                set.getSpec().external() == null
                                        ? set.getSpec().tls()
                                        : set.getSpec().external().tls())
                        .equals("On"))
                .orElse(false);
        return """
                {"lock": "%1$s", "namespace": "shop", "mode": "%2$s", %6$s"leaseDuration": "10s", "lockDelay": "0s",
                 "nodeSet": {"name": "%3$s", "uid": "4f1c2a", "maxLeaseDuration": "1m", "durable": false, "tls": %4$s,
                  "functions": %5$s,
                  "nodes": ["holdfast-%3$s-0.shop.svc:6379", "holdfast-%3$s-1.shop.svc:6379",
                            "holdfast-%3$s-2.shop.svc:6379"]}}
                """.formatted(
                        lock,
                        spec.mode(),
                        nodeSet,
                        tls,
                        nodeSet.equals("cluster"),
                        spec.shards() == null ? "" : "\"shards\": " + spec.shards() + ", ");
    }

    private static void write(Path folder, String path, String content) throws IOException {
        Path file = folder.resolve(path);
        Files.createDirectories(Objects.requireNonNull(file.getParent()));
        Files.writeString(file, content);
    }

    private static JsonNode named(JsonNode list, String name) {
        return StreamSupport.stream(list.spliterator(), false)
                .filter(entry -> entry.path("name").asText().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("there is no " + name));
    }
}
