package dev.holdfast.local;

import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.local.LauncherException.UsageException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * The parsed command-line options.
 *
 * @param files the resource files to read; if empty, the example lock is used
 * @param podCount the number of pods to simulate
 * @param redisNodeCount the number of Redis nodes in each set; if empty, the number that the files declare
 * @param basePort the API port of pod 0; if empty, all pods use arbitrary free ports
 * @param listenAddress the address at which containers can reach the sidecars, which always listen on 127.0.0.1 too
 * @param redisServerPath the Redis executable that the user chose, or null to search for one
 */
record Options(
        Command command,
        List<Path> files,
        int podCount,
        OptionalInt redisNodeCount,
        OptionalInt basePort,
        InetAddress listenAddress,
        @Nullable String redisServerPath) {
    private static final int PORTS_PER_POD = 10;

    enum Command {
        DEMO,
        LOCAL;

        private List<String> supportedOptions() {
            return switch (this) {
                case DEMO -> List.of("--redis-server");
                case LOCAL -> List.of("-f", "--pods", "--nodes", "--port", "--listen", "--redis-server");
            };
        }
    }

    Options {
        files = List.copyOf(files);
    }

    int apiPortOf(int pod) {
        return basePort.orElseThrow() + PORTS_PER_POD * pod;
    }

    /** Returns the web UI's port: the last one in pod 0's port range, which its sidecar does not use. */
    int webUiPort() {
        return apiPortOf(1) - 1;
    }

    /**
     * Parses the command line.
     *
     * @param redisServerPath the Redis executable from the environment, which {@code --redis-server} overrides
     */
    static Options parse(List<String> arguments, @Nullable String redisServerPath) throws UsageException {
        var name = arguments.isEmpty() ? "" : arguments.getFirst();
        var command = switch (name) {
            case "demo" -> Command.DEMO;
            case "local" -> Command.LOCAL;
            default -> throw new UsageException("unknown command \"" + name + "\"; known: demo, local");
        };
        var server = redisServerPath == null || redisServerPath.isBlank() ? null : redisServerPath;
        var listenAddress = Ports.LOOPBACK;
        var files = new ArrayList<Path>();
        var podCount = 3;
        var redisNodeCount = OptionalInt.empty();
        var basePort = command == Command.LOCAL ? OptionalInt.of(4040) : OptionalInt.empty();
        var rest = new ArrayDeque<>(arguments.subList(1, arguments.size()));
        while (!rest.isEmpty()) {
            // Strip the argument, because a script with Windows line endings appends a carriage return to its last one.
            var parts = rest.remove().strip().split("=", 2);
            var option = parts[0].equals("--filename") ? "-f" : parts[0];
            if (command == Command.LOCAL && option.matches("(?i).*\\.(ya?ml|json)") && !option.startsWith("-")) {
                throw new UsageException("\"" + option + "\" is not an option; write -f before each file");
            }
            if (!command.supportedOptions().contains(option)) {
                throw new UsageException("unknown option \"" + option + "\" of " + name + "; known: "
                        + String.join(", ", command.supportedOptions()));
            }
            var value = parts.length == 2
                    ? parts[1]
                    : rest.isEmpty() ? "" : rest.remove().strip();
            if (value.isEmpty()) {
                throw new UsageException("option " + option + " needs a value");
            }
            switch (option) {
                case "-f" -> files.add(Path.of(value));
                case "--pods" -> podCount = parseIntInRange(option, value, 1, 20);
                case "--nodes" -> redisNodeCount = OptionalInt.of(parseNodeCount(value));
                case "--port" -> basePort = OptionalInt.of(parseIntInRange(option, value, 1024, 65_000));
                case "--listen" -> listenAddress = parseListenAddress(value);
                default -> server = value;
            }
        }
        return new Options(command, files, podCount, redisNodeCount, basePort, listenAddress, server);
    }

    private static InetAddress parseListenAddress(String value) throws UsageException {
        var errorMessage =
                "--listen is \"" + value + "\"; write an IP address without a port, such as 172.17.0.1 or 0.0.0.0";
        // Reject a plain number. It is probably a port, but Java would parse it as an IPv4 address.
        if (value.matches("[0-9]+")) {
            throw new UsageException(errorMessage);
        }
        try {
            return value.equalsIgnoreCase("localhost") ? Ports.LOOPBACK : InetAddress.ofLiteral(value);
        } catch (IllegalArgumentException _) {
            throw new UsageException(errorMessage);
        }
    }

    private static int parseNodeCount(String value) throws UsageException {
        int nodes = parseIntInRange("--nodes", value, 1, 9);
        if (!RedisNodeSetSpec.NODE_COUNTS.contains(nodes)) {
            throw new UsageException("--nodes is " + nodes + "; write 1, 3, 5, 7 or 9");
        }
        return nodes;
    }

    private static int parseIntInRange(String option, String value, int min, int max) throws UsageException {
        if (value.matches("[0-9]{1,5}")) {
            int number = Integer.parseInt(value);
            if (number >= min && number <= max) {
                return number;
            }
        }
        throw new UsageException(option + " is \"" + value + "\"; write a number from " + min + " to " + max);
    }
}
