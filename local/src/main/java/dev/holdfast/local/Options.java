package dev.holdfast.local;

import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.local.LocalFailure.Usage;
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
 * @param pods the number of pods to simulate
 * @param nodes the number of Redis nodes in each set; if empty, the number that the files declare
 * @param port the API port of pod 0; if empty, all pods use arbitrary free ports
 * @param listen the address at which containers can reach the sidecars, which always listen on 127.0.0.1 too
 * @param redisServer the Redis executable that the user chose, or null to search for one
 */
record Options(
        Command command,
        List<Path> files,
        int pods,
        OptionalInt nodes,
        OptionalInt port,
        InetAddress listen,
        @Nullable String redisServer) {
    private static final int PORTS_BETWEEN_PODS = 10;

    enum Command {
        DEMO,
        LOCAL;

        private List<String> options() {
            return switch (this) {
                case DEMO -> List.of("--redis-server");
                case LOCAL -> List.of("-f", "--pods", "--nodes", "--port", "--listen", "--redis-server");
            };
        }
    }

    Options {
        files = List.copyOf(files);
    }

    int portOf(int pod) {
        return port.orElseThrow() + PORTS_BETWEEN_PODS * pod;
    }

    /** Returns the web UI's port: the last one in pod 0's port range, which its sidecar does not use. */
    int portOfPage() {
        return portOf(1) - 1;
    }

    /**
     * Parses the command line.
     *
     * @param redisServer the Redis executable from the environment, which {@code --redis-server} overrides
     */
    static Options parse(List<String> arguments, @Nullable String redisServer) throws Usage {
        var name = arguments.isEmpty() ? "" : arguments.getFirst();
        var command = switch (name) {
            case "demo" -> Command.DEMO;
            case "local" -> Command.LOCAL;
            default -> throw new Usage("unknown command \"" + name + "\"; known: demo, local");
        };
        var server = redisServer == null || redisServer.isBlank() ? null : redisServer;
        var listen = Ports.LOOPBACK;
        var files = new ArrayList<Path>();
        var pods = 3;
        var nodes = OptionalInt.empty();
        var port = command == Command.LOCAL ? OptionalInt.of(4040) : OptionalInt.empty();
        var rest = new ArrayDeque<>(arguments.subList(1, arguments.size()));
        while (!rest.isEmpty()) {
            // Strip the argument, because a script with Windows line endings appends a carriage return to its last one.
            var parts = rest.remove().strip().split("=", 2);
            var option = parts[0].equals("--filename") ? "-f" : parts[0];
            if (command == Command.LOCAL && option.matches("(?i).*\\.(ya?ml|json)") && !option.startsWith("-")) {
                throw new Usage("\"" + option + "\" is not an option; write -f before each file");
            }
            if (!command.options().contains(option)) {
                throw new Usage("unknown option \"" + option + "\" of " + name + "; known: "
                        + String.join(", ", command.options()));
            }
            var value = parts.length == 2
                    ? parts[1]
                    : rest.isEmpty() ? "" : rest.remove().strip();
            if (value.isEmpty()) {
                throw new Usage("option " + option + " needs a value");
            }
            switch (option) {
                case "-f" -> files.add(Path.of(value));
                case "--pods" -> pods = number(option, value, 1, 20);
                case "--nodes" -> nodes = OptionalInt.of(nodes(value));
                case "--port" -> port = OptionalInt.of(number(option, value, 1024, 65_000));
                case "--listen" -> listen = address(value);
                default -> server = value;
            }
        }
        return new Options(command, files, pods, nodes, port, listen, server);
    }

    private static InetAddress address(String value) throws Usage {
        var wrong = "--listen is \"" + value + "\"; write an IP address without a port, such as 172.17.0.1 or 0.0.0.0";
        // Reject a plain number. It is probably a port, but Java would parse it as an IPv4 address.
        if (value.matches("[0-9]+")) {
            throw new Usage(wrong);
        }
        try {
            return value.equalsIgnoreCase("localhost") ? Ports.LOOPBACK : InetAddress.ofLiteral(value);
        } catch (IllegalArgumentException _) {
            throw new Usage(wrong);
        }
    }

    private static int nodes(String value) throws Usage {
        int nodes = number("--nodes", value, 1, 9);
        if (!RedisNodeSetSpec.NODE_COUNTS.contains(nodes)) {
            throw new Usage("--nodes is " + nodes + "; write 1, 3, 5, 7 or 9");
        }
        return nodes;
    }

    private static int number(String option, String value, int least, int most) throws Usage {
        if (value.matches("[0-9]{1,5}")) {
            int number = Integer.parseInt(value);
            if (number >= least && number <= most) {
                return number;
            }
        }
        throw new Usage(option + " is \"" + value + "\"; write a number from " + least + " to " + most);
    }
}
