package dev.holdfast.sidecar.config;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The settings of one DistributedLock.
 *
 * @param appHealth the health check that must succeed while this pod leads; absent: none
 */
public record LockConfig(Mode mode, Lock lock, NodeSet nodeSet, Optional<AppHealth> appHealth) {

    /** How the lock is acquired. */
    public enum Mode {
        /** Every sidecar campaigns for the lock. */
        LEADER,
        /** Applications acquire keys of the lock. */
        MUTEX
    }

    /**
     * Whether both configurations have the same nodes and the same connection settings. Credentials and the CA may
     * differ, because each new connection reads them again. An upgrade or a rollback of the operator changes
     * whether the file calls them external.
     */
    boolean hasTheNodesOf(LockConfig other) {
        return nodeSet.name().equals(other.nodeSet.name())
                && nodeSet.uid().equals(other.nodeSet.uid())
                && nodeSet.nodes().equals(other.nodeSet.nodes())
                && nodeSet.maxLease().equals(other.nodeSet.maxLease())
                && nodeSet.durable() == other.nodeSet.durable()
                && nodeSet.functions() == other.nodeSet.functions()
                && nodeSet.security().certificateAuthority().isPresent()
                        == other.nodeSet.security().certificateAuthority().isPresent();
    }

    /** Reads the file of a lock. Each connection reads its credentials from the same directory later. */
    static LockConfig read(Path directory, Path file) {
        try {
            return parse(directory, file, Files.readString(file));
        } catch (IOException e) {
            throw new IllegalArgumentException(file + " cannot be read: " + e, e);
        }
    }

    private static LockConfig parse(Path directory, Path file, String text) {
        try {
            JsonObject json = new JsonObject(text);
            String name = text(json, "lock");
            Lock lock = new Lock(
                    name,
                    duration(json, "leaseDuration"),
                    json.containsKey("lockDelay") ? duration(json, "lockDelay") : Duration.ZERO,
                    json.getValue("maxHold") == null ? Optional.empty() : Optional.of(duration(json, "maxHold")),
                    json.getInteger("holders", 1),
                    true);
            return new LockConfig(
                    mode(text(json, "mode")),
                    lock,
                    nodeSet(directory, json.getJsonObject("nodeSet")),
                    Optional.ofNullable(json.getJsonObject("appHealth")).map(LockConfig::appHealth));
        } catch (DecodeException | ClassCastException | IllegalArgumentException e) {
            throw new IllegalArgumentException(file + ": " + e.getMessage(), e);
        }
    }

    private static NodeSet nodeSet(Path directory, @Nullable JsonObject json) {
        if (json == null) {
            throw new IllegalArgumentException("nodeSet is missing");
        }
        String name = text(json, "name");
        List<Endpoint> nodes = new ArrayList<>();
        for (Object node : json.getJsonArray("nodes", new JsonArray())) {
            nodes.add(Endpoint.parse(node.toString()));
        }
        Path folder = directory.resolve("credentials").resolve(name);
        boolean tls = Boolean.TRUE.equals(json.getBoolean("tls", false));
        boolean durable = Boolean.TRUE.equals(json.getBoolean("durable", false));
        boolean functions = Boolean.TRUE.equals(json.getBoolean("functions", false));
        Security security = new Security(
                () -> credentials(folder),
                tls ? Optional.of(() -> certificateAuthority(folder.resolve("ca.crt"))) : Optional.empty());
        boolean external = Boolean.TRUE.equals(json.getBoolean("external", false));
        Duration longest = duration(json, "maxLeaseDuration");
        return new NodeSet(name, text(json, "uid"), nodes, longest, durable, functions, security, external);
    }

    private static AppHealth appHealth(JsonObject json) {
        return new AppHealth(
                text(json, "path"),
                json.getInteger("port", 0),
                duration(json, "period"),
                json.getInteger("failureThreshold", 0));
    }

    /** Called for each connection, because the mounted Secret may have changed. */
    private static Optional<Credentials> credentials(Path folder) {
        Path password = folder.resolve("password");
        if (!Files.exists(password)) {
            return Optional.empty();
        }
        try {
            Path user = folder.resolve("username");
            String name = Files.exists(user) ? Files.readString(user).strip() : "";
            return Optional.of(new Credentials(
                    name.isEmpty() ? "default" : name,
                    Files.readString(password).strip()));
        } catch (IOException e) {
            throw new IllegalStateException(password + " cannot be read: " + e.getMessage(), e);
        }
    }

    /** Called for each connection, as {@link #credentials}. */
    private static byte[] certificateAuthority(Path file) {
        try {
            return Files.readAllBytes(file);
        } catch (IOException e) {
            throw new IllegalStateException(file + " cannot be read: " + e.getMessage(), e);
        }
    }

    private static Mode mode(String text) {
        return switch (text) {
            case "Leader" -> Mode.LEADER;
            case "Mutex" -> Mode.MUTEX;
            default -> throw new IllegalArgumentException("mode is \"" + text + "\"; use Leader or Mutex");
        };
    }

    private static Duration duration(JsonObject json, String field) {
        try {
            return DurationText.parse(text(json, field));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(field + " " + e.getMessage(), e);
        }
    }

    private static String text(JsonObject json, String field) {
        if (json.getValue(field) instanceof String text && !text.isEmpty()) {
            return text;
        }
        throw new IllegalArgumentException(field + " is missing or not a text");
    }

    /**
     * The health check of the application.
     *
     * @param path of the request to 127.0.0.1; a status from 200 to 399 is healthy
     * @param period from one request to the next
     * @param failureThreshold how many failures in a row make the application unhealthy; one success makes it healthy
     *     again
     */
    public record AppHealth(String path, int port, Duration period, int failureThreshold) {

        /** Checks the ranges. */
        public AppHealth {
            if (!path.startsWith("/")) {
                throw new IllegalArgumentException("appHealth.path is \"" + path + "\"; begin it with /");
            }
            if (port < 1 || port > 65_535) {
                throw new IllegalArgumentException("appHealth.port is " + port + "; set 1 to 65535");
            }
            if (!period.isPositive() || failureThreshold < 1) {
                throw new IllegalArgumentException("appHealth.period and failureThreshold must be above 0");
            }
        }
    }
}
