package dev.holdfast.redlock.redis;

import static dev.holdfast.redlock.redis.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * The client connections of one Redis node. It closes surplus connections when few are free, because Redis has no
 * connection limit per user.
 *
 * @param received the number of connections that the node has ever accepted, which is about the id of the newest one
 * @param node the operator's own connection to the node
 * @param connected the number of open connections
 * @param limit the node's {@code maxclients}
 */
record NodeClients(NodeConnection node, long connected, long limit, long received) {
    private static final Pattern CLIENT = Pattern.compile("\\bid=(\\d+) addr=(\\S+):\\d+ .* user=(\\S+)");

    /** The number of client ids per CLIENT LIST command. A list of all connections would be too large for one reply. */
    private static final int BATCH = 500;

    private static final int MOST_IDS = 100_000;

    /**
     * The number of connections per IP address that are never closed as surplus. A sidecar has one connection, or
     * briefly two.
     */
    private static final int FROM_ONE_ADDRESS = 8;

    private record Client(String id, String address, String user) {}

    boolean areScarce() {
        return limit > 0 && connected * 10 >= limit * 9;
    }

    /**
     * Closes surplus connections of the user that has the most, until a fifth of the limit is free. From each IP
     * address, it closes the newest connections beyond what sidecars need. Returns that user.
     */
    Optional<String> closeSurplus() {
        Optional<List<Client>> busiest =
                newest().stream().collect(Collectors.groupingBy(Client::user)).values().stream()
                        .max(Comparator.comparingInt(List::size));
        busiest.ifPresent(clients -> clients.stream().collect(Collectors.groupingBy(Client::address)).values().stream()
                .flatMap(ofAddress -> ofAddress.stream().limit(Math.max(0, ofAddress.size() - FROM_ONE_ADDRESS)))
                .limit(connected - limit * 4 / 5)
                .forEach(client -> node.call(command(Command.CLIENT, "KILL", "ID", client.id))));
        return busiest.map(clients -> clients.getFirst().user);
    }

    private List<Client> newest() {
        List<Client> clients = new ArrayList<>();
        for (long id = received + BATCH;
                id > Math.max(0, received - MOST_IDS) && clients.size() < connected;
                id -= BATCH) {
            CommandArguments list = command(Command.CLIENT, "LIST", "ID");
            for (long each = id; each > Math.max(0, id - BATCH); each--) {
                list.add(each);
            }
            CLIENT.matcher(new String((byte[]) node.call(list), UTF_8))
                    .results()
                    .forEach(found -> clients.add(new Client(found.group(1), found.group(2), found.group(3))));
        }
        return clients;
    }
}
