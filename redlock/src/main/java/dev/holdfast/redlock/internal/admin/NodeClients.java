package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.redis.NodeConnection;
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
 * @param totalConnectionsReceived the number of connections that the node has ever accepted, which is about the id of the newest one
 * @param adminConnection the operator's own connection to the node
 * @param connectedClients the number of open connections
 * @param maxClients the connection limit of the Redis node (its maxclients setting)
 */
record NodeClients(
        NodeConnection adminConnection, long connectedClients, long maxClients, long totalConnectionsReceived) {
    private static final Pattern CLIENT_LIST_LINE_PATTERN =
            Pattern.compile("\\bid=(\\d+) addr=(\\S+):\\d+ .* user=(\\S+)");

    /** The number of client ids per CLIENT LIST command. A list of all connections would be too large for one reply. */
    private static final int ID_BATCH_SIZE = 500;

    private static final int MAX_SCANNED_CLIENT_IDS = 100_000;

    /**
     * The number of connections per IP address that are never closed as surplus. A sidecar has one connection, or
     * briefly two.
     */
    private static final int PROTECTED_CONNECTIONS_PER_ADDRESS = 8;

    private record Client(String id, String address, String user) {}

    boolean isNearConnectionLimit() {
        return maxClients > 0 && connectedClients * 10 >= maxClients * 9;
    }

    /**
     * Closes connections of the Redis user that has the most, until a fifth of the connection limit is free, and
     * returns that user. The oldest {@link #PROTECTED_CONNECTIONS_PER_ADDRESS} connections from each IP address stay
     * open.
     */
    Optional<String> closeSurplusConnections() {
        Optional<List<Client>> busiest =
                listClientsNewestFirst().stream().collect(Collectors.groupingBy(Client::user)).values().stream()
                        .max(Comparator.comparingInt(List::size));
        busiest.ifPresent(clients -> clients.stream().collect(Collectors.groupingBy(Client::address)).values().stream()
                .flatMap(ofAddress ->
                        ofAddress.stream().limit(Math.max(0, ofAddress.size() - PROTECTED_CONNECTIONS_PER_ADDRESS)))
                .limit(connectedClients - maxClients * 4 / 5)
                .forEach(client -> adminConnection.call(command(Command.CLIENT, "KILL", "ID", client.id))));
        return busiest.map(clients -> clients.getFirst().user);
    }

    private List<Client> listClientsNewestFirst() {
        List<Client> clients = new ArrayList<>();
        for (long id = totalConnectionsReceived + ID_BATCH_SIZE;
                id > Math.max(0, totalConnectionsReceived - MAX_SCANNED_CLIENT_IDS)
                        && clients.size() < connectedClients;
                id -= ID_BATCH_SIZE) {
            CommandArguments list = command(Command.CLIENT, "LIST", "ID");
            for (long each = id; each > Math.max(0, id - ID_BATCH_SIZE); each--) {
                list.add(each);
            }
            CLIENT_LIST_LINE_PATTERN
                    .matcher(new String((byte[]) adminConnection.call(list), UTF_8))
                    .results()
                    .forEach(found -> clients.add(new Client(found.group(1), found.group(2), found.group(3))));
        }
        return clients;
    }
}
