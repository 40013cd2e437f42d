package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * What guards the transactions that a thread begins.
 *
 * @param fences in {@link Fence#ORDER}
 * @param unconfirmed the tokens that were stored on a connection that the thread already held. A routing DataSource may
 *     have chosen another database since that one was opened, and only a new connection can show that.
 * @param database that of the held connection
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

    /** Stores the unconfirmed tokens where a new connection leads. An earlier fence stays if that database has it too. */
    ThreadFences confirmOn(Connection connection) throws SQLException {
        if (!connection.getAutoCommit() && HeldConnection.databaseOf(connection).equals(database)) {
            return NONE.with(fences); // It may have joined an open transaction, which storing a token would end.
        }
        List<Fence> stored;
        try {
            stored = Wanted.store(unconfirmed, connection);
        } catch (StaleTokenException | SQLTransientException e) {
            throw e;
        } catch (SQLException e) {
            return NONE.with(fences); // It may lead to a replica. If it lacks a token, its first use says so.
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
