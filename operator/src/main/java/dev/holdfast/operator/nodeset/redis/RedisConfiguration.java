package dev.holdfast.operator.nodeset.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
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

    public static final String FILE_NAME = "redis.conf";

    /** The directory in which Redis pods mount the configuration, ACL file, functions and certificates. */
    private static final String CONFIG_DIRECTORY = "/etc/holdfast-redis/";

    private static final String BASE_CONFIG = readManifest(FILE_NAME);

    /** The base of the default memory limit, for Redis itself and the lock data. */
    private static final int BASE_MEMORY_MIB = 28;
    /**
     * How many client pods one additional MiB of memory supports. A connection takes 40 kB, and a pod's previous
     * connection may still be open.
     */
    private static final int CLIENT_PODS_PER_MEBIBYTE = 10;

    private static final int TLS_CONNECTIONS_PER_MEBIBYTE = 20;

    /**
     * Connections to allow for each client pod. A sidecar uses one, but when it reconnects, Redis may not have noticed
     * yet that the old one is closed.
     */
    private static final int CONNECTIONS_PER_POD = 2;

    /** Additional connections to allow for the operator. */
    private static final int OPERATOR_CONNECTIONS = 200;

    private RedisConfiguration() {}

    /** Returns the {@code maxclients} setting of a Redis node. */
    public static int maxClients(RedisNodeSetSpec spec) {
        return CONNECTIONS_PER_POD * spec.pods() + OPERATOR_CONNECTIONS;
    }

    public static String render(RedisNodeSetSpec spec) {
        List<String> lines = new ArrayList<>(MultiTenantNodes.SETTINGS);
        lines.addAll(spec.tls() == Tls.Enabled ? tlsDirectives() : List.of("port " + NodeSetNames.REDIS_PORT));
        // Without storage, Redis writes nothing, and uses this directory only to load its functions.
        lines.add("dir " + (spec.storage() == null ? CONFIG_DIRECTORY : "/data"));
        lines.add("appendonly " + (spec.storage() == null ? "no" : "yes"));
        if (spec.storage() != null) {
            // Store only commands in the AOF. Snapshots are not compatible between Redis, Valkey and their versions.
            lines.add("aof-use-rdb-preamble no");
        }
        lines.add("maxmemory " + maxMemory(spec));
        return BASE_CONFIG + String.join("\n", lines) + '\n';
    }

    /**
     * Returns the TLS lines of {@code redis.conf}. Client certificates are not required, because sidecars log in with a
     * password.
     */
    private static List<String> tlsDirectives() {
        return List.of(
                "port 0",
                "tls-port " + NodeSetNames.REDIS_PORT,
                "tls-cert-file " + CONFIG_DIRECTORY + NodeFiles.CERTIFICATE_FILE,
                "tls-key-file " + CONFIG_DIRECTORY + NodeFiles.PRIVATE_KEY_FILE,
                "tls-ca-cert-file " + CONFIG_DIRECTORY + NodeFiles.CA_FILE,
                "tls-auth-clients no",
                "tls-protocols \"TLSv1.2 TLSv1.3\"");
    }

    /** Returns the resource limits of the Redis container, without the memory for TLS. */
    public static Map<String, Quantity> resourceLimits(RedisNodeSetSpec spec) {
        return resourceLimits(spec, 0);
    }

    /**
     * Returns the resource limits of a Redis container with TLS. OpenSSL takes 50 kB for each connection, which Redis
     * does not count toward {@code maxmemory}. Without room for that, a full Redis node would be killed instead of
     * refusing writes.
     */
    public static Map<String, Quantity> resourceLimitsWithTls(RedisNodeSetSpec spec) {
        return resourceLimits(spec, maxClients(spec) / TLS_CONNECTIONS_PER_MEBIBYTE);
    }

    private static Map<String, Quantity> resourceLimits(RedisNodeSetSpec spec, int extraMebibytes) {
        String memory = BASE_MEMORY_MIB + spec.pods() / CLIENT_PODS_PER_MEBIBYTE + extraMebibytes + "Mi";
        return mergeQuantities(Map.of("memory", memory), spec.resources().limits());
    }

    /** Merges two maps of resource quantities. The values in {@code overrides} override the defaults. */
    public static Map<String, Quantity> mergeQuantities(Map<String, String> defaults, Map<String, String> overrides) {
        Map<String, Quantity> merged = new HashMap<>();
        defaults.forEach((name, amount) -> merged.put(name, new Quantity(amount)));
        overrides.forEach((name, amount) -> merged.put(name, new Quantity(amount)));
        return merged;
    }

    /**
     * Returns the {@code maxmemory} setting in bytes: three quarters of {@link #resourceLimits(RedisNodeSetSpec)}, leaving the rest for
     * memory that Redis does not count.
     */
    private static String maxMemory(RedisNodeSetSpec spec) {
        return Quantity.getAmountInBytes(
                        Objects.requireNonNull(resourceLimits(spec).get("memory")))
                .multiply(BigDecimal.valueOf(3))
                .divideToIntegralValue(BigDecimal.valueOf(4))
                .toBigInteger()
                .toString();
    }

    /** Returns the contents of a file in {@code resources/manifests}. */
    public static String readManifest(String file) {
        try (InputStream text = RedisConfiguration.class.getResourceAsStream("/manifests/" + file)) {
            return new String(Objects.requireNonNull(text).readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
