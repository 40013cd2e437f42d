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
 * The command line.
 *
 * @param files the files with resources; if there are none, the file of the example
 * @param nodes the size of each node set; by default, the size in the files
 * @param port the port of pod 0; if it is absent, all pods use free ports
 * @param listen the address at which containers reach the sidecars. They always listen on 127.0.0.1 too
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

    /** The last of the ports of pod 0, which its sidecar does not use. */
    int portOfPage() {
        return portOf(1) - 1;
    }

    /** @param redisServer the server from the environment, which an option overrides */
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
            // A script with the line ends of Windows appends a carriage return to its last word.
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
        // Java would read a port as the number of an address.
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
