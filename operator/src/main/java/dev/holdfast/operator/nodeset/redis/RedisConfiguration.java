package dev.holdfast.operator.nodeset.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.redis.SharedNodes;
import io.fabric8.kubernetes.api.model.Quantity;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Builds the file {@code redis.conf} of a set's nodes from {@code manifests/redis.conf} and the set's spec. */
public final class RedisConfiguration {

    public static final String FILE = "redis.conf";

    /** Where nodes mount it, with the users, functions and certificates. */
    private static final String FOLDER = "/etc/holdfast-redis/";

    private static final String COMMON = manifest(FILE);

    /** The memory for Redis itself and its locks. */
    private static final int MEBIBYTES = 28;
    /** A new connection takes 40 kB, and the pod's old connection may still exist. */
    private static final int PODS_PER_MEBIBYTE = 10;

    /**
     * A sidecar has one connection. When it connects again, a node may not have noticed the end of the old connection.
     */
    private static final int CONNECTIONS_OF_A_POD = 2;

    /** Connections of the operator. */
    private static final int OTHER_CONNECTIONS = 200;

    private RedisConfiguration() {}

    /** How many connections a node accepts. */
    public static int maxClients(RedisNodeSetSpec spec) {
        return CONNECTIONS_OF_A_POD * spec.pods() + OTHER_CONNECTIONS;
    }

    public static String text(RedisNodeSetSpec spec) {
        List<String> lines = new ArrayList<>(SharedNodes.SETTINGS);
        lines.addAll(spec.tls() == Tls.On ? tls() : List.of("port " + NodeSetNames.PORT));
        // Without storage, a node writes nothing. It only reads its functions from this folder, if it has any.
        lines.add("dir " + (spec.storage() == null ? FOLDER : "/data"));
        lines.add("appendonly " + (spec.storage() == null ? "no" : "yes"));
        if (spec.storage() != null) {
            // Redis, Valkey and their versions cannot read each other's snapshots, but all read commands.
            lines.add("aof-use-rdb-preamble no");
        }
        lines.add("maxmemory " + maxMemory(spec));
        return COMMON + String.join("\n", lines) + '\n';
    }

    /** Sidecars log in with a password, so they need no client certificate. */
    private static List<String> tls() {
        return List.of(
                "port 0",
                "tls-port " + NodeSetNames.PORT,
                "tls-cert-file " + FOLDER + NodeFiles.CERTIFICATE,
                "tls-key-file " + FOLDER + NodeFiles.KEY,
                "tls-ca-cert-file " + FOLDER + NodeFiles.AUTHORITIES,
                "tls-auth-clients no",
                "tls-protocols \"TLSv1.2 TLSv1.3\"");
    }

    /** The resource limits of a node's container. */
    public static Map<String, Quantity> limits(RedisNodeSetSpec spec) {
        String memory = MEBIBYTES + spec.pods() / PODS_PER_MEBIBYTE + "Mi";
        return quantities(Map.of("memory", memory), spec.resources().limits());
    }

    /** Merges amounts by the name of their resource. Those that were asked for override the defaults. */
    public static Map<String, Quantity> quantities(Map<String, String> defaults, Map<String, String> asked) {
        Map<String, Quantity> merged = new HashMap<>();
        defaults.forEach((name, amount) -> merged.put(name, new Quantity(amount)));
        asked.forEach((name, amount) -> merged.put(name, new Quantity(amount)));
        return merged;
    }

    /** In bytes. A quarter of the container's memory stays free for what Redis does not count. */
    private static String maxMemory(RedisNodeSetSpec spec) {
        return Quantity.getAmountInBytes(Objects.requireNonNull(limits(spec).get("memory")))
                .multiply(BigDecimal.valueOf(3))
                .divideToIntegralValue(BigDecimal.valueOf(4))
                .toBigInteger()
                .toString();
    }

    /** The text of a file in {@code resources/manifests}. */
    public static String manifest(String file) {
        try (InputStream text = RedisConfiguration.class.getResourceAsStream("/manifests/" + file)) {
            return new String(Objects.requireNonNull(text).readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
