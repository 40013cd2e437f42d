package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The fences that guard the transactions that one thread begins. Immutable.
 *
 * @param fences the active fences, sorted by {@link Fence#ORDER}
 * @param unconfirmed the tokens that were stored through a connection that the thread already held. A routing
 *     DataSource may have switched to another database since that connection was opened, which only a new connection
 *     can reveal.
 * @param database the identity of the database in which the unconfirmed tokens were stored
 */
record ThreadFences(List<Fence> fences, List<Wanted> unconfirmed, String database) {

    static final ThreadFences NONE = new ThreadFences(List.of(), List.of(), "");

    ThreadFences with(List<Fence> stored) {
        return withUnconfirmed(stored, List.of(), database);
    }

    ThreadFences withUnconfirmed(List<Fence> stored, List<Wanted> tokens, String in) {
        return new ThreadFences(
                Stream.concat(fences.stream(), stored.stream())
                        .distinct()
                        .sorted(Fence.ORDER)
                        .toList(),
                Stream.concat(unconfirmed.stream(), tokens.stream()).toList(),
                in);
    }

    /**
     * Stores the unconfirmed tokens again through a newly opened connection, and returns the resulting fences with
     * nothing unconfirmed. The fence from the first store is kept too, if its token is also found in this connection's
     * database.
     */
    ThreadFences confirmOn(Connection connection) throws SQLException {
        if (!connection.getAutoCommit() && HeldConnection.databaseOf(connection).equals(database)) {
            // The connection may have joined an open transaction, which storing a token would end.
            return NONE.with(fences);
        }
        List<Fence> stored;
        try {
            stored = Wanted.store(unconfirmed, connection);
        } catch (StaleTokenException | SQLTransientException e) {
            throw e;
        } catch (SQLException e) {
            // The connection may point to a replica. If a token is missing there, its first use reports that.
            return NONE.with(fences);
        }
        List<Fence> kept = new ArrayList<>(stored);
        for (Fence fence : fences) {
            boolean isConfirmed = unconfirmed.stream().noneMatch(each -> each.isAmong(List.of(fence)));
            if (isConfirmed || (!stored.contains(fence) && Takeover.finds(fence, connection))) {
                kept.add(fence);
            }
        }
        return NONE.with(kept);
    }
}
